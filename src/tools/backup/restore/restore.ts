/**
 * `kontiki restore`: writes a backup into a running cluster, preserving offsets. The target's logs are the only
 * progress state, so the same command resumes after an interruption or continues with a newer backup.
 *
 *   checks    choose-backup.ts ──▶ plan-restore.ts, resume-check.ts ──▶ check-data-files.ts
 *             ──▶ topic-specs.ts ──▶ disk-space.ts ──▶ confirmation (conflicting-topics.ts)
 *   changes   create topics without retention ──▶ log-restore.ts ──▶ enable retention ──▶ group-offsets-and-settings.ts
 *             ──▶ verify-offsets.ts ──▶ add-missing-metadata.ts ──▶ remove the last `RESTORE_MARKER`
 */
import { settingsChangedByOthers } from "../../copy/settings-changed-by-others.js";
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import { initCodecs } from "../../../protocol/records/compression-codecs.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { isDenied, UserError, Retriable } from "../../../client/cluster/errors.js";
import { RESTORE_MARKER } from "../../cluster/detect-unfinished-restore.js";
import { UNDER_PRESSURE } from "../../cluster/fetch-broker-configs.js";
import { DiskSpaceGate, Stopped } from "../../copy/disk-space-gate.js";
import { ClusterClient, LEADER_REQUEST_MS } from "../../../client/cluster/cluster-client.js";
import { TargetLog } from "../../copy/target-log.js";
import { checkTarget } from "../../copy/prepare-target-topics.js";
import { timeText } from "../../../platform/format/times.js";
import { forEachConcurrently, type Line, Throttle } from "../throttle.js";
import { readManifest } from "../catalog.js";
import { sum } from "../manifest.js";
import { within } from "../consistent-offset-snapshot.js";
import type { Store } from "../store/store.js";
import { aimAt, alterTopic, storeWords } from "./suggested-commands.js";
import type { LocatedRestoreOptions, PlannedCut, RestoreOptions } from "./types.js";
import { chooseFrom, deniedPartNotes, requireCluster } from "./choose-backup.js";
import { chunksToRead } from "./committed-batches.js";
import { type Compared, differences, extentOf } from "./verify-offsets.js";
import { checkFiles, verifyFiles } from "./check-data-files.js";
import { restoreGroups, restoreGroupSettings } from "./group-offsets-and-settings.js";
import {
  checkNotRecreated,
  checkRights,
  countReplaced,
  deletedText,
  replacedIn,
  replaceQuestion,
} from "./conflicting-topics.js";
import { restoreLog } from "./log-restore.js";
import { type Plan, planRestore } from "./plan-restore.js";
import { RestoreProgress, throwIfStopped, untilStopped } from "./restore-progress.js";
import { restoreResult, stateText } from "./format-restore-summary.js";
import { pressedTopics, pressureNote, requireDiskSpace } from "./disk-space.js";
import { createSkippingTopic, skipLostOffsets } from "./skip-lost-offsets.js";
import { isGrowing, newTopic, planTopicSpecs, type TopicSpec } from "./topic-specs.js";
import { addPartitions, configure, deleteTopic } from "./topic-admin-requests.js";

interface Job {
  readonly side: ClusterClient;
  readonly store: Store;
  readonly pace: Throttle;
  readonly options: LocatedRestoreOptions;
}

export async function restore(client: KafkaClient, store: Store, given: RestoreOptions, line: Line) {
  const { clock } = client.connectOptions;
  const options = { locationArguments: { store: storeWords(store), cluster: [] }, ...given };
  const job = {
    side: new ClusterClient(client, { requestMs: LEADER_REQUEST_MS }),
    store,
    pace: new Throttle(clock, line, given.throttle),
    options,
  };
  try {
    const checked = await untilStopped(checkAll(job), clock, options).catch((error: unknown) => {
      throw error instanceof Stopped ? new Stopped(`nothing was restored: ${error.message}`) : error;
    });
    const { plan, deleted } = checked;
    if (options.dryRun === true) return restoreResult(plan, null, { ...checked, options, spentMs: job.pace.spentMs });

    const progress = new RestoreProgress(plan, options);
    const done = await untilStopped(carryOut(job, checked, progress), clock, options).catch((error: unknown) => {
      line.warn(progress.leftBehind());
      throw error;
    });
    return restoreResult(plan, done, { notes: done.notes, deleted, options, spentMs: job.pace.spentMs });
  } finally {
    job.side.close();
  }
}

