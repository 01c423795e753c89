/** Finds out all that a restore is going to do, and refuses it before anything has changed. */
import { counted } from "../../../base/counted.js";
import { groupBy } from "../../../base/group-by.js";
import type { Uuid } from "../../../base/ids.js";
import { originOf } from "../../copy/batches.js";
import type { Side } from "../../copy/side.js";
import { TargetLog } from "../../copy/target-log.js";
import { CliError } from "../../errors.js";
import { timeText } from "../../options.js";
import { someNames } from "../../output/sizes.js";
import { partitionKey } from "../../topic-partition.js";
import { eachAtOnce } from "../at-once.js";
import { patiently } from "../leaders.js";
import {
  isCompacted,
  isInternal,
  type Manifest,
  OFFSETS_TOPIC,
  type StoredGroup,
  type StoredGroupSettings,
  type StoredTopic,
} from "../manifest.js";
import { CLUSTER_PARTS, isWanted, type WantedParts } from "../parts.js";
import { within } from "../point.js";
import type { Store } from "../store/store.js";
import { type ClusterPlan, planCluster } from "./cluster.js";
import { type Cut, cutOf, mayLackKeys } from "./committed.js";
import { compareWithEarlier } from "./earlier.js";
import { activeGroups, groupsAt } from "./groups.js";
import { resumeAt } from "./log-restore.js";

export interface RestoreOptions extends WantedParts {
  readonly backup?: string | undefined;
  readonly untilMs?: number | undefined;
  readonly replicas?: number | undefined;
  readonly sameRetention?: boolean | undefined;
  readonly throttle?: number | undefined;
  readonly dryRun?: boolean | undefined;
}

export interface TopicPlan {
  readonly stored: StoredTopic;
  /** In the target. */
  readonly name: string;
  readonly cuts: readonly Cut[];
  /** What its batches are marked with: the same for the same records. */
  readonly origin: number;
  /** fill: it exists without records. resume: an earlier run has begun it. */
  readonly action: "create" | "fill" | "resume" | "replace";
  readonly existing: Uuid | null;
}

export interface Plan {
  readonly manifest: Manifest;
  /** Infinity: the backup's own point. */
  readonly untilMs: number;
  readonly topics: readonly TopicPlan[];
  readonly groups: readonly StoredGroup[];
  readonly groupSettings: readonly StoredGroupSettings[];
  readonly cluster: readonly ClusterPlan[];
  readonly notes: readonly string[];
}

