/** Plans the whole restore, so that it can be rejected before anything is changed. */
import { groupBy } from "../../../platform/base/group-by.js";
import { UNDER_PRESSURE } from "../../cluster/fetch-broker-configs.js";
import type { ClusterClient } from "../../../client/cluster/cluster-client.js";
import { TargetLog } from "../../copy/target-log.js";
import { UserError } from "../../../client/cluster/errors.js";
import { timeText } from "../../../platform/format/times.js";
import { someNames } from "../../../platform/format/lists.js";
import { SCHEMAS_TOPIC } from "../../../protocol/schemas/schemas-topic-name.js";
import { partitionKey } from "../../../client/cluster/topic-partition.js";
import { forEachConcurrently } from "../throttle.js";
import {
  isInternal,
  type Manifest,
  OFFSETS_TOPIC,
  type StoredGroup,
  type StoredGroupSettings,
  type StoredTopic,
} from "../manifest.js";
import { CLUSTER_PARTS, isWanted } from "../include-exclude-options.js";
import { within } from "../consistent-offset-snapshot.js";
import type { Store } from "../store/store.js";
import { alterBrokers } from "./suggested-commands.js";
import { type ClusterPlan, planCluster } from "./add-missing-metadata.js";
import { type Cut, cutOf } from "./committed-batches.js";
import { compareTiered, displacedRecords, keptNotes, raisedToStarts, tieredAmong } from "./compare-tiered-topic.js";
import { compareWithEarlier } from "./losses-between-backups.js";
import { activeGroups, groupsAt, requireCoordinator } from "./group-offsets-and-settings.js";
import { requireSchemaConsent } from "../../common/schemas-topic-deletion-guard.js";
import { rejectConflictingTopics, replacedSchemas } from "./conflicting-topics.js";
import { type Continuation, ResumeCheck } from "./resume-check.js";
import { markOfBackup } from "./batch-origin-marks.js";
import { checkOtherTopics } from "./default-retention-check.js";
import { checkSchemas } from "./schema-check.js";
import { schemaNotes } from "./schema-registry-warnings.js";
import { planStandby } from "./standby-metadata-sync.js";
import { incrementalNotes } from "./incremental-restore-warnings.js";
import { isEmptiedBy, leftOutBy, rejectOmissions, omissionNotes } from "./point-in-time-omissions.js";
import type { LocatedRestoreOptions, PlannedCut, RestoreOptions, TopicPlan } from "./types.js";

export interface Plan {
  readonly manifest: Manifest;
  /** The time to restore to, or Infinity for the backup's consistent point. */
  readonly untilMs: number;
  readonly topics: readonly TopicPlan[];
  readonly groups: readonly StoredGroup[];
  readonly groupSettings: readonly StoredGroupSettings[];
  readonly cluster: readonly ClusterPlan[];
  /** The cluster-wide broker defaults that the restore adds. */
  readonly addedSettings: ReadonlyMap<string, string>;
  readonly notes: readonly string[];
  /** Why the restore cannot be complete. */
  readonly problems: readonly string[];
}

