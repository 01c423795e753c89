/** The order of changes, and how many go into one request. */
import { groupBy } from "../../platform/base/group-by.js";
import { RETENTION } from "../cluster-file/data-loss.js";
import type { Change, Difference } from "../cluster-file/plan.js";

const CHANGES_MAX = 500;
/** Apache Kafka refuses a request that makes more than 10,000 records of metadata. */
const RECORDS_MAX = 5_000;
/** Taken for a topic that leaves the number to the cluster. */
const USUAL_PARTITIONS = 12;

/**
 * A topic gets its own retention before the default is lowered, and returns to the default after that is raised: in between none keeps less than the file or the cluster
 * said. ACLs that deny are there before those that allow and before their users, and topics are deleted only if all that came before is done.
 */
const ORDER = [
  ...[
    "configure-topic",
    "configure-cluster",
    "reset-topic",
    "create-topic",
    "add-partitions",
    "configure-group",
    "set-quota",
    "add-acl",
  ],
  ...["create-user", "set-password", "delete-topic", "add-replicas", "own-password"],
] as const;

/** @param ownUser of the command: its password changes last, since a move opens new connections */
export function batchesOf(changes: readonly Change[], ownUser: string | null): readonly (readonly Change[])[] {
  const denies = (change: Change) => Number(change.kind === "add-acl" && change.acl.permission === "deny");
  const steps = groupBy(
    [...changes].sort((a, b) => denies(b) - denies(a)),
    (change): string => {
      if (change.kind === "configure-topic" && change.config.some(leansOnDefault)) return "reset-topic";
      return change.kind === "set-password" && change.name === ownUser ? "own-password" : change.kind;
    },
  );
  return ORDER.flatMap((step) => split(steps.get(step) ?? []));
}

/** Whether a default of retention begins to count for the topic. It does not for one that is only compacted. */
export function leansOnDefault({ name, from, to }: Difference<string>): boolean {
  if (to === null) return RETENTION.some((one) => one === name);
  return name === "cleanup.policy" && from !== null && !from.includes("delete");
}

function split(changes: readonly Change[]): readonly (readonly Change[])[] {
  const batches: Change[][] = [];
  let records = 0;
  for (const change of changes) {
    const last = batches.at(-1);
    records += recordsOf(change);
    if (last !== undefined && last.length < CHANGES_MAX && records <= RECORDS_MAX) last.push(change);
    else {
      batches.push([change]);
      records = recordsOf(change);
    }
  }
  return batches;
}

function recordsOf(change: Change): number {
  if (change.kind === "create-topic") return 1 + (change.partitions ?? USUAL_PARTITIONS) + change.config.length;
  if (change.kind === "add-partitions") return change.to - change.from;
  return "config" in change ? change.config.length : 1;
}
