/**
 * `kontiki restore`: brings a backup into a running cluster, with the same offsets. Nothing is stored but the target's logs, so the same command goes on after an interruption.
 *
 *   choose.ts ──▶ plan.ts ──▶ topics without retention ──▶ log-restore.ts ──▶ their retention ──▶ groups.ts ──▶ cluster.ts
 */
import { counted } from "../../../base/counted.js";
import { initCodecs } from "../../../records/codecs.js";
import { type KafkaClient, Retriable } from "../../client/kafka-client.js";
import { Side } from "../../copy/side.js";
import { TargetLog } from "../../copy/target-log.js";
import { checkTarget } from "../../copy/topics.js";
import { CliError } from "../../errors.js";
import { timeText } from "../../options.js";
import { someNames } from "../../output/sizes.js";
import { eachAtOnce, type Line, Pace } from "../at-once.js";
import { readManifest, requireCatalog, storedFiles } from "../catalog.js";
import { topicSettings } from "../cluster-state.js";
import { chunkKey, sum } from "../manifest.js";
import type { Store } from "../store/store.js";
import { damageIn } from "../verify.js";
import { chooseBackup } from "./choose.js";
import { chunksOf } from "./committed.js";
import { restoreGroups, restoreGroupSettings } from "./groups.js";
import { restoreLog } from "./log-restore.js";
import { type Plan, planRestore, type RestoreOptions, type TopicPlan } from "./plan.js";
import { type Restored, restoreResult } from "./report.js";
import { settingsOf, type TopicSettings } from "./settings.js";
import { checkTopic, configure, createTopic, defaultsOf, deleteTopic } from "./topics.js";

export async function restore(client: KafkaClient, store: Store, options: RestoreOptions, line: Line) {
  const side = new Side("cluster", client);
  const pace = new Pace(client.reach.clock, line, options.throttle);
  try {
    await initCodecs();
    const chosen = await choose(store, options);
    for (const note of chosen.notes) line.warn(note);
    const manifest = await readManifest(store, chosen.id);
    await checkTarget(side);
    const plan = await pace.during(planRestore(side, store, manifest, options), "looking at the cluster");
    await checkFiles(store, plan, options.dryRun === true ? null : pace);
    const check = () => pace.during(shape(side, plan, options, [...chosen.notes, ...plan.notes]), "checking topics");
    const checked = await check();
    if (options.dryRun === true) return restoreResult(plan, null, checked.notes, pace.spentMs);

    const settings = plan.cluster.find(({ part, added }) => part === "settings" && added > 0);
    await settings?.carryOut(); // first: topics have their defaults from them
    const { topics, notes } = settings === undefined ? checked : await check();
    const parts = plan.cluster.length === 0 ? "" : ` --with ${plan.cluster.map(({ part }) => part).join(",")}`;
    const until = plan.untilMs === Infinity ? "" : ` --until ${timeText(plan.untilMs)}`;
    line.warn(
      `restoring with --backup ${manifest.header.id}${until}${parts}; with that, an interrupted restore goes on`,
    );
    const records = await restoreTopics(side, store, topics, pace);
    const resumed = new Set(plan.topics.filter(({ action }) => action === "resume").map(({ name }) => name));
    const refusals = await restoreGroupSettings(side, plan.groupSettings);
    const groups = await pace.during(restoreGroups(side, plan.groups, resumed), "committing the offsets of groups");
    for (const one of plan.cluster) if (one.part !== "settings") await one.carryOut();
    return restoreResult(plan, { ...records, groups, refusals }, notes, pace.spentMs);
  } finally {
    side.close();
  }
}

async function choose(store: Store, options: RestoreOptions) {
  if (options.backup !== undefined) return { id: options.backup, notes: [] };
  const { headers, damaged } = await requireCatalog(store);
  if (damaged.length > 0)
    throw new CliError(
      `the manifest of ${someNames(damaged)} is damaged: choose one of "kontiki backup list" with --backup`,
    );
  const { chosen, notes } = chooseBackup(headers, options);
  return { id: chosen.id, notes };
}

/** All have to be there, and those that replace a living topic are read first. */
async function checkFiles(store: Store, { topics }: Plan, pace: Pace | null): Promise<void> {
  const files = await storedFiles(store);
  const logsOf = (some: readonly TopicPlan[]) =>
    some.flatMap(({ cuts }) => cuts.map((cut) => ({ ...cut.log, chunks: chunksOf(cut) })));
  const faults = logsOf(topics).flatMap((log) =>
    log.chunks
      .filter((one) => files.get(chunkKey(log, one)) !== one.bytes)
      .map((one) => `${chunkKey(log, one)} is missing or cut`),
  );
  const replacing = logsOf(topics.filter(({ action }) => action === "replace"));
  if (faults.length === 0 && pace !== null)
    faults.push(...(await damageIn(store, replacing, new Pace(pace.clock, pace.line))).faults.values());
  if (faults.length > 0) throw new CliError(`nothing was restored: ${someNames(faults, 3)}`);
}

