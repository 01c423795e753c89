/** Plans a redrive, and collects the warnings that the user must confirm. */
import { counted } from "../../platform/base/plurals.js";
import { Semaphore } from "../../platform/base/semaphore.js";
import { someNames } from "../../platform/format/lists.js";
import { SCHEMAS_TOPIC } from "../../protocol/schemas/schemas-topic-name.js";
import { describeShareGroupOffsets } from "../../client/admin/share-groups.js";
import { configValues } from "../../client/admin/configs.js";
import { ownersOf } from "../../client/admin/groups.js";
import { nullOnError, UserError } from "../../client/cluster/errors.js";
import { SHORT } from "../../client/cluster/retry.js";
import { partitionOf } from "../../client/cluster/topic-partition.js";
import type { ProgressLine } from "../common/prompts-and-progress.js";
import { commandOn } from "../common/suggested-commands.js";
import { readGroup } from "../groups/read-group-state.js";
import { allGroups } from "../groups/list-and-describe.js";
import { type DeadLetterTopic, lettersIn } from "./dead-letter-topic.js";
import { progressGroup } from "../groups/redrive-progress-group.js";

const GROUPS_AT_ONCE = 8;
const OFFSETS_RETENTION = "offsets.retention.minutes";
const OFFSETS_RETENTION_DEFAULT = 7 * 24 * 60;

export interface Choice {
  /** The target topic for all records. By default, each record returns to its source topic. */
  readonly to?: string;
  /** The source topics whose dead letters are redriven. If empty, the topics that the group consumes. */
  readonly topics: readonly string[];
}

export interface Plan {
  /** The number of pending dead letters, by source topic. */
  readonly waiting: ReadonlyMap<string, number>;
  readonly sources: ReadonlySet<string>;
  /** The partition count of each target topic. */
  readonly targets: ReadonlyMap<string, number>;
  /** Warnings that require the user's confirmation. */
  readonly warnings: readonly string[];
}

/** @throws UserError */
export async function planRedrive(
  box: DeadLetterTopic,
  { to, topics }: Choice,
  line: Pick<ProgressLine, "show">,
): Promise<Plan> {
  const waiting = new Map<string, number>();
  let total = 0;
  let oldestUntrackedMs = Infinity;
  for (const range of box.ranges)
    for await (const { source, record } of lettersIn(box, range)) {
      if (!range.hasProgress) oldestUntrackedMs = Math.min(oldestUntrackedMs, record.timestamp);
      waiting.set(source.topic, (waiting.get(source.topic) ?? 0) + 1);
      total++;
      line.show(() => `${counted(total, "dead letter")} read`);
    }
  if (total === 0) return { waiting, sources: new Set(), targets: new Map(), warnings: [] };
  const own = await topicsOf(box, box.group);
  const sources = new Set(
    [...waiting.keys()].filter((one) => (topics.length > 0 ? topics.includes(one) : own.has(one))),
  );
  const others = [...waiting.keys()].filter((one) => !sources.has(one));
  // A forged dead letter must not cause reads or writes on an arbitrary topic with this user's permissions.
  if (others.length > 0 && topics.length === 0)
    throw new UserError(
      `dead letters in ${box.topic} refer to ${someNames(others)}, for which group ${box.group} has no offsets. Use --topic to specify each topic whose records may be republished`,
    );
  const warnings = others.map(
    (one) =>
      `${counted(waiting.get(one) ?? 0, "dead letter")} of topic ${one} will be skipped by this run and by later runs`,
  );
  const expired = await expiredProgress(box, oldestUntrackedMs);
  warnings.push(...(expired.length > 0 ? expired : await deletedProgress(box)));
  const targets = new Map<string, number>();
  for (const topic of to === undefined ? sources : [to]) {
    if (topic === box.topic)
      throw new UserError(`records cannot be republished to ${topic}, which is the dead-letter topic`);
    if (topic === SCHEMAS_TOPIC)
      throw new UserError(
        `records cannot be republished to ${topic}, where they could replace or delete schemas: specify another topic with --to`,
      );
    const count = (await box.logs.pin(topic))?.partitionCount ?? 0;
    if (count === 0)
      throw new UserError(`topic ${topic} does not exist: create it, or specify another topic with --to`);
    targets.set(topic, count);
    if (to !== undefined && !own.has(to))
      warnings.push(`group ${box.group} has not consumed from ${to} yet, so it might not receive these records`);
  }
  warnings.push(...changedTargets(box, targets));
  return { waiting, sources, targets, warnings: [...warnings, ...(await sideEffects(box, [...targets.keys()]))] };
}

