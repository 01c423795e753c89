/** Orders the planned changes and splits them into requests. */
import { groupBy } from "../../platform/base/group-by.js";
import { RETENTION } from "../cluster-file/topics-risking-data-loss.js";
import type { Change, Difference } from "../cluster-file/plan-cluster-changes.js";

const CHANGES_MAX = 500;
/** Apache Kafka rejects a request that generates more than 10,000 metadata records. */
const RECORDS_MAX = 5_000;
/** The partition count assumed for a topic that uses the cluster's default. */
const USUAL_PARTITIONS = 12;

/**
 * The execution order:
 * - A topic's retention override is set before the cluster default is lowered, and removed after the default is raised.
 *   No topic temporarily retains less than under both the old and the new configuration.
 * - DENY ACLs are added before ALLOW ACLs, and before their users are created.
 * - DENY ACLs are removed after ALLOW ACLs, and after their users. Removals follow the steps that may need the ACL.
 * - Topics are deleted only after all preceding steps have succeeded.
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
  ...["create-user", "set-password", "delete-topic", "delete-user", "remove-quota", "remove-acl"],
  ...["add-replicas", "own-password"],
] as const;

/**
 * @param ownUser the user running the command, whose password changes last because reassignments open new connections
 */
export function batchesOf(changes: readonly Change[], ownUser: string | null): readonly (readonly Change[])[] {
  const restricts = (change: Change) =>
    Number("acl" in change && change.acl.permission === (change.kind === "add-acl" ? "deny" : "allow"));
  const steps = groupBy(
    [...changes].sort((a, b) => restricts(b) - restricts(a)),
    (change): string => {
      if (change.kind === "configure-topic" && change.config.some(leansOnDefault)) return "reset-topic";
      return change.kind === "set-password" && change.name === ownUser ? "own-password" : change.kind;
    },
  );
  return ORDER.flatMap((step) => split(steps.get(step) ?? []));
}

/**
 * Whether this change makes the topic subject to a cluster-wide retention default. These defaults do not affect
 * compact-only topics.
 */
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
