/**
 * Rejects a change to `log.dirs` that would lose data. A broker that restarts without a log directory refetches its
 * replicas, but a partition with no other replica would become empty.
 */
import { counted } from "../../platform/base/plurals.js";
import { groupBy } from "../../platform/base/group-by.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { disksOf } from "../disks/describe-log-dirs.js";
import { UserError } from "../../client/cluster/errors.js";
import { concurrentFlatMap } from "../../client/cluster/concurrent-flat-map.js";
import { quoted } from "../../platform/format/shell-quoting.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import { clusterState } from "../reassign/cluster-state.js";

/** The `log.dirs` of brokers after a change, by id. */
export type WantedLogDirs = ReadonlyMap<number, readonly string[]>;

const COMMANDS_SHOWN = 10;

/** Skips unresponsive brokers and failed log directories, because the change may repair them. @throws UserError */
export async function checkRemovedLogDirs(cluster: ClusterClient, wanted: WantedLogDirs): Promise<void> {
  await cluster.lookUp([]); // learns the brokers' addresses
  const dropped = await concurrentFlatMap(wanted, async ([broker, logDirs]) => {
    const disks = (await cluster.tryBroker(broker, (client) => disksOf(client, broker))) ?? [];
    return disks
      .filter(({ folder: directory }) => !logDirs.includes(directory))
      .map((disk) => ({ ...disk, kept: logDirs[0] ?? "" }));
  });
  if (dropped.length === 0) return;
  const { partitions } = await clusterState(cluster);
  const single = new Set(partitions.filter(({ replicas }) => replicas.length === 1).map(partitionKey));
  const risks = dropped.flatMap(({ replicas, ...disk }) => {
    const byTopic = groupBy(
      replicas.filter((one) => single.has(partitionKey(one))),
      ({ topic }) => topic,
    );
    return Array.from(byTopic, ([topic, some]) => ({ ...disk, topic, numbers: some.map((one) => one.partition) }));
  });
  if (risks.length === 0) return;
  const count = risks.reduce((sum, { numbers }) => sum + numbers.length, 0);
  const logDirs = [...new Set(risks.map(({ folder: directory }) => directory))].join(", ");
  const commands = risks.map(
    ({ topic, kept, broker, numbers }) =>
      `kontiki topics move ${quoted(topic)} --disk ${quoted(kept)} --broker ${broker} --partition ${numbers.join(",")}`,
  );
  throw new UserError(
    [
      `this change removes ${logDirs} from log.dirs, and ${counted(count, "partition")} with no other replica would lose all records`,
      "no node was restarted; move these partitions, then apply the change again:",
      ...commands.slice(0, COMMANDS_SHOWN),
      ...(commands.length > COMMANDS_SHOWN ? [`and ${commands.length - COMMANDS_SHOWN} more`] : []),
    ].join("\n  "),
  );
}