export async function planRestore(
  side: Side,
  store: Store,
  manifest: Manifest,
  options: RestoreOptions,
): Promise<Plan> {
  const { header } = manifest;
  const untilMs = (options.untilMs ?? Infinity) < header.pointMs ? (options.untilMs as number) : Infinity;
  const notes = [...header.warnings];
  if (options.untilMs !== undefined && options.untilMs > header.pointMs)
    notes.push(`the backup ends at ${timeText(header.pointMs)}, before --until: later records are not in it`);
  const absentParts = CLUSTER_PARTS.filter((part) => manifest.cluster[part] === null && options.with?.includes(part));
  const lacking = new Set([...header.without.filter((part) => isWanted(part, options)), ...absentParts]);
  if (lacking.size > 0) notes.push(`the backup has no ${[...lacking].join(", ")}`);

  if (isInternal(options.as)) throw new CliError(`${options.as} is an internal topic: choose another name`);
  const all = manifest.topics.filter(({ name }) => name !== OFFSETS_TOPIC);
  const absent = options.topics?.find((name) => !all.some((one) => one.name === name));
  if (absent !== undefined) throw new CliError(`backup ${header.id} has no topic ${absent}`);
  const chosen = isWanted("topics", options) ? all.filter(({ name }) => options.topics?.includes(name) !== false) : [];
  const there = (await side.describe(null)).filter((one) => !one.isInternal);
  const topics = await planTopics(side, store, {
    manifest,
    untilMs,
    chosen,
    options,
    there: new Set(there.map(({ name }) => name)),
  });
  if (untilMs < Infinity) notes.push(...(await compareWithEarlier(store, manifest, topics, { ...options, untilMs })));
  if (untilMs < Infinity && options.backup === undefined) checkSomethingIsLeft(topics, untilMs);
  const thin = topics
    .filter(({ stored, cuts }) => isCompacted(stored) && cuts.some(mayLackKeys))
    .map(({ name }) => name);
  if (thin.length > 0)
    notes.push(
      `${someNames(thin)}: compacted before the backup, so a key that changed after --until may be missing or have an older value`,
    );

  const history =
    !isWanted("groups", options) || topics.length === 0
      ? { groups: [], isExact: true }
      : untilMs === Infinity
        ? { groups: manifest.groups, isExact: true }
        : await groupsAt(store, manifest, untilMs);
  if (!history.isExact)
    notes.push(
      "the commits of groups were compacted before the backup: offsets may be older than at --until, or missing",
    );
  const ends = new Map(topics.flatMap(({ cuts }) => cuts.map(({ log, end }) => [partitionKey(log), { offset: end }])));
  const groups = within(history.groups, ends).map(({ offsets, ...group }) => ({
    ...group,
    offsets: offsets.map((one) => ({ ...one, topic: options.as ?? one.topic })),
  }));
  const shared = someNames(groups.filter(({ type }) => type === "share").map(({ group }) => group));
  if (shared !== "")
    notes.push(
      `share group ${shared} goes on at its start offsets${untilMs < Infinity ? " of the backup's time, not of --until" : ""}: records beyond them come again, with new delivery counts`,
    );
  const groupSettings = manifest.groupSettings.filter(
    ({ group }) =>
      isWanted("groups", options) && (options.topics === null || groups.some((one) => one.group === group)),
  );
  const active = await activeGroups(side, groups);
  if (active.length > 0)
    throw new CliError(
      `nothing was restored: consumers are running in ${someNames(active)}; stop them, or use --without groups`,
    );

  // A topic that is resumed may as well have been restored into a living cluster.
  const isLiving = there.some(({ name }) => !topics.some((one) => one.name === name && one.action === "fill"));
  const parts = CLUSTER_PARTS.filter((part) => isWanted(part, options) && (!isLiving || options.with?.includes(part)));
  const spared = CLUSTER_PARTS.filter(
    (part) =>
      !options.without?.includes(part) && !parts.includes(part) && Object.keys(manifest.cluster[part] ?? {}).length > 0,
  );
  if (options.topics === null && spared.length > 0)
    notes.push(
      `this cluster may be in use, so it gets no ${spared.join(", ")}; --with ${spared.join(",")} adds those that it lacks`,
    );
  const cluster = await planCluster(side, manifest.cluster, parts);
  return { manifest, untilMs, topics, groups, groupSettings, cluster, notes };
}

/** A mistyped year would otherwise make empty topics, in place of living ones with --replace. */
function checkSomethingIsLeft(topics: readonly TopicPlan[], untilMs: number): void {
  const cuts = topics.flatMap((topic) => topic.cuts).filter(({ log }) => log.end > log.start);
  if (cuts.length > 0 && cuts.every(({ log, end }) => end <= log.start))
    throw new CliError(
      `nothing was restored: all records are later than --until ${timeText(untilMs)}; check the time, or name the backup with --backup to get empty topics`,
    );
}

async function planTopics(
  side: Side,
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
  const plans: TopicPlan[] = [];
  const inTheWay: string[] = [];
  for (const stored of given.chosen) {
    const name = options.as ?? stored.name;
    const origin = originOf(`${manifest.header.id} ${stored.id} ${untilMs}`);
    const existing = given.there.has(name) ? side.topicId(name) : null;
    const fits = existing !== null && side.partitionCount(name) === stored.partitions;
    const cuts: Cut[] = [];
    const ends: (number | null)[] = [];
    await eachAtOnce(logs.get(stored.name) ?? [], async (log, lane) => {
      const cut = (cuts[log.partition] = await cutOf(store, log, untilMs));
      if (!fits) return;
      const target = new TargetLog(side, { topic: name, partition: log.partition, topicId: existing }, origin, lane);
      ends.push((await patiently(side, target.place, () => resumeAt(target, cut)))?.end ?? null);
    });
    const isInTheWay = existing !== null && (!fits || ends.includes(null));
    if (isInTheWay)
      inTheWay.push(
        fits ? name : `${name} (${counted(side.partitionCount(name), "partition")}, not ${stored.partitions})`,
      );
    const action = existing === null ? "create" : isInTheWay ? "replace" : ends.some(Boolean) ? "resume" : "fill";
    plans.push({ stored, name, cuts, origin, action, existing });
  }
  if (inTheWay.length > 0 && options.replace !== true)
    throw new CliError(
      `nothing was restored: this cluster has other records or partitions in ${someNames(inTheWay)}\n  --topic NAME --as NEW restores a topic beside the living one, --replace deletes that first\n  an interrupted restore goes on with the --backup and --until that it began with`,
    );
  return plans;
}