/** Runs all checks without changing the cluster. */
async function checkAll(job: Job) {
  const { side, store, pace, options } = job;
  await initCodecs();
  const chosen = await chooseFrom(store, options);
  for (const note of chosen.notes) pace.line.warn(note);
  const manifest = await readManifest(store, chosen.id);
  requireCluster(manifest.header, options);
  const rejections = await deniedPartNotes(store, manifest.header, options);
  for (const note of rejections) pace.line.warn(note);
  await checkTarget(side);
  const planning = planRestore(side, store, manifest, options, (text) => pace.line.warn(text));
  const planned = await pace.during(planning, "checking the cluster");
  const plan = { ...planned, notes: [...chosen.notes, ...rejections, ...planned.notes] };
  await pace.during(checkFiles(store, plan.topics), "checking the backup files");
  const { topics, notes } = await checkTopics(job, plan);
  await checkRights(side, replacedIn(topics));
  const isDeleting = replacedIn(topics).length > 0 && options.dryRun !== true;
  if (isDeleting) await verifyFiles(store, topics, pace);
  const deleted = await countReplaced(side, topics);
  if (isDeleting) {
    pace.line.warn(`--replace deletes ${deletedText(deleted)}`);
    if ((await options.ask?.(replaceQuestion(deleted, stateText(plan), notes))) === false)
      throw new UserError("nothing was restored, and nothing was deleted");
    await checkNotRecreated(side, topics);
  }
  throwIfStopped(options);
  return { plan, topics, notes, deleted };
}

async function checkTopics({ side, pace, options }: Job, plan: Plan) {
  const { topics, notes } = await pace.during(planTopicSpecs(side, plan, options), "checking topics");
  const diskSpaceNotes = await pace.during(requireDiskSpace(side, topics, options), "checking disk space");
  return { topics, notes: [...plan.notes, ...notes, ...diskSpaceNotes] };
}

async function carryOut(job: Job, checked: Awaited<ReturnType<typeof checkAll>>, progress: RestoreProgress) {
  const { side, pace, options } = job;
  const { plan } = checked;
  const parts = plan.cluster.length === 0 ? "" : ` --with ${plan.cluster.map(({ part }) => part).join(",")}`;
  const until = plan.untilMs === Infinity ? "" : ` --until ${timeText(plan.untilMs)}`;
  pace.line.warn(
    `restoring with --backup ${plan.manifest.header.id}${until}${parts}; use the same options to resume if the restore is interrupted`,
  );
  const settings = plan.cluster.find(
    ({ part, added, changed = [], removed = [] }) => part === "settings" && added + changed.length + removed.length > 0,
  );
  await settings?.carryOut(); // first, because topics inherit their defaults from the cluster settings
  const { topics, notes } = settings === undefined ? checked : await checkTopics(job, plan);

  await pace.during(prepareTopics(side, topics, progress), "creating topics");
  const aboutOffsets = await pace.during(skipLostOffsets(side, topics), "creating topics");
  const work = topics.flatMap((topic) => topic.cuts.map((cut) => ({ topic, cut, topicId: side.topicId(topic.name) })));
  const { records, ends } = await appendRecords(job, work);
  const pressed = await pressedTopics(side, topics);
  const isKept = (topic: TopicSpec) => pressed.includes(topic) && options.sameRetention !== true;
  // One topic keeps its marker until the groups, ACLs and users are restored too.
  const marked = topics.find(({ action }) => action !== "keep");
  await forEachConcurrently(topics, async (topic) => {
    if (topic.action === "keep") return progress.enter(topic.name, "complete");
    const kept = isKept(topic) ? [[UNDER_PRESSURE, "keep"] as const] : [];
    const after = new Map([...topic.settings.after, ...kept]);
    const temporary = new Map(
      [...topic.settings.during].filter(([name]) => after.has(name) && name !== RESTORE_MARKER.name),
    );
    for (const name of await settingsChangedByOthers(side, topic.name, temporary)) {
      pace.line.warn(`${name} of ${topic.name} was changed during the restore, and keeps that value`);
      after.delete(name);
    }
    if (topic === marked) after.delete(RESTORE_MARKER.name);
    await configure(side, topic.name, after);
    progress.enter(topic.name, "complete");
  });

  const resumed = topics.filter(({ action }) => action === "keep" || (action === "resume" && options.standby !== true));
  const rejections = await restoreGroupSettings(side, plan.groupSettings, options);
  const committing = restoreGroups(side, within(plan.groups, ends), new Set(resumed.map(({ name }) => name)));
  const groups = await pace.during(committing, "committing group offsets");
  // This precedes restoring the ACLs, which may revoke this user's permissions.
  const found = await pace.during(compare(job, work, { pressed, ends }), "comparing the cluster with the backup");
  for (const one of plan.cluster) if (one.part !== "settings") await one.carryOut();
  const aboutMarker = marked === undefined ? [] : await removeMarker(job, marked);
  return {
    records,
    ends,
    groups,
    problems: [...aboutOffsets, ...rejections, ...found.problems],
    notes: [
      ...notes,
      ...(pressed.length === 0 ? [] : [pressureNote(pressed, options)]),
      ...found.notes,
      ...aboutMarker,
    ],
  };
}

