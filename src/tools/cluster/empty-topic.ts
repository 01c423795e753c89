/**
 * `kontiki topics empty`: deletes a topic's records up to an offset or a time. The topic and its offset numbering are
 * preserved.
 */
import { counted } from "../../platform/base/plurals.js";
import { commaList, named } from "../../platform/format/lists.js";
import { type Moment, timeText } from "../../platform/format/times.js";
import { SCHEMAS_TOPIC } from "../../protocol/schemas/schemas-topic-name.js";
import { configValues } from "../../client/admin/configs.js";
import { listTopicOffsets } from "../../client/admin/list-offsets.js";
import { hasFailed } from "../../client/admin/results.js";
import { deleteRecords, type TopicDescription } from "../../client/admin/topics.js";
import { isAuthorized } from "../../client/cluster/authorized-operations.js";
import { type ClusterClient, withClusterClient } from "../../client/cluster/cluster-client.js";
import { compareMetadata, currentLeaders } from "../../client/cluster/stale-metadata-checks.js";
import { isRejectedWith, Retriable, UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { errorOf, rejectionOf, permissionOn } from "../../client/cluster/error-responses.js";
import { retryFor, SHORT } from "../../client/cluster/retry.js";
import { commandOn } from "../common/suggested-commands.js";
import type { Ask } from "../common/prompts-and-progress.js";
import type { CommandResult } from "../common/command-result.js";
import { requireSchemaConsent, type SchemaConsent, schemaLoss } from "../common/schemas-topic-deletion-guard.js";
import { offsetsInTopic } from "../groups/committed-offsets-for-topic.js";
import {
  behindNotes,
  cutOf,
  cutsTable,
  type EmptyPlan,
  type PartitionCut,
  sparedNotes,
  unreadIn,
} from "./empty-topic-plan.js";
import { existingTopic } from "./topics.js";

const NOTHING = "nothing was deleted";
const POLICY = "cleanup.policy";

export interface EmptyChoice {
  /** Null selects all partitions. */
  readonly partitions: readonly number[] | null;
  /** The first offset or the earliest time to keep. Null deletes all records. */
  readonly before: number | Moment | null;
}

export async function emptyAfterAsking(
  client: KafkaClient,
  name: string,
  choice: EmptyChoice,
  { dryRun, ask, deleteSchemas }: SchemaConsent & { readonly dryRun: boolean; readonly ask: Ask },
): Promise<CommandResult> {
  const plan = await planEmptying(client, name, choice);
  const schemas = await schemaLossOfEmptying(client, plan);
  const warnings = requireSchemaConsent(schemas, { dryRun, deleteSchemas });
  const shown = [cutsTable(plan.partitions), ...warnings, ...plan.notes.map((note) => `note: ${note}`)].join("\n");
  const records = `${counted(plan.records, "record")} of ${name}`;
  const result = (text: string, deleted: boolean) => ({
    text,
    data: { ...plan, deleted, ...(schemas !== null && { schemaLoss: schemas }) },
  });
  if (plan.records === 0) return result(`${shown}\n${name} has no records to delete; ${NOTHING}`, false);
  if (dryRun) return result(`${shown}\nwould delete ${records}; ${NOTHING}`, false);
  if (!(await ask(`${shown}\n\nThis permanently deletes ${records}.`)))
    throw new UserError(`emptying ${name} was not confirmed; ${NOTHING}`);
  await emptyTopic(client, plan);
  return result(`${shown}\ndeleted ${records}`, true);
}

export async function schemaLossOfEmptying(client: KafkaClient, { name, records }: EmptyPlan): Promise<string | null> {
  return records === 0 ? null : schemaLoss(client, name, `this deletes ${counted(records, "record")} of that topic`);
}

/**
 * Plans the deletion without changing anything.
 * @throws UserError for any condition that would make `emptyTopic` fail
 */
export async function planEmptying(client: KafkaClient, name: string, choice: EmptyChoice): Promise<EmptyPlan> {
  const topic = await existingTopic(client, name, `cannot empty topic ${name}`, "with-rights");
  const chosen = chosenPartitions(client, topic, choice.partitions);
  const policy = await cleanupPolicy(client, topic);
  if (policy.includes("compact") && !policy.includes("delete")) throw compacted(name);
  const { before } = choice;
  const isTime = before !== null && typeof before !== "number";
  const sinceMs = !isTime
    ? null
    : "agoMs" in before
      ? client.connectOptions.clock.wallMs() - before.agoMs
      : before.sinceMs;
  const partitions = await withClusterClient(client, (cluster) =>
    retryFor(cluster.clock, SHORT, () => cutsOf(cluster, name, chosen, { offset: isTime ? null : before, sinceMs })),
  );
  const end = partitions.reduce((max, one) => Math.max(max, one.end), 0);
  // An offset beyond the log end is probably a typo or a date. Clamping it would delete all records.
  if (typeof before === "number" && before > end)
    throw new UserError(
      `cannot empty topic ${name} before offset ${before}: it ends at ${end}; to specify a time, write 2026-12-31T23:59, -7d or @1798761599`,
    );
  const records = partitions.reduce((sum, one) => sum + one.records, 0);
  const { offsets, isComplete } = records === 0 ? NO_GROUPS : await offsetsInTopic(client, name);
  const groups = [...offsets]
    .map(([group, committed]) => ({ group, records: unreadIn(partitions, committed) }))
    .filter((group) => group.records > 0);
  const notes = [
    ...(sinceMs === null
      ? []
      : [`each partition keeps its first record at or after ${timeText(sinceMs)}, and all later records`]),
    ...(policy.includes("compact") && records > 0
      ? ["the topic is compacted: even the latest value of a key can be deleted"]
      : []),
    ...sparedNotes(partitions),
    ...behindNotes(groups),
    ...(isComplete
      ? []
      : ["not all groups' offsets could be fetched, so other groups may not have read these records yet"]),
  ];
  return { name, id: topic.id, partitions, records, groups, notes };
}

const NO_GROUPS = { offsets: [], isComplete: true } as const;

/** Returns once every live replica has advanced its log start offset as planned. Idempotent. @throws UserError */
export function emptyTopic(client: KafkaClient, { name: topic, id: topicId, partitions }: EmptyPlan): Promise<void> {
  const planned = partitions.filter(({ records }) => records > 0);
  const left = new Map(planned.map(({ partition, before }) => [partition, { topic, partition, offset: before }]));
  const attempt = async (cluster: ClusterClient) => {
    await cluster.refresh([topic]);
    await compareMetadata(cluster, [topic]);
    // DeleteRecords identifies topics by name, and in a recreated topic these offsets refer to different records.
    if (cluster.topicId(topic) !== topicId) throw new UserError(`topic ${topic} was deleted and created again`);
    const failures = await cluster.atLeaders([...left.values()], async (leader, led) => {
      const results = await deleteRecords(leader, led);
      return led.flatMap(({ partition, offset }, i) => {
        const [result, what] = [results[i], `cannot empty partition ${partition} of ${topic}`];
        if (result !== undefined && hasFailed(result))
          return errorOf(what, result, permissionOn(client, { topic }, "delete"));
        if ((result?.start ?? -1) < offset)
          return new Retriable(`${what}: its log start offset is still below ${offset}`);
        left.delete(partition);
        return [];
      });
    });
    const all = failures.flat();
    const failure = all.find((error) => !(error instanceof Retriable)) ?? all[0];
    if (failure !== undefined) throw failure;
  };
  return withClusterClient(client, (cluster) => cluster.withRetries({ topic, topicId }, () => attempt(cluster))).catch(
    (error: unknown) => {
      const cause = isRejectedWith(error, "POLICY_VIOLATION") ? compacted(topic) : error;
      const done = planned.map(({ partition }) => partition).filter((partition) => !left.has(partition));
      throw cause instanceof UserError && done.length > 0
        ? cause.append(`; already emptied: ${named("partition", done)}`)
        : cause;
    },
  );
}

function chosenPartitions(client: KafkaClient, topic: TopicDescription, wanted: readonly number[] | null) {
  const { name, partitions } = topic;
  const what = `cannot empty topic ${name}`;
  if (topic.isInternal) throw new UserError(`${what}: it is an internal topic`);
  if (!isAuthorized(topic.rights, "delete"))
    throw rejectionOf(what, { error: "TOPIC_AUTHORIZATION_FAILED" }, permissionOn(client, { topic: name }, "delete"));
  const missing = wanted?.find((partition) => partition >= partitions.length);
  if (missing !== undefined)
    throw new UserError(`${what}: it has no partition ${missing}; its last partition is ${partitions.length - 1}`);
  return wanted ?? partitions.map(({ partition }) => partition);
}

/** Returns an empty list if this user may not describe the topic's configs. */
async function cleanupPolicy(client: KafkaClient, { name, rights }: TopicDescription): Promise<readonly string[]> {
  if (!isAuthorized(rights, "describe-configs")) return [];
  return commaList((await configValues(client, "topic", [name], [POLICY])).get(name)?.get(POLICY) ?? "");
}

/**
 * Builds the error for a compact-only topic. The suggested command also disables the retention limits, which would
 * otherwise take effect with `compact,delete`.
 */
function compacted(name: string): UserError {
  if (name === SCHEMAS_TOPIC)
    return new UserError(
      `cannot empty topic ${name}: it is compacted, and stores the schemas of the schema registry; "kontiki schemas delete SUBJECT" deletes one subject, and "${commandOn("topics delete", name, "--dry-run")}" previews deleting all schemas`,
    );
  const settings = [`${POLICY}=compact,delete`, "retention.ms=-1", "retention.bytes=-1"];
  const command = commandOn("topics alter", name, ...settings.map((setting) => `--config ${setting}`));
  return new UserError(
    `cannot empty topic ${name}: brokers reject DeleteRecords if ${POLICY} is only compact; to allow it, run "${command}", which does not delete any records`,
  );
}

async function cutsOf(
  cluster: ClusterClient,
  topic: string,
  chosen: readonly number[],
  { offset, sinceMs }: { readonly offset: number | null; readonly sinceMs: number | null },
): Promise<readonly PartitionCut[]> {
  await cluster.refresh([topic]);
  const topicPartitions = chosen.map((partition) => ({ topic, partition }));
  const leaders = new Map((await currentLeaders(cluster, [topic])).map(({ partition, leader }) => [partition, leader]));
  const leaderless = chosen.filter((partition) => (leaders.get(partition) ?? -1) < 0);
  if (leaderless.length > 0 && leaderless.every((partition) => cluster.leaderOf({ topic, partition }) >= 0))
    throw new Retriable(
      `cannot empty topic ${topic}: an in-sync replica of ${named("partition", leaderless)} does not respond; retry once its broker is reachable or has left the ISR; ${NOTHING}`,
    );
  if (leaderless.length > 0)
    throw new Retriable(
      `cannot empty topic ${topic}: no leader for ${named("partition", leaderless)}; use --partition to select other partitions; ${NOTHING}`,
    );
  const cuts = await cluster.atLeaders(topicPartitions, async (leader, led) => {
    const numbers = led.map(({ partition }) => partition);
    const starts = await listTopicOffsets(leader, topic, numbers, "earliest");
    // Read the end before the last stable offset, so that records produced in between are not mistaken for an open
    // transaction.
    const ends = await listTopicOffsets(leader, topic, numbers, "latest");
    const stables = await listTopicOffsets(leader, topic, numbers, "latest", { committed: true });
    const recent = sinceMs === null ? null : await listTopicOffsets(leader, topic, numbers, sinceMs);
    return numbers.map((partition) => {
      const [start, end, stable] = [starts.get(partition), ends.get(partition), stables.get(partition)];
      const first = recent === null ? -1 : recent.get(partition);
      if (start === undefined || end === undefined || stable === undefined || first === undefined)
        throw new Retriable(`the leader's response omits partition ${partition} of ${topic}`);
      return cutOf({ partition, start, stable, end }, offset ?? (first < 0 ? end : first));
    });
  });
  return cuts.flat().sort((a, b) => a.partition - b.partition);
}
