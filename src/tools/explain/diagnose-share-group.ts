/**
 * Diagnoses a share group: dead letters that cannot be written, repeatedly failing records, long-held acquisition
 * locks, and discarded records.
 */
import { thousands } from "../../platform/base/plurals.js";
import { durationText } from "../../platform/format/durations.js";
import type { Finding, Remedy } from "../../protocol/reports/diagnosis-types.js";
import { type HeldRange, openGivenUp } from "../../client/admin/share-groups.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import { commandOn } from "../common/suggested-commands.js";
import { givenUpText, sumGivenUp } from "../groups/share-discarded-record-totals.js";
import { lagLines, overdueOf, totalLag } from "./diagnose-consumer-lag.js";
import { type GroupFacts, GRACE_PERIOD_MS, type Reading } from "./diagnosis-input-types.js";
import { ago, records, remedy, someLines, sumOf } from "./finding-helpers.js";

/** A single failed delivery is normal, and is handled by a retry. */
const FAILURES_MIN = 2;

type Range = HeldRange & { readonly of: Reading };

export function diagnoseShareGroup(facts: GroupFacts, readings: readonly Reading[]): readonly (Finding | null)[] {
  const ranges = readings.flatMap((of) => of.inFlight?.ranges.map((one) => ({ ...one, of })) ?? []);
  const findings = [blockedLetters(facts, readings), failing(facts, ranges), held(facts, ranges)];
  return findings.some((one) => one !== null) ? findings : [lagging(facts, readings)];
}

/**
 * Reports discarded records until they are redriven or dismissed. This is only a warning, because consumers may reject
 * records intentionally.
 */
export function givenUp({ group, cluster, readings }: GroupFacts): Finding | null {
  const total = sumGivenUp(readings);
  if (total.count === 0) return null;
  const some = readings
    .flatMap(({ givenUp: counts, ...where }) => (counts == null ? [] : [{ where, counts, open: openGivenUp(counts) }]))
    .filter(({ open }) => open.count > 0)
    .sort((a, b) => b.counts.lastMs - a.counts.lastMs);
  const dropped = some.find(({ open }) => open.dropped > 0);
  const lettered = [
    remedy("check why the records failed", commandOn("dead-letters list", group)),
    remedy("after fixing the cause, redrive the dead letters", commandOn("dead-letters redrive", group)),
  ];
  return {
    cause: "records-given-up",
    severity: "warning",
    summary: `${group} has discarded ${givenUpText(total)}`,
    brief: `${records(total.count)} discarded`,
    evidence: someLines(
      some.map(
        ({ where, counts, open }) =>
          `${partitionKey(where)}: ${givenUpText(open)}; most recently ${ago(counts.lastMs, cluster.nowMs)}`,
      ),
    ),
    remedies: [
      ...(total.lettered > 0 ? lettered : []),
      ...(dropped === undefined ? [] : droppedRemedies(group, dropped.where, dropped.counts.droppedOffset)),
      remedy("or dismiss the failures, which resets the count to 0", commandOn("dead-letters dismiss", group)),
    ],
  };
}

function droppedRemedies(group: string, where: Omit<Reading, "givenUp">, offset: number): readonly Remedy[] {
  const { topic, partition, offsets } = where;
  if (offset < (offsets?.start ?? 0)) return [];
  return [
    remedy(
      "records that were not dead-lettered stay in their topic until retention deletes them; check the consumers' logs for why they failed. To print the last failed record",
      commandOn("consume", topic, `--partition ${partition} --from ${offset} --max 1`),
    ),
    remedy(
      "to redeliver the failed records, along with records that were already processed, stop the consumers and reset the group's offsets; --to also accepts a time",
      commandOn("groups reset", group, `--topic ${topic}:${partition} --to earliest --dry-run`),
    ),
  ];
}

const countOf = (ranges: readonly Range[]): number => sumOf(ranges, ({ first, last }) => last - first + 1);

const rangeText = ({ of, first, last }: Range): string =>
  `${partitionKey(of)}, ${first === last ? `offset ${thousands(first)}` : `offsets ${thousands(first)} to ${thousands(last)}`}`;

function blockedLetters({ group }: GroupFacts, readings: readonly Reading[]): Finding | null {
  const blocked = readings.filter(({ inFlight }) => inFlight?.deadLetterObstacle != null);
  if (blocked.length === 0) return null;
  return {
    cause: "dead-letters-blocked",
    severity: "error",
    summary: `${group} is blocked, because its dead letters cannot be written: ${blocked[0]?.inFlight?.deadLetterObstacle}`,
    brief: "dead letters are blocked",
    evidence: lagLines(blocked),
    remedies: [
      remedy(
        "fix the problem with the dead-letter topic; the failed records are kept until then. To list them",
        commandOn("groups describe", group),
      ),
    ],
  };
}

function failing({ group }: GroupFacts, ranges: readonly Range[]): Finding | null {
  const failed = ranges.filter(({ failures }) => failures >= FAILURES_MIN).sort((a, b) => b.failures - a.failures);
  const [worst] = failed;
  if (worst === undefined) return null;
  return {
    cause: "records-failing",
    severity: "warning",
    summary: `${group} has ${records(countOf(failed))} whose delivery keeps failing`,
    brief: `${records(countOf(failed))} failing`,
    evidence: someLines(
      failed.map(
        (one) => `${rangeText(one)}: ${one.failures} of ${one.of.inFlight?.deliveryLimit} deliveries have failed`,
      ),
    ),
    remedies: [
      remedy(
        "check the consumers' logs for why they release the record or let its lock expire. To print the record",
        commandOn("consume", worst.of.topic, `--partition ${worst.of.partition} --from ${worst.first} --max 1`),
      ),
    ],
  };
}

function held({ group }: GroupFacts, ranges: readonly Range[]): Finding | null {
  const long = ranges
    .flatMap(({ heldMs, lockLeftMs, ...range }) =>
      heldMs === null || heldMs < GRACE_PERIOD_MS ? [] : [{ ...range, heldMs, lockLeftMs: lockLeftMs ?? 0 }],
    )
    .sort((a, b) => b.heldMs - a.heldMs);
  const [worst] = long;
  if (worst === undefined) return null;
  const own = long.filter(({ member }) => member === worst.member);
  const longest = countOf(own) === 1 ? "" : ", the oldest";
  return {
    cause: "records-held",
    severity: "warning",
    summary: `${group} waits for ${worst.member}, which has held ${records(countOf(own))}${longest} for ${durationText(worst.heldMs)}`,
    brief: `${worst.member} holds records`,
    evidence: someLines(
      long.map(
        (one) =>
          `${rangeText(one)}: held by ${one.member} for ${durationText(one.heldMs)}; the lock expires in ${durationText(one.lockLeftMs)} unless it is renewed`,
      ),
    ),
    remedies: [
      remedy(
        "if jobs should not take this long, check the member's log; if you stop the member, its records are delivered to other members",
      ),
    ],
  };
}

function lagging({ group, membership }: GroupFacts, readings: readonly Reading[]): Finding | null {
  const overdue = sumOf(readings, overdueOf);
  if (overdue === 0 || membership?.members.length === 0) return null;
  return {
    cause: "lagging",
    severity: "warning",
    summary: `${group} lags by ${records(totalLag(readings))}, of which ${thousands(overdue)} have waited for more than ${GRACE_PERIOD_MS / 1_000} s`,
    brief: "records are waiting for delivery",
    evidence: lagLines(readings),
    remedies: [remedy("start more consumers: in a share group, several consumers can read one partition")],
  };
}
