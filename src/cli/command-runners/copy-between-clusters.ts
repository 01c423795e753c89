/** Runs `kontiki copy`: connects to both clusters, shows progress, and handles Ctrl-C. */
import { exit, onStopSignal } from "../../platform/host/process/args-env-stdio.js";
import { KafkaClient } from "../../client/cluster/kafka-client.js";
import { type ClusterOptions, connectOptionsOf, show, withWorld } from "../run-cluster-command.js";
import { addresses } from "../../tools/common/parse-option-values.js";
import { withProgress } from "../output/live-line.js";
import { note } from "../output/stderr-messages.js";
import { copy, type CopyOptions } from "../../tools/copy/copy.js";
import { inCluster } from "../../client/cluster/errors.js";
import { type OptionNames, USUAL_OPTIONS } from "../connect/error-messages.js";

const TIMEOUT_MS = 30_000;
const SOURCE_OPTIONS: OptionNames = { bootstrap: "--from", config: "--from-config" };

/** @param from the source cluster's addresses and credentials @param to the same for the target cluster */
export async function runCopy(from: ClusterOptions, to: ClusterOptions, options: Omit<CopyOptions, "isStopped">) {
  const result = await withWorld(async (world) => {
    const connect = (name: string, given: ClusterOptions, names: OptionNames) =>
      inCluster(name, () =>
        KafkaClient.connect(connectOptionsOf(world, given, names), addresses(given.bootstrap), TIMEOUT_MS, note),
      );
    const clients = {
      source: await connect("source", from, SOURCE_OPTIONS),
      target: await connect("target", to, USUAL_OPTIONS),
    };
    return withProgress((line) => {
      let isStopped = false;
      onStopSignal(() => {
        if (isStopped) exit(1);
        isStopped = true;
        line.warn(
          "stopping after the group offsets are copied; press Ctrl-C again to stop immediately, which loses no data",
        );
      });
      return copy(clients, { ...options, isStopped: () => isStopped }, line);
    });
  });
  await show(to, result);
}
