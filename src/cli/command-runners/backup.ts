/** Runs the backup commands: opens the backup store, connects to the cluster, and prints the results. */
import type { HostWorld } from "../../platform/host/create-real-world.js";
import { standardInput } from "../../platform/host/terminal/stdin-type-detection.js";
import { initCodecs } from "../../protocol/records/compression-codecs.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { type ClusterOptions, inWorld, show, withCluster } from "../run-cluster-command.js";
import { UserError } from "../../client/cluster/errors.js";
import { confirmation } from "../output/confirm.js";
import { withProgress } from "../output/live-line.js";
import type { CommandResult } from "../../tools/common/command-result.js";
import { type Line, Throttle } from "../../tools/backup/throttle.js";
import { backup, type BackupOptions } from "../../tools/backup/backup.js";
import { listBackups } from "../../tools/backup/list.js";
import { confirmRemoval, prune, type PruneOptions } from "../../tools/backup/prune.js";
import type { Keep } from "../../tools/backup/retention-policy.js";
import { openStore } from "../../tools/backup/store/open.js";
import type { StoreOptions } from "../../platform/host/object-store/s3/options.js";
import type { Store } from "../../tools/backup/store/store.js";
import { backupsToVerify, verify } from "../../tools/backup/verify.js";
import { note } from "../output/stderr-messages.js";

type Given = StoreOptions & Pick<ClusterOptions, "json">;
export type From = Given & { readonly from: string };

async function withStore(location: string, given: Given, run: (store: Store, line: Line) => Promise<CommandResult>) {
  const store = await openStore(location, given, note);
  await show(given, await withProgress((line) => run(store, line)).finally(() => store.close()));
}

const offline = (given: From, run: (store: Store, world: HostWorld, line: Line) => Promise<CommandResult>) =>
  withStore(given.from, given, (store, line) => inWorld((world) => run(store, world, line)));

export const online = (
  location: string,
  given: Given & ClusterOptions,
  run: (client: KafkaClient, store: Store, line: Line) => Promise<CommandResult>,
) => withStore(location, given, (store, line) => withCluster(given, "read", (one) => run(one, store, line), inWorld));

export function runBackup(given: Given & ClusterOptions & BackupOptions & Keep & { to: string; verify?: boolean }) {
  return online(given.to, given, async (client, store, line) => {
    const { text, data } = await backup(client, store, given, line);
    const verified =
      given.verify === true ? await verify(store, [data.id], new Throttle(client.connectOptions.clock, line)) : null;
    const exitCode = verified?.exitCode ?? 0;
    const prunes = (given.keep ?? given.keepWithin) !== undefined && exitCode === 0 && data.warnings.length === 0;
    // The backup is complete and must be reported even if pruning fails.
    const pruned = prunes
      ? await prune(store, client.connectOptions, { ...given, spare: data.id }).catch(failedPrune)
      : null;
    const pruneError = pruned?.data === null ? pruned.text : null;
    return {
      text: [text, verified?.text, pruned?.text].filter(Boolean).join("\n"),
      data: { ...data, verified: verified?.data ?? null, pruned: pruned?.data ?? null, pruneError },
      exitCode: pruneError === null ? exitCode : 1,
    };
  });
}

function failedPrune(error: unknown) {
  if (!(error instanceof UserError)) throw error;
  return { text: `the backup is complete, but pruning failed: ${error.message}`, data: null };
}

export const runList = (given: From) => offline(given, listBackups);

export const runPrune = (given: From & PruneOptions) =>
  offline(given, async (store, world) => {
    // A script is not made to pass --yes, which would also let it remove the backups of a cluster that is in use.
    if (given.removeCluster !== undefined && given.dryRun !== true && standardInput().kind === "typed")
      await confirmRemoval(store, given.removeCluster, confirmation(given.yes), given);
    return prune(store, world, given);
  });

export function runVerify(given: From & { backup?: string; all?: boolean }) {
  return offline(given, async (store, { clock }, line) => {
    await initCodecs();
    return verify(store, await backupsToVerify(store, given), new Throttle(clock, line));
  });
}
