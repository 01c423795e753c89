/**
 * Diagnoses a group from its collected facts. The checks cover, in order: blocked partitions, membership problems, and
 * consumption rate.
 */
import { counted, thousands } from "../../platform/base/plurals.js";
import { groupBy } from "../../platform/base/group-by.js";
import { someNames } from "../../platform/format/lists.js";
import type { Finding } from "../../protocol/reports/diagnosis-types.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import { commandOn } from "../common/suggested-commands.js";
import { diagnoseMembers, lagLines, lagOf, maybeSkippedIn, totalLag } from "./diagnose-consumer-lag.js";
import { corruption, diagnosePartition, noQuorum, openTransaction, stalled, unreadable } from "./diagnose-partition.js";
import { diagnoseShareGroup, givenUp } from "./diagnose-share-group.js";
import { frequentRebalances, lastRebalance, rebalanceNow, stopsAll } from "./diagnose-rebalances.js";
import { concerns } from "./diagnose-replica.js";
import { type GroupFacts, GRACE_PERIOD_MS, type Reading } from "./diagnosis-input-types.js";
import { memoryFull } from "./diagnose-memory.js";
import { ago, gravestFirst, pastEvent, records, remedy, someLines, sumOf } from "./finding-helpers.js";
import { tierObstacle } from "./diagnose-tier.js";

/** The maximum number of unavailable partitions to diagnose. A few broker failures explain all of them. */
const UNSERVED_MAX = 100;
/** A group that committed offsets within this time counts as in use. */
const IN_USE_MS = 900_000;

/** Returns at least one finding, the most important first. */
export function diagnoseGroup(facts: GroupFacts): readonly [Finding, ...Finding[]] {
  const { group, cluster, membership, readings } = facts;
  if (membership === null) return withoutCoordinator(facts);
  const unserved = readings.filter(({ offsets }) => offsets === null);
  const examined = [...unserved.slice(0, UNSERVED_MAX), ...readings.filter(({ offsets }) => offsets !== null)];
  const obstacles = new Map(examined.map((one) => [one, obstacleOf(facts, one)]));
  const free = readings.filter((one) => obstacles.get(one) === null);
  const isIdle = membership.members.length === 0 || stopsAll(membership);
  const isShared = membership.type === "share";
  const findings = gravestFirst([
    ...heldUp(
      group,
      [...obstacles.values()].filter((one) => one !== null),
    ),
    overtaken(facts),
    beyondEnd(facts),
    noMembers(facts),
    rebalanceNow(facts),
    frequentRebalances(facts),
    ...(isShared
      ? diagnoseShareGroup(facts, free)
      : isIdle
        ? []
        : [...diagnoseMembers(facts, free), unassigned(facts, free)]),
    givenUp(facts),
    memoryFull("group", group, cluster.brokers.values()),
  ]);
  const isStuck = unserved.length > 0;
  const effect = `${group} ${isStuck ? "cannot read all its partitions" : "would stop if a broker failed"}`;
  const quorum = cluster.noQuorum === null ? [] : [noQuorum(cluster, effect, isStuck ? "error" : "warning")];
  const [first = healthy(facts), ...rest] = [...quorum, ...findings];
  return [first, ...rest];
}

function withoutCoordinator({ group, cluster, noCoordinator }: GroupFacts): readonly [Finding, ...Finding[]] {
  const effect = `${group} has no reachable coordinator`;
  if (cluster.noQuorum !== null) return [noQuorum(cluster, effect, "error")];
  const [found] = noCoordinator?.partition == null ? [] : diagnosePartition(cluster, noCoordinator.partition);
  if (found !== undefined && found.cause !== "healthy")
    return [{ ...found, severity: "error", summary: `${effect}: ${found.summary}` }];
  const evidence = noCoordinator === null ? [] : [noCoordinator.why];
  const remedies = [
    remedy(
      "coordinator failover takes a few seconds; if the problem persists, check the cluster's health",
      "kontiki status",
    ),
  ];
  return [{ cause: "no-coordinator", severity: "error", summary: effect, brief: "no coordinator", evidence, remedies }];
}

