/**
 * `kontiki topics delete` and `topics alter`: previews the data loss and asks for confirmation, using the same rules as
 * `kontiki apply`.
 */
import { NO_UUID, type Uuid } from "../../platform/base/branded-id-types.js";
import { configValues } from "../../client/admin/configs.js";
import { describeTopic } from "../../client/admin/topics.js";
import { type ClusterClient, withClusterClient } from "../../client/cluster/cluster-client.js";
import { nullOnError, isRejectedWith, UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { SHORT } from "../../client/cluster/retry.js";
import type { ClusterFile } from "../cluster-file/cluster-file.js";
import { changesDefaultRetention, RETENTION, risksOf, TIERING } from "../cluster-file/topics-risking-data-loss.js";
import type { Change } from "../cluster-file/plan-cluster-changes.js";
import { accepted, type AlterOptions, alterTopic, deleteTopic, existingTopic } from "../cluster/topics.js";
import { countRecords, lossTable, lossText, type TopicLoss } from "../common/topic-deletion-record-counts.js";
import { forEachTopic } from "../common/for-each-topic.js";
import type { Ask } from "../common/prompts-and-progress.js";
import type { CommandResult } from "../common/command-result.js";
import { requireSchemaConsent, type SchemaConsent, schemaLoss } from "../common/schemas-topic-deletion-guard.js";
import { type SettingChange, settingChanges } from "../common/parse-setting-values.js";
import { type FreeConsent, freeingAfter } from "../tier/free-bucket.js";
import { validate } from "./execute-plan.js";
import { observe } from "./read-cluster-state.js";
import { lossesOf, schemaLossOf, splitKeyWarnings } from "./records-at-risk.js";
import { changesTable } from "./format-planned-changes.js";

const NEWS_MS = 1_000;
const NOTHING = "nothing was changed";

export interface Caution extends SchemaConsent, FreeConsent {
  readonly ask: Ask;
}

export function deleteAfterAsking(client: KafkaClient, name: string, caution: Caution): Promise<CommandResult> {
  return withClusterClient(client, async (cluster) => {
    const id = await untilKnown(client, name);
    const [loss] = await countRecords(cluster, [name]);
    if (loss === undefined && caution.dryRun)
      await existingTopic(client, name, `cannot count the records of topic ${name}`);
    const { change, warnings, finish } = await prepareDeletion(client, { name, id, loss }, caution);
    const list = loss === undefined ? `${name}, which is not visible to this user` : lossTable([loss]);
    if (caution.dryRun) await rejectInvalid(cluster, [change]);
    else if (!(await caution.ask([...warnings, "This topic will be deleted with all its records:", list].join("\n"))))
      throw new UserError(`deleting ${name} was not confirmed; ${NOTHING}`);
    return freeingAfter(cluster, [name], caution, finish);
  });
}

/** Checks all topics and asks once, before it deletes any. */
export function deleteSeveral(
  client: KafkaClient,
  names: readonly string[],
  caution: Caution & { readonly ifExists: boolean },
): Promise<CommandResult> {
  return withClusterClient(client, async (cluster) => {
    const ids = new Map<string, Uuid>();
    const problems: string[] = [];
    const sinceMs = client.connectOptions.clock.nowMs();
    for (const name of new Set(names)) {
      try {
        ids.set(name, await untilKnown(client, name, sinceMs));
        await existingTopic(client, name, `cannot delete topic ${name}`);
      } catch (error) {
        if (!(error instanceof UserError)) throw error;
        const { message } = error;
        if (!caution.ifExists || !isRejectedWith(error, "UNKNOWN_TOPIC_OR_PARTITION")) problems.push(message);
      }
    }
    if (problems.length > 0) throw new UserError([...problems, NOTHING].join("\n"));
    const losses = await countRecords(cluster, [...ids.keys()]);
    const deletions = new Map<string, Awaited<ReturnType<typeof prepareDeletion>>>();
    for (const [name, id] of ids) {
      const loss = losses.find(({ topic }) => topic === name);
      deletions.set(name, await prepareDeletion(client, { name, id, loss }, caution));
    }
    const changes = [...deletions.values()].map(({ change }) => change);
    await rejectInvalid(cluster, changes, NOTHING);
    const warnings = [...deletions.values()].flatMap((one) => one.warnings);
    const question = [...warnings, "These topics will be deleted with all their records:", lossTable(losses)];
    if (!caution.dryRun && ids.size > 0 && !(await caution.ask(question.join("\n"))))
      throw new UserError(`deleting the topics was not confirmed; ${NOTHING}`);
    return freeingAfter(cluster, [...ids.keys()], caution, () =>
      forEachTopic(names, (name) => deletions.get(name)?.finish() ?? Promise.resolve(absent(name))),
    );
  });
}

/** Applies the guard for schemas. `finish` deletes the topic, unless this is a dry run. */
async function prepareDeletion(
  client: KafkaClient,
  { name, id, loss }: { readonly name: string; readonly id: Uuid; readonly loss: TopicLoss | undefined },
  caution: Caution,
) {
  const lost = loss === undefined ? "all its records" : lossText([loss]);
  const { partitions = null, records = null, uncountedPartitions = null } = loss ?? {};
  const schemas = await schemaLoss(client, name);
  const warnings = requireSchemaConsent(schemas, caution);
  const data = { name, partitions, records, uncountedPartitions, ...(schemas !== null && { schemaLoss: schemas }) };
  const change: Change = { kind: "delete-topic", line: null, name, partitions: partitions ?? 0 };
  const finish = async (): Promise<CommandResult> => {
    if (!caution.dryRun) await deleteTopic(client, name, { ...caution, id });
    const text = caution.dryRun ? `would delete ${name} with ${lost}; ${NOTHING}` : `deleted ${name} with ${lost}`;
    return { text: [...warnings, text].join("\n"), data: { ...data, deleted: !caution.dryRun } };
  };
  return { change, warnings, finish };
}

function absent(name: string): CommandResult {
  const data = { name, partitions: 0, records: 0, uncountedPartitions: 0, deleted: false };
  return { text: `${name} does not exist`, data };
}

/** Like `deleteAfterAsking`, but succeeds if the topic does not exist. */
export function deleteIfExists(client: KafkaClient, name: string, caution: Caution): Promise<CommandResult> {
  return deleteAfterAsking(client, name, caution).catch((error: unknown) => {
    if (!isRejectedWith(error, "UNKNOWN_TOPIC_OR_PARTITION")) throw error;
    const { text, data } = absent(name);
    return { text: `${text}; ${NOTHING}`, data };
  });
}

export function alterAfterAsking(
  client: KafkaClient,
  name: string,
  options: AlterOptions,
  caution: Caution,
): Promise<CommandResult> {
  const { dryRun, ask } = caution;
  return withClusterClient(client, async (cluster) => {
    const settings = settingChanges(options);
    const { id } = await describeTopic(client, name);
    const { records, schemas } = await lossesBy(cluster, name, settings);
    const losses = [...requireSchemaConsent(schemas, caution), ...records];
    const growing = options.partitions !== undefined && caution.warn !== undefined ? [name] : [];
    const warnings = (await nullOnError(splitKeyWarnings(cluster, growing))) ?? [];
    if (dryRun && (settings.length > 0 || options.partitions !== undefined)) {
      const changes = await alterations(client, name, settings, options.partitions);
      await rejectInvalid(cluster, changes);
      for (const warning of warnings) caution.warn?.(warning);
      return {
        text: [changesTable(changes), "", ...losses, NOTHING].join("\n"),
        data: { name, changed: [], losses, ...(schemas !== null && { schemaLoss: schemas }) },
      };
    }
    if (losses.length > 0 && !(await ask(losses.join("\n"))))
      throw new UserError(`deleting records of ${name} was not confirmed; ${NOTHING}`);
    // The alter request identifies the topic only by name, so check just before sending that its id is unchanged.
    if (losses.length > 0 && id !== NO_UUID && ![id, NO_UUID].includes((await describeTopic(client, name)).id))
      throw new UserError(`topic ${name} was deleted and recreated after its records were counted; ${NOTHING}`);
    const { text, data } = await freeingAfter(cluster, losses.length > 0 ? [name] : [], caution, () =>
      alterTopic(client, name, options),
    );
    for (const warning of warnings) caution.warn?.(warning);
    // `alterTopic` returns an object.
    return { text: [text, ...losses].join("\n"), data: { ...(data as object), losses } };
  });
}

type Settings = readonly SettingChange[];

/**
 * Returns the data loss that the new topic settings would cause. A user who may alter the configs but not describe
 * them must confirm any change of the retention.
 */
async function lossesBy(cluster: ClusterClient, name: string, settings: Settings) {
  const config = settings
    .filter(([key]) => key === TIERING || RETENTION.some((one) => one === key))
    .map(([key, value]) => ({ line: 1, name: key, value }));
  if (config.length === 0) return { records: [], schemas: null };
  const nothingElse = { users: false, acls: false, quotas: false, settings: false };
  const state = await nullOnError(observe(cluster.first, { configsOf: (topic) => topic === name, ...nothingElse }));
  const topics = [{ line: 1, name, partitions: null, replicas: null, config }];
  const file: ClusterFile = { topics, groups: [], users: [], acls: [], quotas: [], settings: [] };
  const unknown = { message: `this change may delete records of ${name}, whose settings could not be read` };
  const losses = state === null ? [unknown] : await lossesOf(cluster, risksOf(file, state));
  const schemas = await schemaLossOf(cluster, file, state);
  return { records: losses.map(({ message }) => message), schemas: schemas?.message ?? null };
}

/**
 * Returns the data loss that new broker defaults would cause in topics without overrides.
 * @param broker null for the cluster-wide defaults
 */
export async function lossesByDefaults(cluster: ClusterClient, changes: Settings, broker: number | null) {
  const settings = changes.map(([name, value]) => ({ line: 1, name, value }));
  const file: ClusterFile = { topics: [], groups: [], users: [], acls: [], quotas: [], settings };
  if (!changesDefaultRetention(file)) return [];
  const interest = { configsOf: () => true, users: false, acls: false, quotas: false, settings: true };
  const state = await nullOnError(observe(cluster.first, interest));
  if (state === null)
    return ["this change may delete records of topics whose settings this user is not authorized to read"];
  // For a single broker, assume that every setting being removed is set, regardless of the cluster-wide config.
  const before = broker === null ? state : { ...state, settings: new Map(changes) };
  const schemas = await schemaLossOf(cluster, file, before);
  if (schemas !== null)
    throw new UserError(
      `${schemas.message}; run "kontiki topics alter _schemas --config cleanup.policy=compact" first; ${NOTHING}`,
    );
  return (await lossesOf(cluster, risksOf(file, before))).map(({ message }) => message);
}

async function alterations(client: KafkaClient, name: string, settings: Settings, to: number | undefined) {
  const from = (await existingTopic(client, name, `cannot change topic ${name}`)).partitions.length;
  const keys = settings.map(([key]) => key);
  const now = await configValues(client, "topic", keys.length === 0 ? [] : [name], keys);
  const config = settings.map(([key, value]) => ({ name: key, from: now.get(name)?.get(key) ?? null, to: value }));
  const changes: Change[] = config.length === 0 ? [] : [{ kind: "configure-topic", line: null, name, config }];
  if (to !== undefined) changes.push({ kind: "add-partitions", line: null, name, from, to });
  return changes;
}

/**
 * Returns the topic's id, waiting briefly in case a new topic has not reached this broker's metadata. Other errors are
 * ignored, because a user may be authorized to delete a topic but not to describe it.
 *
 * @throws UserError
 */
async function untilKnown(
  client: KafkaClient,
  name: string,
  sinceMs = client.connectOptions.clock.nowMs(),
): Promise<Uuid> {
  const { clock } = client.connectOptions;
  for (const untilMs = sinceMs + NEWS_MS; ; await clock.sleep(SHORT.everyMs)) {
    const topic = await describeTopic(client, name);
    if (topic.error !== "UNKNOWN_TOPIC_OR_PARTITION") return topic.id;
    if (clock.nowMs() >= untilMs) await accepted(client, name, `cannot delete topic ${name}`, topic, "DeleteTopics");
  }
}

async function rejectInvalid(
  cluster: ClusterClient,
  changes: readonly Change[],
  ...footer: readonly string[]
): Promise<void> {
  const up = (await cluster.first.metadata([])).brokers.length;
  const problems = await validate(cluster, changes, { up, planned: null });
  if (problems.length > 0) throw new UserError([...problems.map(({ message }) => message), ...footer].join("\n"));
}
