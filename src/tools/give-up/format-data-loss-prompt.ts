/** Formats the confirmation prompt and the result of `kontiki topics give-up`. */
import { counted } from "../../platform/base/plurals.js";
import { table } from "../../platform/base/terminal-table.js";
import { someNames } from "../../platform/format/lists.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import type { Plan } from "./compute-lost-records.js";

const STATES: { readonly [state: string]: string } = { gone: "unregistered", "failed disk": "disk failed" };

const OF_INTERNAL: { readonly [topic: string]: string } = {
  __consumer_offsets:
    "Groups that this partition coordinates lose the affected offset commits: they resume from an earlier commit, or according to auto.offset.reset.",
  __share_group_state:
    "Share groups lose the progress that this partition stored: acknowledged records may be redelivered, or a group restarts according to its share.auto.offset.reset.",
  __transaction_state:
    'Transactional ids that this partition coordinates lose their transaction state: restart their producers. Their open transactions may hang: see "kontiki transactions list".',
};

export function planText(plan: Plan): string {
  const rows = plan.replicas.map(({ broker, state, isComplete, start, end }) => [
    broker,
    STATES[state] ?? state,
    isComplete ? "yes" : "no",
    start ?? "-",
    end ?? "-",
  ]);
  const groups = (plan.groups ?? []).map(({ group, committed }) => [group, committed, effectOn(committed, plan)]);
  return [
    partitionKey(plan),
    table(["BROKER", "STATE", "HAD ALL", "START", "END"], rows),
    ...lossLines(plan),
    ...(groups.length === 0 ? [] : [table(["GROUP", "COMMITTED", "WHAT IT MEANS"], groups)]),
    ...(plan.isInternal ? [OF_INTERNAL[plan.topic] ?? ""] : clientLines(plan)),
  ].join("\n");
}

function lossLines(plan: Plan): readonly string[] {
  const { keep, lostFrom, damaged: corrupt, firstNewOffset, groups } = plan;
  if (lostFrom === null)
    return corrupt.map(({ base, next, isKept }) =>
      isKept
        ? `Restored: offsets ${base} to ${next - 1}, whose records are intact.`
        : `Lost: the corrupt records at offsets ${base} to ${next - 1}. Consumers skip them.`,
    );
  const reached = Math.max(0, ...(groups ?? []).map(({ committed }) => committed));
  const formerEndText =
    reached > lostFrom
      ? ` The log had reached at least offset ${reached - 1}.`
      : " The former log end offset is unknown.";
  return [
    plan.restartsFromBucket === true
      ? `Lost: all records from offset ${lostFrom} onward. The bucket has the earlier records.${formerEndText}`
      : keep === null
        ? `Lost: all records.${formerEndText}`
        : `Lost: all records from offset ${lostFrom} onward. Broker ${keep} has the earlier records, and will become the leader.${formerEndText}`,
    ...(firstNewOffset === null ? [] : [`New records begin at offset ${firstNewOffset}, where consumers resume.`]),
  ];
}

function effectOn(committed: number, { lostFrom, damaged: corrupt, firstNewOffset }: Plan): string {
  if (lostFrom === null) {
    const missed = corrupt.reduce(
      (sum, one) => sum + (one.isKept ? 0 : Math.max(0, one.next - Math.max(one.base, committed))),
      0,
    );
    return missed === 0 ? "misses nothing" : `misses up to ${counted(missed, "record")}`;
  }
  if (firstNewOffset !== null && committed > firstNewOffset) return "is beyond the new log end offset: reset the group";
  return committed > lostFrom ? "has read some of the lost records, and misses the rest" : "misses all lost records";
}

function clientLines({ groups, transactions, incomplete = [], firstNewOffset }: Plan): readonly string[] {
  return [
    ...(groups === null
      ? ["The groups could not be listed."]
      : groups.length === 0 && !incomplete.includes("groups")
        ? ["No group has a committed offset in this partition."]
        : []),
    ...incomplete.map((what) => `Some ${what} could not be listed, because their coordinator is unavailable.`),
    ...(incomplete.includes("groups") && firstNewOffset !== null
      ? [`If this partition's offsets may have reached ${firstNewOffset}, specify a higher --first-offset.`]
      : []),
    ...(transactions === null ? ["The open transactions could not be listed."] : []),
    ...(transactions === null || transactions.length === 0
      ? []
      : [
          `Open transactions that may commit although their records in this partition are lost: ${someNames(transactions, 20)}.`,
        ]),
  ];
}

/** Warns about transactions that may hang because their markers were lost. */
export function hangingLines({ topic, partition, openAt }: Plan): readonly string[] {
  return openAt.map(
    (at) =>
      `An open transaction starts at offset ${at}. If it stays open, its commit or abort marker was lost: run "kontiki transactions abort --topic ${topic} --partition ${partition} --start-offset ${at}"`,
  );
}

export function doneText(plan: Plan, after: { readonly leader: number; readonly replicas: readonly number[] }): string {
  const leads =
    after.leader < 0
      ? `broker ${after.replicas[0]} recreates the partition on another disk`
      : `broker ${after.leader} leads`;
  const fewer =
    after.replicas.length < plan.replicas.length ? `, fewer than before: "kontiki topics move" adds replicas` : "";
  return `${partitionKey(plan)}: given up; ${leads}, replicas ${after.replicas.join(",")}${fewer}`;
}
