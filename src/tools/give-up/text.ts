/** What `kontiki topics give-up` shows before it asks, and afterwards. */
import { counted } from "../../platform/base/counted.js";
import { table } from "../../platform/base/table.js";
import { someNames } from "../../platform/format/lists.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import type { Plan } from "./plan.js";

const STATES: { readonly [state: string]: string } = { gone: "unregistered", "failed disk": "disk failed" };

const OF_INTERNAL: { readonly [topic: string]: string } = {
  __consumer_offsets:
    "Groups that this partition coordinates lose those commits: they go back to an earlier one, or to their auto.offset.reset.",
  __share_group_state:
    "Share groups lose the progress that this partition stored: acknowledged records may come again, or a group begins anew at its share.auto.offset.reset.",
  __transaction_state:
    'Transactional ids that this partition coordinates lose that state: restart their producers. Their open transactions may hang: "kontiki transactions list".',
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

function lossLines({ keep, lostFrom, damaged, firstNewOffset, groups }: Plan): readonly string[] {
  if (lostFrom === null)
    return damaged.map(({ base, next, isKept }) =>
      isKept
        ? `Restored: offsets ${base} to ${next - 1}, whose records are intact.`
        : `Lost: the damaged records at offsets ${base} to ${next - 1}. Consumers pass over them.`,
    );
  const reached = Math.max(0, ...(groups ?? []).map(({ committed }) => committed));
  const least =
    reached > lostFrom ? ` The log went at least to offset ${reached - 1}.` : " Nobody knows where the log ended.";
  return [
    keep === null
      ? `Lost: all records.${least}`
      : `Lost: all records from offset ${lostFrom} on. Broker ${keep} has those before, and will lead.${least}`,
    ...(firstNewOffset === null ? [] : [`New records begin at offset ${firstNewOffset}, where consumers go on.`]),
  ];
}

function effectOn(committed: number, { lostFrom, damaged, firstNewOffset }: Plan): string {
  if (lostFrom === null) {
    const missed = damaged.reduce(
      (sum, one) => sum + (one.isKept ? 0 : Math.max(0, one.next - Math.max(one.base, committed))),
      0,
    );
    return missed === 0 ? "misses nothing" : `misses up to ${counted(missed, "record")}`;
  }
  if (firstNewOffset !== null && committed > firstNewOffset) return "is beyond the new offsets: reset it";
  return committed > lostFrom ? "has read records that are lost, and misses any after them" : "misses all that is lost";
}

function clientLines({ groups, transactions }: Plan): readonly string[] {
  return [
    ...(groups === null
      ? ["The groups could not be listed."]
      : groups.length === 0
        ? ["No group has an offset here."]
        : []),
    ...(transactions === null ? ["The open transactions could not be listed."] : []),
    ...(transactions === null || transactions.length === 0
      ? []
      : [`Open transactions that may commit without their records here: ${someNames(transactions, 20)}.`]),
  ];
}

/** For transactions whose markers may be among the lost records. */
export function hangingLines({ topic, partition, openAt }: Plan): readonly string[] {
  return openAt.map(
    (at) =>
      `A transaction is open from offset ${at} on. If it stays open, its end is lost: "kontiki transactions abort --topic ${topic} --partition ${partition} --start-offset ${at}"`,
  );
}

export function doneText(plan: Plan, after: { readonly leader: number; readonly replicas: readonly number[] }): string {
  const leads =
    after.leader < 0 ? `broker ${after.replicas[0]} begins it on another disk` : `broker ${after.leader} leads`;
  const fewer =
    after.replicas.length < plan.replicas.length ? `, fewer than before: "kontiki topics move" adds others` : "";
  return `${partitionKey(plan)}: given up; ${leads}, replicas ${after.replicas.join(",")}${fewer}`;
}
