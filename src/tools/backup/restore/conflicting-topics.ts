/**
 * Handles existing topics that conflict with the backup: suggests alternatives, and runs the checks before --replace
 * deletes them.
 */
import { counted } from "../../../platform/base/plurals.js";
import { isAuthorized } from "../../../client/cluster/authorized-operations.js";
import type { ClusterClient } from "../../../client/cluster/cluster-client.js";
import { currentLeaders } from "../../../client/cluster/stale-metadata-checks.js";
import { UserError } from "../../../client/cluster/errors.js";
import { timeText } from "../../../platform/format/times.js";
import { countRecords, lossTable, lossText, type TopicLoss } from "../../common/topic-deletion-record-counts.js";
import { schemaLoss } from "../../common/schemas-topic-deletion-guard.js";
import { listOffsetsAtLeaders } from "../../../client/admin/list-offsets.js";
import { partitionKey } from "../../../client/cluster/topic-partition.js";
import { someNames } from "../../../platform/format/lists.js";
import { SCHEMAS_TOPIC } from "../../../protocol/schemas/schemas-topic-name.js";
import type { Header } from "../manifest.js";
import type { Store } from "../store/store.js";
import { errorOf, grantAdvice, permissionOn } from "../../../client/cluster/error-responses.js";
import { beside, restoreAgain } from "./suggested-commands.js";
import { isOtherRegistry, WAYS_PAST_REGISTRY } from "./schema-registry-warnings.js";
import type { LocatedRestoreOptions, TopicPlan } from "./types.js";
import { deletedBefore, type DeletedTopic } from "./topics-in-earlier-backups.js";

/** The permissions that a restore needs on each topic. CREATE is checked when the topic's settings are validated. */
const RIGHTS = ["write", "alter", "alter-configs"] as const;
const REASONS_MAX = 5;

export const replacedIn = <T extends TopicPlan>(topics: readonly T[]): readonly T[] =>
  topics.filter(({ action }) => action === "replace");

interface Context {
  readonly options: LocatedRestoreOptions;
  readonly header: Header;
  readonly there: ReadonlySet<string | null>;
}

/** The error suggests non-destructive alternatives first, and --replace only as a dry run. @throws UserError */
export async function rejectConflictingTopics(
  side: ClusterClient,
  store: Store,
  topics: readonly TopicPlan[],
  context: Context,
) {
  const { options, header, there } = context;
  const inTheWay = replacedIn(topics);
  if (inTheWay.length === 0 || options.replace === true) return;
  const first = inTheWay.find(({ name }) => name !== SCHEMAS_TOPIC); // a registry would ignore a renamed schemas topic
  // If the cluster's topic has a different id than in the chosen backup, that backup already has the deleted topic.
  const deleted = (await deletedBefore(store, header, options)).filter(
    ({ name }) =>
      name !== SCHEMAS_TOPIC && topics.every(({ stored }) => stored.name !== name || side.topicId(name) === stored.id),
  );
  const remade = deleted.find(({ name }) => name === first?.stored.name);
  const former = remade?.isRecent === true && topics.length === 1 ? { backup: remade.last.id } : null;
  const names = inTheWay.map(({ name, stored }) => {
    const count = side.partitionCount(name);
    return count === stored.partitions ? name : `${name} (${counted(count, "partition")}, not ${stored.partitions})`;
  });
  const isLacking = ({ action, cuts }: TopicPlan) =>
    action === "create" || (action !== "replace" && cuts.some(({ log, end }) => end > log.start));
  const lacking = topics.filter(isLacking).map(({ name }) => name);
  const around = [
    ...(lacking.length === 0
      ? []
      : [`${restoreAgain(options, { topics: lacking })} restores only ${someNames(lacking)}, and deletes nothing`]),
    ...waysToDeleted(deleted, context),
    ...(first === undefined
      ? []
      : [
          `${restoreAgain(options, beside(first.stored.name, there))} restores ${remade === undefined ? first.stored.name : `only the new ${remade.name}, as of ${timeText(header.pointMs)},`} alongside the existing topic`,
        ]),
  ];
  const ways = [
    ...(inTheWay.some(isOtherRegistry) ? WAYS_PAST_REGISTRY : around),
    "to resume an interrupted restore, use its original --backup and --until options",
    `--replace deletes ${someNames(inTheWay.map(({ name }) => name))}, including records that are newer than the backup; ${restoreAgain(options, { ...former, replace: true, dryRun: true })} counts the records${former === null ? "" : ", for a restore of the deleted topic"}`,
  ];
  const rejection = `nothing was restored: this cluster has conflicting records or partitions in ${someNames(names)}`;
  const reasons = inTheWay.flatMap(({ obstacles }) => obstacles.slice(0, 1)).slice(0, REASONS_MAX);
  throw new UserError([rejection, ...reasons, ...ways].join("\n  "));
}