export async function planRestore(
  side: ClusterClient,
  store: Store,
  manifest: Manifest,
  options: LocatedRestoreOptions,
  warn: (text: string) => void,
): Promise<Plan> {
  const { header } = manifest;
  const untilMs = (options.untilMs ?? Infinity) < header.pointMs ? (options.untilMs as number) : Infinity;
  const notes = [...header.warnings];
  if (options.untilMs !== undefined && options.untilMs > header.pointMs)
    notes.push(`the backup ends at ${timeText(header.pointMs)}, before --until: later records are not in the backup`);
  const absentParts = CLUSTER_PARTS.filter((part) => manifest.cluster[part] === null && options.with?.includes(part));
  const lacking = new Set([...header.without.filter((part) => isWanted(part, options)), ...absentParts]);
  if (lacking.size > 0) notes.push(`the backup has no ${[...lacking].join(", ")}`);
  if (header.scope !== null && options.topics === null)
    notes.push(`the backup was made with --topic, and has only ${someNames(header.scope)}`);
  if (!isWanted("topics", options) && isWanted("groups", options) && manifest.groups.length > 0)
    notes.push("no committed offsets are restored: offsets are only restored together with their topics");

  if (isInternal(options.as)) throw new UserError(`${options.as} is an internal topic: choose another name`);
  const all = manifest.topics.filter(({ name }) => name !== OFFSETS_TOPIC);
  const absent = options.topics?.find((name) => !all.some((one) => one.name === name));
  if (absent !== undefined) throw new UserError(`backup ${header.id} has no topic ${absent}`);
  const chosen = isWanted("topics", options) ? all.filter(({ name }) => options.topics?.includes(name) !== false) : [];
  const there = (await side.lookUp(null)).filter((one) => !one.isInternal);
  const names = new Set(there.map(({ name }) => name));
  const topics = await planTopics(side, store, { manifest, untilMs, chosen, options, there: names });
  const context = { options, backup: header.id, there: names };
  if (untilMs < Infinity) {
    notes.push(...(await compareWithEarlier(store, manifest, topics, { ...options, untilMs })));
    rejectOmissions(topics, untilMs, context);
    notes.push(...omissionNotes(topics, context));
  }
  await rejectConflictingTopics(side, store, topics, { ...context, header });
  notes.push(...requireSchemaConsent(await replacedSchemas(side, topics), options));
  notes.push(...(await checkSchemas(side, store, topics, { ...context, manifest, warn })));
  notes.push(...incrementalNotes(topics, context), ...keptNotes(topics, options, names));
  notes.push(...schemaNotes(manifest, topics, names.has(SCHEMAS_TOPIC) ? side.topicId(SCHEMAS_TOPIC) : null));

  const history =
    !isWanted("groups", options) || topics.length === 0
      ? { groups: [], isExact: true }
      : untilMs === Infinity
        ? { groups: manifest.groups, isExact: true }
        : await groupsAt(store, manifest, untilMs);
  if (!history.isExact)
    notes.push(
      "offset commits were compacted before the backup: the restored offsets may be missing, or older than they were at the --until time",
    );
  const ends = new Map(topics.flatMap(({ cuts }) => cuts.map(({ log, end }) => [partitionKey(log), { offset: end }])));
  const renamed = within(history.groups, ends).map(({ offsets, ...group }) => ({
    ...group,
    offsets: offsets.map((one) => ({ ...one, topic: options.as ?? one.topic })),
  }));
  const groups = raisedToStarts(renamed, topics);
  const shared = someNames(groups.filter(({ type }) => type === "share").map(({ group }) => group));
  if (shared !== "")
    notes.push(
      `share group ${shared} resumes at its start offsets${untilMs < Infinity ? " as of the backup, not as of --until" : ""}: later records are redelivered, and their delivery counts are reset`,
    );
  const groupSettings = manifest.groupSettings.filter(
    ({ group }) =>
      isWanted("groups", options) && (options.topics === null || groups.some((one) => one.group === group)),
  );
  await requireCoordinator(side, groups, options, warn);
  const active = await activeGroups(side, groups);
  if (active.length > 0)
    throw new UserError(
      `nothing was restored: consumers are running in ${someNames(active)}; stop them, or use --without groups`,
    );

  // A resumed topic counts as a sign of use, because the earlier restore may have targeted a live cluster.
  const unused = new Set(topics.flatMap(({ name, action }) => (action === "fill" || action === "keep" ? name : [])));
  const isLiving = there.some(({ name }) => !unused.has(name ?? ""));
  const isStandby = options.standby === true;
  const parts = CLUSTER_PARTS.filter(
    (part) => isWanted(part, options) && (!isLiving || isStandby || options.with?.includes(part)),
  );
  const spared = CLUSTER_PARTS.filter(
    (part) =>
      !options.without?.includes(part) && !parts.includes(part) && Object.keys(manifest.cluster[part] ?? {}).length > 0,
  );
  if (options.topics === null && spared.length > 0)
    notes.push(
      `this cluster may be in use, so ${spared.join(", ")} are not restored; use --with ${spared.join(",")} to add the missing ones`,
    );
  const { plans: added, addedSettings, keptSettings, omittedAcls } = await planCluster(side, manifest.cluster, parts);
  for (const { permission, principal, host, operation, type, name } of omittedAcls)
    notes.push(
      `an ACL is not restored, because its host is a subnet: ${permission} ${principal} from ${host} to ${operation} ${type} ${name}; add one for each address`,
    );
  const followed = isStandby ? await planStandby(side, store, manifest, { parts, added }) : null;
  const cluster = followed?.plans ?? added;
  notes.push(...(followed?.notes ?? []));
  const defaults = new Map([...addedSettings, ...(followed?.changedSettings ?? [])]);
  for (const { name, current, backedUp } of keptSettings.filter(({ name }) => !defaults.has(name)))
    notes.push(
      `this cluster keeps ${name}=${current}, but the backup has ${backedUp}; to use the backup's value, run ${alterBrokers(options.locationArguments, `${name}=${backedUp}`)}`,
    );
  const restoring = new Set(topics.flatMap(({ name, action }) => (action === "keep" ? [] : name)));
  const others = new Set([...names].flatMap((name) => (name === null || restoring.has(name) ? [] : name)));
  await checkOtherTopics(side, others, defaults);
  const deleting = [...defaults].filter(([name, value]) =>
    name === UNDER_PRESSURE ? value === "delete" : isLiving && /^log\.(retention\.|cleanup\.policy)/.test(name),
  );
  if (deleting.length > 0)
    notes.push(
      `the restore sets ${deleting.map(([name, value]) => `${name}=${value ?? "default"}`).join(", ")} cluster-wide, which can delete records of any topic without an override`,
    );
  const problems = displacedRecords(topics, options, names);
  return { manifest, untilMs, topics, groups, groupSettings, cluster, addedSettings, notes, problems };
}

