/** Runs `kontiki scale`. It needs its credentials only if a cluster is running. */
import { UsageError } from "../../client/cluster/errors.js";
import { KafkaClient } from "../../client/cluster/kafka-client.js";
import { checkSettings, checkSettingsWithoutFiles } from "../../node/load-settings.js";
import { readProperties } from "../../node/properties.js";
import { SettingsError } from "../../node/settings.js";
import type { HostWorld } from "../../platform/host/create-real-world.js";
import { environment } from "../../platform/host/process/args-env-stdio.js";
import { addresses } from "../../tools/common/parse-option-values.js";
import { keepsLogDirs } from "../../tools/scale/keeps-log-dirs.js";
import { CredentialsMissing, scale, type ScaleOptions } from "../../tools/scale/scale.js";
import { missingSecrets } from "../connect/missing-secrets.js";
import { note } from "../output/stderr-messages.js";
import {
  type ClusterOptions,
  connectOptionsOf,
  runUnconnected,
  show,
  TIMEOUT_MS,
  withWorld,
} from "../run-cluster-command.js";

interface Given extends ClusterOptions {
  readonly before?: boolean;
  readonly settings?: readonly string[];
}

export async function runScale(given: Given, requested: ScaleOptions): Promise<void> {
  const at = addresses(given.bootstrap);
  const when = given.before === true ? "before" : "after";
  const missing = missingSecrets();
  for (const text of given.settings ?? []) (missing === null ? checkSettings : checkSettingsWithoutFiles)(text);
  // A mesh policy also closes the connections to running brokers, so that must not let a change abandon their data.
  const options = abandonsLogDirs(given.settings ?? []) ? { ...requested, pods: undefined } : requested;
  if (missing === null)
    return runUnconnected(given, (connectOptions, connect) => scale(connectOptions, connect, at, when, options));
  note(`${missing}: the new settings were only partly checked, and a pod does not start without its Secrets`);
  const result = await withWorld((world) => {
    const connect = async () => KafkaClient.connect(currentConnectOptions(world, given), at, TIMEOUT_MS, note);
    return scale(world, connect, at, when, options);
  });
  await show(given, result);
}

/** Compares the new settings with those of the running pools, which the chart passes in the environment. */
function abandonsLogDirs(wanted: readonly string[]): boolean {
  const current = ["CONTROLLER", "BROKER"].flatMap((pool) => environment()[`KONTIKI_CURRENT_${pool}_SETTINGS`] ?? []);
  const parse = (text: string) => readProperties(text).values;
  return !keepsLogDirs(current.map(parse), wanted.map(parse));
}

/** Reads the client file again, because its Secrets may have appeared. @throws CredentialsMissing */
function currentConnectOptions(world: HostWorld, { bootstrap, commandConfig }: ClusterOptions) {
  const missing = missingSecrets();
  try {
    return connectOptionsOf(world, { bootstrap, ...(commandConfig !== undefined && { commandConfig }) });
  } catch (error) {
    if (missing === null || !(error instanceof SettingsError || error instanceof UsageError)) throw error;
    throw new CredentialsMissing(`the cluster is running, and ${missing}: create it outside this upgrade; waiting`);
  }
}