/** A run fences an interrupted run's requests only in the partitions to which it writes. */
function changedTargets({ ranges }: DeadLetterTopic, targets: Plan["targets"]): readonly string[] {
  const earlier = new Set(ranges.flatMap(({ ends }) => [...ends.keys()].map((key) => partitionOf(key).topic)));
  const others = [...earlier].filter((topic) => !targets.has(topic));
  if (others.length === 0) return [];
  return [
    `an interrupted redrive was writing to ${someNames(others)}, where its last records may still arrive. To write each record once, resume with the same --to and --topic`,
  ];
}

/**
 * Expired progress looks like a first run. It is possible only if a dead letter is older than the offsets' retention.
 * @param oldestMs the time of the oldest dead letter in the partitions without progress
 */
async function expiredProgress({ logs: { cluster }, group, topic }: DeadLetterTopic, oldestMs: number) {
  if (oldestMs === Infinity) return [];
  // A user who may not describe the broker's settings gets no value.
  const setting = await cluster.anyBroker(async () => {
    await cluster.lookUp([], 0);
    const [id = -1] = cluster.brokers;
    const configs = await cluster.atBroker(id, (to) => configValues(to, "broker", [`${id}`], [OFFSETS_RETENTION]));
    return configs.get(`${id}`)?.get(OFFSETS_RETENTION);
  });
  const minutes = Number(setting ?? OFFSETS_RETENTION_DEFAULT);
  if (cluster.clock.wallMs() - oldestMs < minutes * 60_000) return [];
  return [
    `some dead letters are older than ${OFFSETS_RETENTION}, so the progress of an earlier redrive may have expired. ${skipAdvice(group, topic)}`,
  ];
}

/** Another tool may have deleted the progress group. The share group's own state still counts the cleared records. */
async function deletedProgress({ logs: { cluster }, group, topic, ranges }: DeadLetterTopic) {
  if (ranges.some(({ hasProgress }) => hasProgress)) return [];
  const offsets = await nullOnError(cluster.atCoordinator(group, (at) => describeShareGroupOffsets(at, group), SHORT));
  const cleared = (offsets ?? []).reduce((sum, { givenUp }) => sum + (givenUp?.letteredDismissed ?? 0), 0);
  if (cleared === 0) return [];
  return [
    `group ${group} has had ${counted(cleared, "dead letter")} redriven or dismissed, but ${progressGroup(group)} stores no progress, so finished jobs may run again. ${skipAdvice(group, topic)}`,
  ];
}

const skipAdvice = (group: string, topic: string) =>
  `If they were already redriven, skip them with "${commandOn("groups reset", progressGroup(group), "--topic", topic, "--to", "TIME")}"`;

/**
 * Warns about side effects: a republished record is a new record for every consumer of the topic, and for compaction.
 */
async function sideEffects(box: DeadLetterTopic, targets: readonly string[]): Promise<readonly string[]> {
  const { cluster } = box.logs;
  const { groups, silence } = await cluster.anyBroker(allGroups);
  const limit = new Semaphore(GROUPS_AT_ONCE);
  const readers = await Promise.all(
    groups
      .filter(({ group }) => group !== box.group)
      .map(async ({ group }) => ({ group, topics: await limit.run(() => nullOnError(topicsOf(box, group))) })),
  );
  const policies = await cluster.anyBroker((client) => configValues(client, "topic", targets, ["cleanup.policy"]));
  const unknown = readers.filter(({ topics }) => topics === null).map(({ group }) => group);
  return [
    ...targets.flatMap((topic) => {
      const names = readers.filter(({ topics }) => topics?.has(topic)).map(({ group }) => group);
      const isCompacted = policies.get(topic)?.get("cleanup.policy")?.includes("compact") === true;
      return [
        ...(names.length > 0
          ? [
              `other groups read ${topic}, and will also receive these records: ${someNames(names)}. Use --to with a topic that only ${box.group} reads`,
            ]
          : []),
        ...(isCompacted ? [`${topic} is compacted: each record will replace newer values of its key`] : []),
      ];
    }),
    ...(unknown.length > 0 ? [`cannot determine which topics these groups read: ${someNames(unknown)}`] : []),
    ...(silence === null ? [] : [silence]),
  ];
}

async function topicsOf({ logs }: DeadLetterTopic, group: string): Promise<ReadonlySet<string>> {
  const { membership, committed } = await logs.cluster.atCoordinator(group, (coordinator) =>
    readGroup(coordinator, group),
  );
  return new Set([...committed.keys(), ...ownersOf(membership).keys()].map((key) => partitionOf(key).topic));
}