async function planTopics(
  side: ClusterClient,
  store: Store,
  given: {
    readonly manifest: Manifest;
    readonly untilMs: number;
    readonly chosen: readonly StoredTopic[];
    readonly there: ReadonlySet<string | null>;
    readonly options: RestoreOptions;
  },
): Promise<readonly TopicPlan[]> {
  const { manifest, untilMs, options } = given;
  const logs = groupBy(manifest.logs, (log) => log.topic);
  const continuations = new ResumeCheck(store, manifest.header);
  const plans: TopicPlan[] = [];
  const present = given.chosen.map(({ name }) => options.as ?? name).filter((name) => given.there.has(name));
  const tiered = await tieredAmong(side, untilMs === Infinity && options.standby !== true ? present : []);
  for (const stored of given.chosen) {
    const name = options.as ?? stored.name;
    const origin = markOfBackup(manifest.header.id, stored.id, untilMs);
    const existing = given.there.has(name) ? side.topicId(name) : null;
    const count = existing === null ? 0 : side.partitionCount(name);
    const mayKeep = tiered.has(name) && existing !== stored.id;
    const all: (Cut & Pick<PlannedCut, "leftOut">)[] = [];
    const found: Continuation[] = [];
    await forEachConcurrently(logs.get(stored.name) ?? [], async (log, workerIndex) => {
      const cut = await cutOf(store, log, untilMs);
      all[log.partition] = { ...cut, leftOut: await leftOutBy(store, cut) };
      if (existing === null || log.partition >= count) return;
      const target = new TargetLog(
        side,
        { topic: name, partition: log.partition, topicId: existing },
        origin,
        workerIndex,
      );
      const continuation = await continuations.of(target, stored, cut);
      found[log.partition] = mayKeep ? await compareTiered(store, target, cut, continuation) : continuation;
    });
    const action = existing === null ? "create" : actionFor(found, stored.partitions - count, { ...options, mayKeep });
    const cuts = all.map((cut, i) => {
      const one = action === "replace" ? undefined : found[i];
      const [tail, older] = [one?.tail ?? null, one?.do === "continue" ? one.older : null];
      const from = Math.max(cut.log.start, tail?.end ?? 0);
      return {
        ...cut,
        tail,
        older,
        hasExpired: older !== null,
        from,
        displaced: one?.do === "keep" ? one.displaced : 0,
      };
    });
    const obstacles = found.flatMap((one, partition) => (one.do === "refuse" ? `${name}-${partition} ${one.why}` : []));
    const replacedEnd = action === "replace" ? found.reduce((max, { tail }) => Math.max(max, tail.end), 0) : 0;
    const isEmptied = await isEmptiedBy(store, cuts);
    plans.push({ stored, name, cuts, isEmptied, origin, action, existing, replacedEnd, obstacles });
  }
  return plans;
}

/**
 * A topic that no restore has written to may belong to someone else, so it gets more partitions only on a standby.
 * @param lacking the number of missing partitions
 */
function actionFor(
  found: readonly Continuation[],
  lacking: number,
  { standby, replace, mayKeep }: RestoreOptions & { readonly mayKeep: boolean },
): TopicPlan["action"] {
  if (found.some((one) => one.do === "refuse")) return "replace";
  if (found.some((one) => one.do === "keep" && one.isVerified)) return "keep";
  const isEmpty = found.every(({ tail }) => tail.end === 0);
  if (found.some((one) => one.do === "keep") || (mayKeep && isEmpty && lacking !== 0))
    return replace === true ? "replace" : "keep";
  const isRestored = standby === true || found.some(({ tail }) => tail.mark !== null);
  if (lacking < 0 || (lacking > 0 && !isRestored)) return "replace";
  return found.some(({ tail }) => tail.end > 0) ? "resume" : "fill";
}