/** Suggests commands for the most recent deletions only: one for deleted topics, and one for a recreated topic. */
function waysToDeleted(deleted: readonly DeletedTopic[], { options, there }: Context): readonly string[] {
  const gone = deleted.filter(({ name }) => !there.has(name));
  const remade = deleted.find(({ name }) => there.has(name));
  return deleted.flatMap((one) => {
    const after = `deleted after ${timeText(one.last.pointMs)}`;
    if (one === remade)
      return `${restoreAgain(options, { ...beside(one.name, there), backup: one.last.id })} restores the topic ${one.name} that was ${after}, alongside the recreated topic`;
    if (one !== gone[0]) return [];
    const names = gone.filter(({ last }) => last === one.last).map(({ name }) => name);
    return `${restoreAgain(options, { topics: names })} restores only ${someNames(names)}, ${after}, and deletes nothing`;
  });
}

/**
 * Checks permissions in advance, because an authorization failure on any topic would leave the replaced topics empty.
 * @param topics must exist
 * @throws UserError
 */
export async function checkRights(side: ClusterClient, topics: readonly TopicPlan[]): Promise<void> {
  if (topics.length === 0) return;
  const replaced = new Set(replacedIn(topics).map(({ name }) => name));
  const names = topics.map(({ name }) => name);
  const described = await side.anyBroker(async (client) => {
    const found = (await client.metadata(names, "with-rights")).topics;
    const unknown = found.find(({ errorCode }) => errorCode !== 0);
    if (unknown !== undefined) throw errorOf(`topic ${unknown.name}`, unknown); // a broker's metadata may be stale
    return found;
  });
  for (const one of described) {
    const name = one.name ?? "";
    const needed = replaced.has(name) ? (["delete", ...RIGHTS] as const) : RIGHTS;
    const lacking = needed.filter((right) => !isAuthorized(one.topicAuthorizedOperations, right));
    if (lacking.length === 0) continue;
    const advice = grantAdvice(permissionOn(side, { topic: name }, ...lacking));
    throw new UserError(`nothing was deleted: this user is not authorized to restore ${name}${advice}`);
  }
}

/** A topic that was recreated during the checks or the confirmation must not get the backup's settings and records. */
export async function checkNotRecreated(side: ClusterClient, topics: readonly TopicPlan[]): Promise<void> {
  const ids = new Map((await side.lookUp(null)).map(({ name, topicId }) => [name, topicId]));
  const recreated = replacedIn(topics).find(({ name, existing }) => (ids.get(name) ?? existing) !== existing);
  if (recreated !== undefined)
    throw new UserError(
      `nothing was restored: topic ${recreated.name} was deleted and recreated; run this command again`,
    );
}

export function countReplaced(side: ClusterClient, topics: readonly TopicPlan[]): Promise<readonly TopicLoss[]> {
  const names = replacedIn(topics).map(({ name }) => name);
  if (names.length === 0) return Promise.resolve([]);
  return countRecords(side, names);
}

/** The schemas that --replace deletes and may not restore; null if the registry is unchanged since the backup. */
export async function replacedSchemas(side: ClusterClient, topics: readonly TopicPlan[]): Promise<string | null> {
  const topic = replacedIn(topics).find(({ name }) => name === SCHEMAS_TOPIC);
  if (topic === undefined) return null;
  if (isOtherRegistry(topic))
    return schemaLoss(
      side.first,
      topic.name,
      "--replace deletes them, and the backup may use the same ids for different schemas",
    );
  const ends = await listOffsetsAtLeaders(side, await currentLeaders(side, [topic.name]), "latest");
  if (topic.cuts.every(({ log, end }) => ends.get(partitionKey(log)) === end)) return null;
  return schemaLoss(side.first, topic.name, "--replace deletes the schemas that are newer than the restored state");
}

/** For example, `payments with 1,200 records`. */
export const deletedText = (losses: readonly TopicLoss[]): string =>
  `${someNames(losses.map(({ topic }) => topic))} with ${lossText(losses)}`;

/** @param state describes the backup and time that the topics are restored to */
export const replaceQuestion = (losses: readonly TopicLoss[], state: string, notes: readonly string[]): string =>
  [
    lossTable(losses),
    "",
    `These records and the committed offsets for these topics will be deleted permanently. The topics will be restored ${state}.`,
    ...notes.map((one) => `note: ${one}`),
  ].join("\n");