/** Returns the problem that blocks the group in this partition even if its members are healthy. */
function obstacleOf({ cluster }: GroupFacts, reading: Reading): Finding | null {
  const { offsets, committed, damagedFrom: corruptFrom } = reading;
  if (offsets === null) return unreadable(cluster, reading);
  const position = Math.max(committed ?? 0, offsets.start);
  const where =
    committed === null
      ? "the group has no committed offset in this partition"
      : `the group has committed offset ${thousands(committed)}`;
  // Some clients do not commit past the previous transaction's marker.
  const isAtStable = position === offsets.stable || (position === offsets.stable - 1 && committed !== null);
  const found =
    (corruptFrom !== null && position <= corruptFrom ? corruption(cluster, reading) : null) ??
    tierObstacle(cluster, reading, position) ??
    (isAtStable ? openTransaction(cluster, reading) : null) ??
    (position >= offsets.end - 1 ? stalled(cluster, reading) : null);
  return found && { ...found, evidence: [where, ...found.evidence] };
}

/** Merges the findings of partitions that have the same cause. */
function heldUp(group: string, obstacles: readonly Finding[]): readonly Finding[] {
  return [...groupBy(obstacles, ({ cause }) => cause).values()].flatMap(([first, ...others]) => {
    if (first === undefined) return [];
    const evidence = [...first.evidence, ...someLines(others.map(({ summary }) => summary))];
    return { ...first, summary: `${group} is blocked: ${first.summary}`, evidence };
  });
}

function overtaken({ group, cluster, readings }: GroupFacts): Finding | null {
  const lostIn = ({ committed, offsets }: Reading) =>
    committed === null || offsets === null ? 0 : Math.max(0, offsets.start - committed);
  const passed = readings.filter((one) => lostIn(one) > 0).sort((a, b) => lostIn(b) - lostIn(a));
  const [worst] = passed;
  if (worst === undefined) return null;
  const lost = sumOf(passed, lostIn);
  const deletion = cluster.events
    .filter((one) => concerns(one, worst))
    .findLast((one) => one.kind === "log-start-moved");
  const cause = deletion?.cause ?? "retention.ms";
  const by = {
    "retention.ms": "by retention",
    "retention.bytes": "by retention",
    "disk-pressure": "early, to free space on a nearly full disk",
    "delete-records": "on request",
    "missing-files": "when every replica lost their segment files",
  }[cause];
  const setting = deletion?.cause === "retention.bytes" ? "retention.bytes=BYTES" : "retention.ms=MILLISECONDS";
  return {
    cause: "retention-overtook",
    severity: "error",
    summary: `${group} has lost ${records(lost)} that it had not committed: ${lost === 1 ? "it was" : "they were"} deleted${deletion === undefined ? "" : ` ${by}`}`,
    brief: `${records(lost)} deleted before the group read them`,
    evidence: [
      ...someLines(
        passed.map(
          (one) =>
            `${partitionKey(one)} begins at offset ${thousands(one.offsets?.start ?? 0)}, and the group is at ${thousands(one.committed ?? 0)}`,
        ),
      ),
      ...(deletion === undefined ? [] : [pastEvent(deletion, cluster.nowMs)]),
    ],
    remedies: [
      remedy(
        "with auto.offset.reset=latest, the consumers also skip the remaining records: stop the consumers, and reset the group to the earliest offset",
        commandOn(
          "groups reset",
          group,
          `--topic ${worst.topic}:${passed
            .filter(({ topic }) => topic === worst.topic)
            .map((one) => one.partition)
            .join(",")} --to earliest`,
        ),
      ),
      ...(cause === "retention.ms" || cause === "retention.bytes"
        ? [remedy("increase the topic's retention", commandOn("topics alter", worst.topic, `--config ${setting}`))]
        : []),
    ],
  };
}

function beyondEnd({ group, readings }: GroupFacts): Finding | null {
  const ahead = readings.filter(({ committed, offsets }) => offsets !== null && (committed ?? 0) > offsets.end);
  if (ahead.length === 0) return null;
  return {
    cause: "offset-beyond-end",
    severity: "warning",
    summary: `${group} has committed offsets beyond the end of ${someNames(ahead.map(partitionKey), 3)}`,
    brief: "offsets beyond the end",
    evidence: someLines(
      ahead.map(
        (one) =>
          `${partitionKey(one)} ends at offset ${thousands(one.offsets?.end ?? 0)}, and the group is at ${thousands(one.committed ?? 0)}`,
      ),
    ),
    remedies: [
      remedy(
        "check the group's offsets, stop its consumers, and reset the offsets that are out of range",
        commandOn("groups describe", group),
      ),
    ],
  };
}