/** @returns a note if the restored ACLs have revoked this user's permission to remove the marker */
async function removeMarker({ side, options }: Job, topic: TopicSpec): Promise<readonly string[]> {
  const { name } = RESTORE_MARKER;
  const value = topic.settings.after.get(name) ?? null;
  try {
    await configure(side, topic.name, new Map([[name, value]]));
    return [];
  } catch (error) {
    if (!isDenied(error)) throw error;
    const change = value === null ? ["--remove-config", name] : ["--config", `${name}=${value}`];
    return [
      `the restored ACLs do not allow this user to reset ${name} of ${topic.name}, so the cluster still reports an unfinished restore: run ${alterTopic(options.locationArguments, topic.name, ...change)} as an administrator`,
    ];
  }
}

/** Replaced topics are deleted last, so that no records are lost if a request for another topic is rejected. */
async function prepareTopics(
  side: ClusterClient,
  topics: readonly TopicSpec[],
  progress: RestoreProgress,
): Promise<void> {
  const replaced = replacedIn(topics);
  const others = topics.filter(({ action }) => action !== "replace");
  await forEachConcurrently(others, async (topic) => {
    progress.enter(topic.name, "incomplete");
    if (topic.action === "create") await createSkippingTopic(side, topic);
    else if (topic.action !== "keep") await configure(side, topic.name, topic.settings.during);
    if (isGrowing(topic)) await addPartitions(side, newTopic(topic), { validateOnly: false });
  });
  if (replaced.length > 0) await checkRights(side, others); // brokers report permissions only for existing topics
  await forEachConcurrently(replaced, async (topic) => {
    progress.enter(topic.name, "deleting");
    if (topic.existing !== null) await deleteTopic(side, topic.name, topic.existing);
    await createSkippingTopic(side, topic);
    progress.enter(topic.name, "incomplete");
  });
  await side.anyBroker(async () => {
    await side.refresh(
      topics.map(({ name }) => name),
      0,
    );
    const old = replaced.find(({ name, existing }) => side.topicId(name) === existing);
    if (old !== undefined) throw new Retriable(`a broker still reports the old topic ${old.name}`);
    const small = topics.find((one) => isGrowing(one) && side.partitionCount(one.name) < one.stored.partitions);
    if (small !== undefined) throw new Retriable(`a broker lacks the new partitions of ${small.name}`);
  });
  const other = topics.find(
    ({ name, stored, action }) => action !== "keep" && side.partitionCount(name) !== stored.partitions,
  );
  if (other !== undefined)
    throw new UserError(`a client created ${other.name} during the restore: stop that client first`);
}

interface Work {
  readonly topic: TopicSpec;
  readonly cut: PlannedCut;
  readonly topicId: Uuid;
}

const targetOf = (side: ClusterClient, { topic, cut, topicId }: Work, workerIndex: number, gate?: DiskSpaceGate) =>
  new TargetLog(side, { topic: topic.name, partition: cut.log.partition, topicId }, topic.origin, workerIndex, gate);

/** End offsets by `partitionKey`. */
type Ends = ReadonlyMap<string, { readonly offset: number }>;

/** @returns the number of appended records by topic, and each partition's end offset */
async function appendRecords({ side, store, pace, options }: Job, work: readonly Work[]) {
  const gate = new DiskSpaceGate(
    side,
    { warn: pace.line.warn, isStopped: options.isStopped ?? (() => false) },
    aimAt(options.locationArguments),
  );
  const total = sum(work, ({ cut }) => sum(chunksToRead(cut), (one) => one.bytes));
  const records = new Map<string, number>();
  const ends = new Map<string, { readonly offset: number }>();
  const appending = forEachConcurrently(work, async (one, workerIndex) => {
    const target = targetOf(side, one, workerIndex, gate);
    const logJob = { store, pace, topicId: one.topic.stored.id, isStandby: options.standby === true };
    const { from, end } = one.cut;
    const isComplete = one.topic.action === "keep" && from >= end && (one.cut.tail?.end ?? 0) === from;
    const appended = isComplete ? { records: 0, end: from } : await restoreLog(logJob, target, one.cut);
    records.set(one.topic.name, (records.get(one.topic.name) ?? 0) + appended.records);
    ends.set(target.key, { offset: appended.end });
  });
  await pace.during(appending, "restoring", () => pace.bytes / total);
  return { records, ends };
}

async function compare(
  { side, options }: Job,
  work: readonly Work[],
  { pressed, ends }: { readonly pressed: readonly TopicSpec[]; readonly ends: Ends },
) {
  const compared: Compared[] = [];
  await forEachConcurrently([...work.entries()], async ([i, one], workerIndex) => {
    const { topic, cut } = one;
    const target = targetOf(side, one, workerIndex);
    const isOverLimit = topic.settings.tooShort.length > 0 || pressed.includes(topic);
    const isKept = topic.action === "keep";
    compared[i] = {
      key: target.key,
      wanted: {
        start: Math.max(cut.log.start, isKept ? (cut.tail?.start ?? 0) : 0),
        end: ends.get(target.key)?.offset ?? cut.end,
      },
      isTrimmed: options.standby === true && cut.hasExpired,
      found: await extentOf(target),
      mayBeShortened: isKept || (options.sameRetention === true && isOverLimit),
    };
  });
  return differences(compared);
}
