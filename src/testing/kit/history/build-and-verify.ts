/**
 * Converts the requests and responses of real clients into a history for the simulator's invariant checker (`Oracle`).
 *
 * 1. sent-batches.ts and reconstruct-fetches.ts extract batches from Produce and Fetch calls.
 * 2. match-stored-to-produced.ts matches the fetched batches and those in the final logs to the produced batches.
 * 3. The other files add writes, transactions, polls, assignments and offsets to the timeline.
 * 4. The timeline replays these entries to the checker in time order.
 *
 * Simulated clients are well behaved and number their records, but real clients guarantee neither. Records are
 * therefore matched by content, and entries that could cause false violations appear in the history but are not
 * checked.
 */
import { ExportedHistory } from "../../simulator/oracle/exported-history.js";
import { ObservedLogs } from "../../simulator/oracle/observed-logs.js";
import { Oracle, RULES } from "../../simulator/oracle/oracle.js";
import type { Allowances } from "../../simulator/oracle/rule-interface.js";
import type { Evidence } from "../recorded-traffic-types.js";
import type { HistoryEntry, Verified } from "../types.js";
import { addAdminWork } from "./add-admin-calls.js";
import { allowedLossOf } from "./allowed-loss.js";
import type { Batch } from "./comparable-batch-content.js";
import { gapEnds } from "./mirrored-and-restored-batches.js";
import { epochsOf } from "./infer-leader-epochs.js";
import { fetchesOf } from "./reconstruct-fetches.js";
import { groupsOf } from "./select-checkable-groups.js";
import { addListOffsets } from "./list-offsets.js";
import { addAssignments, addHoldings } from "./add-group-assignments.js";
import { addOffsets } from "./add-offset-commits.js";
import { identify } from "./match-stored-to-produced.js";
import { addFinalLogs, addPolls } from "./add-consumer-reads.js";
import { sentBatches } from "./sent-batches.js";
import { logsOf, type Source } from "./builder-context.js";
import { Timeline } from "./timeline.js";
import { TopicResolver } from "./topic-resolver.js";
import { addTransactions } from "./reconstruct-transactions.js";
import { historyViolation, inWords, type Violation } from "./format-invariant-violation.js";
import { addWrites } from "./add-producer-writes.js";

/** The rules that cannot be applied to real clients, and why. */
export const LEFT_OUT: { readonly [rule: string]: string } = {
  "books-balance": "It needs the accounts of the simulator's bank.",
  "copied-once": "Only the application knows which record is a copy of which.",
  unseen: "A test may end before its consumers have reached the end.",
  "follower-in-range": "The brokers of a test have no racks.",
  "schema-id-once": "The calls of the schema registry are not recorded.",
  "schema-kept": "The calls of the schema registry are not recorded.",
  ...Object.fromEntries(
    ["records", "acknowledged", "delivery-count", "lost", "dead-letters"].map((rule) => [
      `share-${rule}`,
      "The requests of share groups are not translated.",
    ]),
  ),
};

/** The lines of `kontiki simulate --history`, as objects. */
export function historyOf(evidence: Evidence): HistoryEntry[] {
  const history = new ExportedHistory();
  for (const { entry, only } of translate(evidence, new ObservedLogs()).timeline.play())
    if (only !== "checked") history.entries.push(entry);
  return Array.from(history.lines(), (line) => JSON.parse(line) as HistoryEntry);
}

/**
 * Checks the history against the client-visible invariants.
 * @throws an Error named "HistoryViolation", whose `violations` holds the first violation of each rule
 */
export function verifyHistory(evidence: Evidence): Verified {
  const observed = new ObservedLogs();
  const { timeline, allowances } = translate(evidence, observed);
  const violations: Violation[] = [];
  const violate = (rule: string, text: string) => {
    if (!violations.some((one) => one.rule === rule)) violations.push({ rule, text: inWords(text, observed) });
  };
  const oracle = new Oracle({ allowances, observed, violate, keep: false });
  let entries = 0;
  for (const { entry, only } of timeline.play()) {
    if (only !== "checked") entries++;
    if (only !== "shown") oracle.add(entry);
  }
  if (violations.length > 0) throw historyViolation(violations);
  return { entries, rules: RULES.map(({ name }) => name).filter((name) => !(name in LEFT_OUT)) };
}

function translate(evidence: Evidence, observed: ObservedLogs): { timeline: Timeline; allowances: Allowances } {
  const { exchanges, nowMs } = evidence;
  const topics = new TopicResolver(evidence.topics, observed);
  const source: Source = {
    evidence,
    topics,
    timeline: new Timeline(),
    startMs: Math.min(exchanges[0]?.sentMs ?? nowMs, nowMs),
    endMs: Math.max(exchanges.at(-1)?.sentMs ?? nowMs, nowMs),
    before: logsOf(evidence.before, topics),
    after: logsOf(evidence.after, topics),
  };
  const fetched = fetchesOf(source);
  const sightings = [
    ...fetched.flatMap(({ partition, batches, call }) =>
      batches.map((batch) => ({ partition, batch, atMs: call.endedMs })),
    ),
    ...[...source.after].flatMap(([partition, { batches }]) =>
      batches.map((batch) => ({ partition, batch, atMs: source.endMs })),
    ),
  ];
  const sent = sentBatches(source, sightings);
  const identified = identify(sightings, sent, topics);
  const epochOf = epochsOf(source, sent, fetched);
  const courses = addTransactions(source, sent);
  const writes = addWrites(source, sent, courses, epochOf);
  const writeOf = (batch: Batch) => {
    const one = identified.get(batch);
    return one && writes.get(one);
  };
  const groups = groupsOf(source);
  const allowances = { ...allowedLossOf(evidence, topics, sent), gapEnd: gapEnds(source) };

  addAdminWork(source, allowances);
  addAssignments(source, groups);
  addHoldings(source, groups);
  addOffsets(source, groups, courses);
  addListOffsets(source, epochOf);
  addPolls(source, fetched, writeOf, epochOf);
  addFinalLogs(source, writeOf);
  source.timeline.add({ f: "over", atMs: source.endMs });
  return { timeline: source.timeline, allowances };
}
