/**
 * `kontiki groups reset`: changes a group's committed offsets, or a share group's start offsets. The group must be
 * empty, because members would overwrite the new offsets.
 */
import { counted } from "../../platform/base/plurals.js";
import { groupBy } from "../../platform/base/group-by.js";
import { table } from "../../platform/base/terminal-table.js";
import { timeOf, timeText } from "../../platform/format/times.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import { commitOffsets, deleteOffsets } from "../../client/admin/committed-offsets.js";
import { type GroupDescription, isAbsent } from "../../client/admin/groups.js";
import { alterShareGroupOffsets, deleteShareGroupOffsets, memberHasJoined } from "../../client/admin/share-groups.js";
import { withCoordinator } from "../../client/cluster/cluster-client.js";
import { nullOnError, isRejectedWith, UnknownTopic, UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { partitionKey, partitionOf } from "../../client/cluster/topic-partition.js";
import { commandOn } from "../common/suggested-commands.js";
import type { StartAt } from "../common/parse-option-values.js";
import type { Ask } from "../common/prompts-and-progress.js";
import type { CommandResult } from "../common/command-result.js";
import { lookUpGroup } from "./read-group-state.js";
import { type Bounds, boundsOf } from "./lag.js";
import { lagWithoutMarkers } from "./lag-without-transaction-markers.js";
import { askedOffset, type Change, type Goal, resetOffset, type TopicChoice, type Wanted } from "./reset-plan.js";
import { similarGroup, unknownGroup } from "./list-and-describe.js";

export interface ResetOptions {
  readonly goal: { readonly to: StartAt } | { readonly shift: number } | { readonly wanted: Wanted };
  /** If empty, all partitions in which the group has committed offsets. */
  readonly topics: readonly TopicChoice[];
  /** Requires the group to be a share group, or creates it as one. */
  readonly share?: boolean;
  readonly dryRun: boolean;
  /** The confirmation prompt, which shows all changes before any is made. */
  readonly ask: Ask;
  readonly note: (text: string) => void;
}

export async function resetGroup(client: KafkaClient, group: string, options: ResetOptions): Promise<CommandResult> {
  const { membership, committed } = await lookUpGroup(client, group);
  requireEmptyGroup(group, membership, options.dryRun ? "" : "; nothing was changed");
  const isNew = isAbsent(membership) && committed.size === 0;
  const isShare = isNew ? options.share === true : membership.type === "share";
  if (options.share === true && !isShare)
    throw new UserError(`group ${group} is not a share group; nothing was changed`);
  if (isNew && options.topics.length === 0 && !("wanted" in options.goal)) throw await unknownGroup(client, group);
  const measured = await planned(client, committed, options);
  const lagOf = await lagWithoutMarkers(client, measured);
  const changes = measured.map((one) => ({ ...one, lag: lagOf(one) }));
  if (changes.length === 0)
    throw new UserError(`group ${group} has no committed offsets; specify --topic to set its initial offsets`);
  const rows = changes.map((one) => [one.topic, one.partition, one.before ?? "-", one.after ?? "-", one.lag ?? "-"]);
  const shown = table(["TOPIC", "PARTITION", "BEFORE", "AFTER", "LAG AFTER"], rows);
  const data = {
    group,
    changed: !options.dryRun,
    partitions: changes.map(({ topic, partition, before, after }) => ({ topic, partition, before, after })),
  };
  // For a share group, even an unchanged start offset is a change: acknowledged records after it are redelivered.
  const moved = changes.filter((one) => one.before !== one.after || (isShare && one.after !== null));
  const forgotten = isShare ? forgottenTopics(changes, committed) : [];
  const many = counted(moved.length, "partition");
  const cut = changes.filter((one) => one.cutFrom !== null);
  if (isNew && moved.length > 0) {
    const similar = (await nullOnError(similarGroup(client, group))) ?? "";
    options.note(`group ${group} does not exist, so this reset creates it${similar}`);
  }
  if (cut.length > 0) options.note(cutText(cut));
  if (options.dryRun) return { text: `${shown}\n${many} of ${group} would change; nothing was changed`, data };
  if (moved.length === 0) {
    const text = `${shown}\ngroup ${group} already has these offsets; nothing was changed`;
    return { text, data: { ...data, changed: false } };
  }
  const creates = isNew ? `Group ${group} does not exist: this creates it${isShare ? " as a share group" : ""}.\n` : "";
  const again =
    isShare && !isNew
      ? " Every record from the new offsets onward is delivered again, even if it was acknowledged."
      : "";
  if (!(await options.ask(`${shown}\n\n${creates}${effectText(group, moved)}${again}`)))
    throw new UserError("nothing was changed");
  await checkUnchanged(client, group, changes);
  await (isShare ? restart(client, group, changes, forgotten) : commit(client, group, changes));
  const undo = `to ${isShare ? "restore the start offsets" : "undo the reset"}, save the table above or the output of --json as FILE and run "${commandOn("groups reset", group, "--undo FILE")}"`;
  return { text: `reset ${many} of ${group}; ${undo}`, data };
}

/** A consumer may have run during the confirmation. The reset would overwrite offsets that --undo cannot restore. */
async function checkUnchanged(client: KafkaClient, group: string, changes: readonly Change[]): Promise<void> {
  const { committed } = await lookUpGroup(client, group);
  const stale = changes.find((change) => (committed.get(partitionKey(change)) ?? null) !== change.before);
  if (stale !== undefined)
    throw new UserError(
      `the offset of group ${group} in ${partitionKey(stale)} has changed since it was shown: stop its consumers, and run this again; nothing was changed`,
    );
}

function effectText(group: string, moved: readonly Change[]): string {
  const steps = moved.map(({ before, after }) => (before === null || after === null ? 0 : after - before));
  const sum = (sign: number) => steps.reduce((total, step) => total + Math.max(0, sign * step), 0);
  const effects = [
    ...(sum(-1) === 0 ? [] : [`read up to ${counted(sum(-1), "record")} again`]),
    ...(sum(1) === 0 ? [] : [`skip up to ${counted(sum(1), "record")}`]),
  ];
  const effect = effects.length === 0 ? "" : `: it will ${effects.join(" and ")}`;
  return `This changes the offsets of group ${group} in ${counted(moved.length, "partition")}${effect}.`;
}

/** @throws UserError */
export function requireEmptyGroup(group: string, { members }: GroupDescription, after: string): void {
  if (members.length === 0) return;
  const named = [...new Set(members.map(({ name }) => name))].slice(0, 5).join(", ");
  throw new UserError(
    `group ${group} has ${counted(members.length, "member")} (${named}): stop its consumers first; if they were killed, wait for their sessions to expire${after}`,
  );
}

interface PlannedChange extends Change {
  readonly end: number;
  readonly lag: number | null;
  /** The requested offset, if it was out of range and has been clamped. */
  readonly cutFrom: number | null;
}

const NAMED = 3;

function cutText(cut: readonly PlannedChange[]): string {
  const named = cut
    .slice(0, NAMED)
    .map((one) => `${partitionKey(one)} has no offset ${one.cutFrom}, and is reset to ${one.after}`);
  const more = cut.length > NAMED ? `; ${counted(cut.length - NAMED, "other partition")} likewise` : "";
  return `${named.join("; ")}${more} (the nearest valid offset)`;
}

async function planned(
  client: KafkaClient,
  committed: ReadonlyMap<string, number>,
  { goal, topics, note }: ResetOptions,
): Promise<readonly PlannedChange[]> {
  const known = [...("wanted" in goal ? goal.wanted : committed).keys()].map(partitionOf);
  const own = [...groupBy(known, (one) => one.topic)].map(([topic, ones]) => {
    return { topic, partitions: ones.map((one) => one.partition) };
  });
  const choices = topics.length > 0 && !("wanted" in goal) ? topics : own;
  const { clock } = client.connectOptions;
  const found = new Map<TopicChoice, ReadonlyMap<number, Bounds>>();
  const findBounds = async (sinceMs: number | null) => {
    for (const choice of choices) {
      try {
        found.set(choice, await boundsOf(client, choice.topic, choice.partitions, sinceMs));
      } catch (error) {
        if (!(error instanceof UnknownTopic) || topics.length > 0) throw error;
        note(`topic ${choice.topic} no longer exists: its offsets are unchanged`);
      }
    }
  };
  const to = "to" in goal ? goal.to : null;
  const sinceMs = typeof to !== "object" || to === null ? null : "agoMs" in to ? clock.wallMs() - to.agoMs : to.sinceMs;
  await findBounds(sinceMs);
  let since = sinceMs;
  if (typeof to === "number" && timeOf(to) !== null && ![...found.values()].some((ones) => hasOffset(ones, to)))
    await findBounds((since = timeOf(to))); // treat the number as a timestamp, as `consume --from` does
  if (since !== null) note(`the first records since ${timeText(since)}`);
  return choices.flatMap((choice) => {
    const bounds = found.get(choice);
    if (bounds === undefined) return [];
    const missing = (choice.partitions ?? []).filter((one) => !bounds.has(one));
    if (missing.length > 0)
      throw new UserError(
        `partition ${missing.join(", ")} of ${choice.topic} does not exist or has no leader: "kontiki topics describe ${choice.topic}" shows which; nothing was changed`,
      );
    return [...bounds]
      .sort(([a], [b]) => a - b)
      .map(([partition, one]): PlannedChange => {
        const topicPartition = { topic: choice.topic, partition, end: one.end };
        const before = committed.get(partitionKey(topicPartition)) ?? null;
        const plain = goalOf(goal, since, partitionKey(topicPartition));
        if (plain === null) return { ...topicPartition, before, after: null, lag: null, cutFrom: null };
        const after = resetOffset(plain, one, before);
        const asked = askedOffset(plain, before);
        return { ...topicPartition, before, after, lag: one.end - after, cutFrom: asked === after ? null : asked };
      });
  });
}

const hasOffset = (ones: ReadonlyMap<number, Bounds>, offset: number) =>
  [...ones.values()].some(({ end }) => end >= offset);

/** Returns null if the committed offset should be deleted. */
function goalOf(goal: ResetOptions["goal"], sinceMs: number | null, key: string): Goal | null {
  if ("shift" in goal) return goal;
  if ("wanted" in goal) {
    const offset = goal.wanted.get(key) ?? null;
    return offset === null ? null : { offset };
  }
  if (goal.to === "beginning") return "earliest";
  if (goal.to === "latest") return "latest";
  return sinceMs !== null || typeof goal.to !== "number" ? "since" : { offset: goal.to };
}

/**
 * Returns the topics whose share group offsets must be deleted, which is only possible for whole topics.
 * @throws UserError if that would affect partitions outside the reset
 */
function forgottenTopics(changes: readonly Change[], committed: ReadonlyMap<string, number>): readonly string[] {
  const topics = new Set(changes.filter((one) => one.after === null && one.before !== null).map((one) => one.topic));
  const named = new Set(changes.map(partitionKey));
  const other = [...committed.keys()].find((key) => topics.has(partitionOf(key).topic) && !named.has(key));
  if (other === undefined) return [...topics];
  throw new UserError(
    `a share group's offsets can only be deleted for a whole topic, and the file omits ${other}: use --to; nothing was changed`,
  );
}

const offsetsAfter = (changes: readonly Change[]) =>
  changes.flatMap(({ topic, partition, after }) => (after === null ? [] : { topic, partition, offset: after }));

function restart(client: KafkaClient, group: string, changes: readonly Change[], forgotten: readonly string[]) {
  const offsets = offsetsAfter(changes);
  return withCoordinator(client, group, async (coordinator) => {
    if (forgotten.length > 0) await deleteShareGroupOffsets(coordinator, group, forgotten);
    if (offsets.length > 0) await alterShareGroupOffsets(coordinator, group, offsets);
  });
}

/** The errors that a coordinator returns if the group has members. */
const JOINED: readonly ErrorName[] = [
  "UNKNOWN_MEMBER_ID",
  "ILLEGAL_GENERATION",
  "STALE_MEMBER_EPOCH",
  "REBALANCE_IN_PROGRESS",
  "NON_EMPTY_GROUP",
  "GROUP_SUBSCRIBED_TO_TOPIC",
];

async function commit(client: KafkaClient, group: string, changes: readonly Change[]): Promise<void> {
  const offsets = offsetsAfter(changes);
  const deleted = changes.filter(({ before, after }) => after === null && before !== null);
  const what = (name: string) => `cannot reset ${name}`;
  try {
    await withCoordinator(client, group, async (coordinator) => {
      if (offsets.length > 0) await commitOffsets(coordinator, group, offsets, what);
      if (deleted.length > 0) await deleteOffsets(coordinator, group, deleted, what);
    });
  } catch (error) {
    throw isRejectedWith(error, ...JOINED) ? memberHasJoined(group, error) : error;
  }
}
