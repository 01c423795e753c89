/** What holds up a share group: dead letters that cannot be written, records that fail, records that are held for long. */
import { thousands } from "../../base/counted.js";
import type { Finding } from "../../views/explanation.js";
import { commandOn } from "../advice.js";
import { durationText } from "../output/sizes.js";
import { partitionKey } from "../topic-partition.js";
import { lagLines, overdueOf, totalLag } from "./diagnose-members.js";
import { type GroupFacts, type InFlight, PATIENCE_MS, type Reading } from "./facts.js";
import { records, remedy, someLines, sumOf } from "./words.js";

/** One failure is what retries are for. */
const FAILURES_LEAST = 2;

type Range = InFlight["ranges"][number] & { readonly of: Reading };

export function diagnoseQueue(facts: GroupFacts, readings: readonly Reading[]): readonly (Finding | null)[] {
  const ranges = readings.flatMap((of) => of.inFlight?.ranges.map((one) => ({ ...one, of })) ?? []);
  const findings = [blockedLetters(facts, readings), failing(facts, ranges), held(facts, ranges)];
  return findings.some((one) => one !== null) ? findings : [lagging(facts, readings)];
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
    summary: `${group} is held up, since its dead letters cannot be written: ${blocked[0]?.inFlight?.deadLetterObstacle}`,
    brief: "dead letters are blocked",
    evidence: lagLines(blocked),
    remedies: [
      remedy("mend that; the failed records are kept until then. This shows them", commandOn("groups describe", group)),
    ],
  };
}

function failing({ group }: GroupFacts, ranges: readonly Range[]): Finding | null {
  const failed = ranges.filter(({ failures }) => failures >= FAILURES_LEAST).sort((a, b) => b.failures - a.failures);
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
        "the logs of its consumers say why they release it, or let its lock expire. This is the record",
        commandOn("consume", worst.of.topic, `--partition ${worst.of.partition} --from ${worst.first} --max 1`),
      ),
    ],
  };
}

function held({ group }: GroupFacts, ranges: readonly Range[]): Finding | null {
  const long = ranges
    .flatMap((one) => (one.holder !== null && one.holder.heldMs >= PATIENCE_MS ? [{ ...one, ...one.holder }] : []))
    .sort((a, b) => b.heldMs - a.heldMs);
  const [worst] = long;
  if (worst === undefined) return null;
  const own = long.filter(({ member }) => member === worst.member);
  return {
    cause: "records-held",
    severity: "warning",
    summary: `${group} waits for ${worst.member}, which has held ${records(countOf(own))} for up to ${durationText(worst.heldMs)}`,
    brief: `${worst.member} holds records`,
    evidence: someLines(
      long.map(
        (one) =>
          `${rangeText(one)}: held by ${one.member} for ${durationText(one.heldMs)}; the lock ends in ${durationText(one.lockLeftMs)} unless it is renewed`,
      ),
    ),
    remedies: [remedy("unless its jobs take that long, see its log; once it is stopped, others get these records")],
  };
}

function lagging({ group, membership }: GroupFacts, readings: readonly Reading[]): Finding | null {
  const overdue = sumOf(readings, overdueOf);
  if (overdue === 0 || membership?.members.length === 0) return null;
  return {
    cause: "lagging",
    severity: "warning",
    summary: `${group} lags by ${records(totalLag(readings))}, of which ${thousands(overdue)} have waited for more than ${PATIENCE_MS / 1_000} s`,
    brief: "records wait for its members",
    evidence: lagLines(readings),
    remedies: [remedy("start more consumers: in a share group several can read one partition")],
  };
}
