/**
 * `kontiki disks replace`: makes a broker use an empty disk mounted at a failed log directory, and refetch its
 * replicas.
 */
import { counted } from "../../platform/base/plurals.js";
import { someNames } from "../../platform/format/lists.js";
import { partitionSizes, replaceLogDir } from "../../client/admin/log-dirs.js";
import { hasFailed } from "../../client/admin/results.js";
import { describeTopics } from "../../client/admin/topics.js";
import { type ClusterClient, withClusterClient } from "../../client/cluster/cluster-client.js";
import { UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { rejectionOf, permissionOn } from "../../client/cluster/error-responses.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import type { ProgressLine } from "../common/prompts-and-progress.js";
import { type CommandResult, UNHEALTHY } from "../common/command-result.js";
import { logDirectories } from "../reassign/cluster-state.js";
import { diskNamed, disksOf } from "./describe-log-dirs.js";
import { CopyProgress } from "./copy-progress.js";

const POLL_MS = 500;

export interface ReplaceOptions extends Pick<ProgressLine, "everyMs" | "note" | "warn"> {
  readonly broker: number;
  readonly directory: string;
  readonly wait: boolean;
}

export function replaceDisk(client: KafkaClient, options: ReplaceOptions): Promise<CommandResult> {
  const { broker, wait } = options;
  return withClusterClient(client, async (cluster) => {
    await cluster.lookUp([]); // discovers the brokers' addresses
    const replaced = await cluster.tryBroker(broker, (client) => replace(client, options));
    if (replaced === null)
      throw new UserError(`broker ${broker} is down, does not respond or does not exist: see "kontiki brokers list"`);
    const { directory, replicas, leaderless } = replaced;
    const { count, stuck } = wait
      ? await waitUntilInSync(cluster, replicas, { ...options, directory })
      : { count: replicas.length, stuck: [] };
    const waiting = [...leaderless, ...stuck];
    const lines = [
      `broker ${broker} uses the new disk in ${directory}: ${counted(count, "replica")} ${count === 1 ? "is" : "are"} ${wait ? "in sync again" : 'being fetched again; "kontiki status" shows when all are in sync'}`,
    ];
    if (waiting.length > 0)
      lines.push(
        `no leader to fetch from: ${someNames(waiting.map(partitionKey))}. Start the other brokers that host these partitions. If the failed disk held the last replica, see "kontiki topics give-up --help"`,
      );
    return {
      text: lines.join("\n"),
      data: { broker, folder: directory, done: wait && waiting.length === 0, replicas, leaderless: waiting },
      exitCode: waiting.length === 0 ? 0 : UNHEALTHY,
    };
  });
}

async function replace(client: KafkaClient, { broker, directory: given }: ReplaceOptions) {
  const { folder: directory } = diskNamed(await disksOf(client, broker, []), broker, given);
  const response = await replaceLogDir(client, directory);
  const what = `cannot replace ${directory} of broker ${broker}`;
  if (response === null)
    throw new UserError(`${what}: the broker runs an older build or Apache Kafka; restart it to use the new disk`);
  if (hasFailed(response)) throw rejectionOf(what, response, permissionOn(client, "cluster", "alter"));
  return { directory, replicas: response.replicas, leaderless: response.leaderless };
}

/**
 * @returns the number of replicas that are in sync, and the partitions that lost their leader during the wait
 * @throws UserError if the new disk also fails
 */
async function waitUntilInSync(
  cluster: ClusterClient,
  replicas: readonly TopicPartition[],
  options: ReplaceOptions,
): Promise<{ readonly count: number; readonly stuck: readonly TopicPartition[] }> {
  const { broker, directory } = options;
  const ours = new Set(replicas.map(partitionKey));
  const progress = new CopyProgress(cluster.clock, options);
  for (; ; await cluster.clock.sleep(POLL_MS)) {
    await cluster.lookUp([]); // a re-registering broker is briefly missing from the metadata
    const disks = await cluster.tryBroker(broker, (client) => disksOf(client, broker));
    const disk = disks?.find((one) => one.folder === directory);
    if (disk?.state === "failed") throw new UserError(`the new disk in ${directory} has failed too: ${disk.failure}`);
    const held = new Map(disks?.flatMap((one) => one.replicas).map((one) => [partitionKey(one), one.bytes]));
    // Prefer this broker's metadata. Another broker's may predate the replicas' removal from the ISR.
    const describe = (client: KafkaClient) => describeTopics(client, null);
    const topics = (await cluster.tryBroker(broker, describe)) ?? (await cluster.anyBroker(describe));
    const states = topics
      .flatMap(({ partitions }) => partitions)
      .filter((partition) => ours.has(partitionKey(partition)) && partition.replicas.includes(broker));
    const behind = states.filter((partition) => !partition.isr.includes(broker) || !held.has(partitionKey(partition)));
    if (behind.every(({ leader }) => leader < 0) && (disks !== null || behind.length === 0))
      return {
        count: states.length - behind.length,
        stuck: behind.map(({ topic, partition }) => ({ topic, partition })),
      };
    if (disks === null) progress.blocked(`waiting for broker ${broker}, which does not respond`);
    else if (disk?.state === "full") progress.blocked(`waiting for disk space in ${directory}, which is full`);
    if (!progress.isDue) continue;
    const leaders = [...new Set(behind.map(({ leader }) => leader))];
    const sizes = partitionSizes((await Promise.all(leaders.map((id) => logDirectories(cluster, id)))).flat());
    const keys = states.map(partitionKey);
    const copiedBytes = keys.reduce((sum, key) => sum + (held.get(key) ?? 0), 0);
    const bytes = keys.reduce((sum, key) => sum + Math.max(held.get(key) ?? 0, sizes.get(key) ?? 0), 0);
    progress.show(`${states.length - behind.length} of ${counted(states.length, "replica")} in sync`, {
      copiedBytes,
      bytes,
    });
  }
}