function noMembers(facts: GroupFacts): Finding | null {
  const { group, cluster, membership, history, readings } = facts;
  const lag = totalLag(readings);
  if (membership?.members.length !== 0 || lag === 0) return null;
  const commitMs = history?.lastCommitMs ?? null;
  const emptiedMs = history?.rebalances[0]?.causes.at(-1)?.atMs ?? history?.sinceMs ?? Infinity;
  const isOutsider = commitMs !== null && commitMs > emptiedMs;
  const isInUse = isOutsider && cluster.nowMs - commitMs < IN_USE_MS;
  const outsider = ", by a client outside the group: an offset reset, or consumers that assign partitions manually";
  return {
    cause: "no-members",
    severity: "warning",
    summary: `${group} lags by ${records(lag)}, and has no members`,
    brief: "no members",
    evidence: [
      ...lastRebalance(facts),
      ...(commitMs === null
        ? []
        : [`offsets were last committed ${ago(commitMs, cluster.nowMs)}${isOutsider ? outsider : ""}`]),
      ...lagLines(readings),
    ],
    remedies: [
      remedy("start the group's consumers; if they are running, check their logs for why they cannot join"),
      isInUse
        ? remedy(
            "consumers that assign partitions manually, such as Flink's, never join: check whether the committed offsets advance",
            commandOn("groups describe", group),
          )
        : remedy("or delete the group if it is no longer used", commandOn("groups delete", group, "--dry-run")),
    ],
  };
}

function unassigned({ group, membership }: GroupFacts, readings: readonly Reading[]): Finding | null {
  const left = readings.filter((one) => one.owner === null && lagOf(one) > 0);
  if (left.length === 0 || membership?.state !== "Stable") return null;
  const names = [...new Set(left.map(({ topic }) => topic))];
  const topics = someNames(names, 3);
  // A coordinator keeps the offsets of a topic for as long as a member reads any of its partitions.
  const assigned = new Set(readings.filter(({ owner }) => owner !== null).map(({ topic }) => topic));
  const options = names
    .filter((name) => !assigned.has(name))
    .slice(0, 3)
    .map((name) => `--topic ${name}`);
  return {
    cause: "unassigned",
    severity: "warning",
    summary: `${group} lags by ${records(totalLag(left))} in partitions of ${topics} that are not assigned to any member`,
    brief: `no member reads ${topics}`,
    evidence: lagLines(left),
    remedies: [
      remedy(`subscribe the group's consumers to ${topics} again`),
      ...(options.length === 0
        ? []
        : [
            remedy(
              "or delete the offsets of a topic that the group no longer consumes",
              commandOn("groups delete", group, ...options, "--dry-run"),
            ),
          ]),
    ],
  };
}

function healthy(facts: GroupFacts): Finding {
  const { group, membership, readings } = facts;
  const members = membership?.members.length ?? 0;
  const skipped = maybeSkippedIn(readings);
  const lag = totalLag(readings) - skipped;
  const uncommitted = readings.filter(({ committed }) => committed === null).length;
  const who = members === 0 ? "no members" : counted(members, "member");
  const how =
    lag === 0
      ? "no lag"
      : `a lag of ${records(lag)}, which is no more than producers write between two commits or in ${GRACE_PERIOD_MS / 1_000} s`;
  return {
    cause: "healthy",
    severity: "ok",
    summary:
      skipped > 0
        ? `${group} has an unknown lag of up to ${records(lag + skipped)}: ${thousands(skipped)} of them are older records in partitions with no committed offset. Its consumers have either skipped them (auto.offset.reset=latest), or not reached them yet`
        : `${group} is healthy: it has ${who}, and ${how}`,
    brief: skipped > 0 ? "lag unknown in partitions with no committed offset" : lag === 0 ? "no lag" : "keeping up",
    evidence: [
      ...(uncommitted === 0
        ? []
        : [`the group has no committed offset in ${uncommitted} of ${counted(readings.length, "partition")}`]),
      ...lastRebalance(facts),
    ],
    remedies: [],
  };
}
