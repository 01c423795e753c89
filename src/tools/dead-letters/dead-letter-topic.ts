/**
 * Opens a share group's dead-letter topic with end offsets fixed at the start of the command. Later dead letters are
 * left for the next run, so records that fail again cannot cause an endless loop.
 */
import { initCodecs } from "../../protocol/records/compression-codecs.js";
import { ClusterClient, LEADER_REQUEST_MS } from "../../client/cluster/cluster-client.js";
import { UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { commandOn } from "../common/suggested-commands.js";
import { ownSettings } from "../groups/settings.js";
import { type Letter, letterOf } from "./parse-dead-letter.js";
import { PartitionClient } from "./partition-client.js";
import { type Position, RedriveCheckpoint } from "./redrive-checkpoint.js";

const TOPIC_SETTING = "errors.deadletterqueue.topic.name";
const NO_PROGRESS: Position = { offset: 0, sentEnd: 0, ends: new Map(), topics: new Map() };

/** One partition of the dead-letter topic. `offset` is the first dead letter that has not been redriven. */
export interface LetterRange extends Position {
  readonly partition: number;
  readonly start: number;
  readonly end: number;
  /** False if no run has saved a position, or the position has expired. */
  readonly hasProgress: boolean;
}

export interface DeadLetterTopic {
  readonly group: string;
  readonly topic: string;
  readonly ranges: readonly LetterRange[];
  /** Whether more dead letters may exist beyond the requested end offsets. */
  readonly hasLater: boolean;
  readonly logs: PartitionClient;
  readonly progress: RedriveCheckpoint;
}

interface BoxChoice {
  readonly group: string;
  /** Overrides the group's configured dead-letter topic. */
  readonly from: string | undefined;
  /** End offsets by partition, from an earlier preview. Dead letters at or after them are left for the next run. */
  readonly ends?: ReadonlyMap<number, number> | undefined;
}

export async function withDeadLetterTopic<T>(
  client: KafkaClient,
  { group, from, ends: until }: BoxChoice,
  run: (box: DeadLetterTopic) => Promise<T>,
): Promise<T> {
  await initCodecs();
  const cluster = new ClusterClient(client, { requestMs: LEADER_REQUEST_MS });
  try {
    const topic = from ?? (await configuredTopic(client, group));
    const logs = new PartitionClient(cluster);
    const count = await logs.partitionCount(topic);
    if (count === 0)
      throw new UserError(
        `the dead-letter topic ${topic} of group ${group} does not exist; create it with "kontiki topics create ${topic} --config errors.deadletterqueue.group.enable=true"`,
      );
    const progress = new RedriveCheckpoint(cluster, group, topic);
    const positions = await progress.load();
    const ranges: LetterRange[] = [];
    let hasLater = false;
    for (let partition = 0; partition < count; partition++) {
      const start = await logs.offset({ topic, partition }, "earliest");
      const latest = await logs.offset({ topic, partition }, "latest");
      const end = until === undefined ? latest : Math.min(latest, until.get(partition) ?? 0);
      hasLater ||= end < latest;
      const saved = positions.get(partition) ?? NO_PROGRESS;
      const hasProgress = positions.has(partition);
      const offset = Math.min(end, Math.max(start, saved.offset));
      ranges.push({ ...saved, partition, start, end, hasProgress, offset, sentEnd: Math.min(saved.sentEnd, latest) });
    }
    return await run({ group, topic, ranges, hasLater, logs, progress });
  } finally {
    cluster.close();
  }
}

export async function* lettersIn(
  { logs, topic, group }: DeadLetterTopic,
  { partition, offset, end }: Pick<LetterRange, "partition" | "offset" | "end">,
): AsyncGenerator<Letter, void> {
  for await (const records of logs.stretches({ topic, partition }, offset, end))
    yield* records.flatMap((record) => letterOf(group, partition, record) ?? []);
}

/**
 * Returns the group's configured dead-letter topic, or null.
 * @throws UserError if this user may not describe the group's configs
 */
export async function deadLetterTopic(client: KafkaClient, group: string): Promise<string | null> {
  const { settings, rejected } = await ownSettings(client, [group]);
  for (const rejection of rejected.values()) throw rejection;
  return settings.get(group)?.get(TOPIC_SETTING) || null;
}

async function configuredTopic(client: KafkaClient, group: string): Promise<string> {
  const topic = await deadLetterTopic(client, group);
  if (topic !== null) return topic;
  throw new UserError(
    `group ${group} has no dead letters, because its ${TOPIC_SETTING} is not set; to set it up, run "kontiki topics create dlq.NAME --config errors.deadletterqueue.group.enable=true" and then "${commandOn("groups alter", group, `--config ${TOPIC_SETTING}=dlq.NAME`)}". Use --from TOPIC to read a previous dead-letter topic`,
  );
}