type Shaped = TopicPlan & { readonly replicas: number; readonly settings: TopicSettings };

/** Decides replicas and settings, and has the cluster check them. */
async function shape(side: Side, plan: Plan, options: RestoreOptions, known: readonly string[]) {
  const notes = [...known];
  const [first] = plan.topics;
  if (first === undefined) return { topics: [], notes };
  const filled = plan.topics.filter(({ action }) => action === "fill");
  const existing = filled.length === 0 ? null : await topicSettings(side, filled);
  const ownOf = (topic: string) => existing?.get(topic)?.flatMap(({ name, isOwn }) => (isOwn ? name : [])) ?? [];
  const defaults = await defaultsOf(side, first.name);
  const target = { defaults, nowMs: side.first.reach.clock.wallMs(), sameRetention: options.sameRetention === true };
  const shaped: readonly Shaped[] = plan.topics.map((topic) => ({
    ...topic,
    replicas: options.replicas ?? Math.min(topic.stored.replicas, side.brokers.length),
    settings: settingsOf(topic.stored, topic.cuts, target, ownOf(topic.name)),
  }));
  const isNew = ({ action }: TopicPlan) => action === "create" || action === "replace";
  for (const one of shaped.filter(isNew)) await checkTopic(side, newTopic(one));
  const fewer = shaped.filter((one) => isNew(one) && one.replicas < one.stored.replicas).map(({ name }) => name);
  if (fewer.length > 0 && options.replicas === undefined)
    notes.push(`${someNames(fewer)}: ${counted(side.brokers.length, "replica")} only, since no more brokers are up`);
  for (const { name, settings } of shaped) {
    if (settings.leftOut.length > 0) notes.push(`${name} is restored without ${settings.leftOut.join(", ")}`);
    if (settings.removed.length > 0)
      notes.push(`${name} loses its own ${settings.removed.join(", ")}, which it does not have in the backup`);
    for (const { name: key, was, why } of settings.tooShort)
      notes.push(
        target.sameRetention
          ? `${name} has ${why}, and its ${key}=${was} is going to delete some`
          : `${name} has ${why}, so its ${key} is raised to ${settings.after.get(key)}; "kontiki topics alter ${name} --config ${key}=${was}" sets it back`,
      );
  }
  return { topics: shaped, notes };
}

const newTopic = ({ name, stored, replicas, settings }: Shaped) => ({
  name,
  partitions: stored.partitions,
  replicas,
  settings: settings.during,
});

async function restoreTopics(
  side: Side,
  store: Store,
  topics: readonly Shaped[],
  pace: Pace,
): Promise<Omit<Restored, "groups" | "refusals">> {
  const create = async (topic: Shaped) => {
    const { name, action, existing } = topic;
    if (action === "fill" || action === "resume") return configure(side, name, topic.settings.during);
    if (existing !== null) await deleteTopic(side, name, existing);
    await createTopic(side, newTopic(topic));
  };
  await pace.during(eachAtOnce(topics, create), "creating topics");
  await side.run(async () => {
    await side.refresh(
      topics.map(({ name }) => name),
      0,
    );
    const old = topics.find(({ name, action, existing }) => action === "replace" && side.topicId(name) === existing);
    if (old !== undefined) throw new Retriable(`a broker still has the old ${old.name}`);
  });
  const other = topics.find(({ name, stored }) => side.partitionCount(name) !== stored.partitions);
  if (other !== undefined)
    throw new CliError(`a client has created ${other.name} meanwhile: stop it, and use --replace`);
  const work = topics.flatMap((topic) => topic.cuts.map((cut) => ({ topic, cut, topicId: side.topicId(topic.name) })));
  const total = sum(work, ({ cut }) => sum(chunksOf(cut), (one) => one.bytes));
  const records = new Map<string, number>();
  const shortened: string[] = [];
  const appending = eachAtOnce(work, async ({ topic: { name, origin }, cut, topicId }, lane) => {
    const target = new TargetLog(side, { topic: name, partition: cut.log.partition, topicId }, origin, lane);
    const done = await restoreLog(store, target, cut, pace);
    records.set(name, (records.get(name) ?? 0) + done.records);
    if (done.start > cut.log.start) shortened.push(target.key);
  });
  await pace
    .during(appending, "restoring", () => pace.bytes / total)
    .catch((error: unknown) => {
      pace.line.warn(
        `${someNames(topics.map(({ name }) => name))}: incomplete, and without retention until a restore ends. Repeat it, or use --replace with another --backup`,
      );
      throw error;
    });
  await eachAtOnce(topics, ({ name, settings }) => configure(side, name, settings.after));
  return { records, shortened };
}
