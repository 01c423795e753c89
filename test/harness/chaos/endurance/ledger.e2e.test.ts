import { expect, test } from "vitest";
import { Ledger } from "./ledger.js";
import { TOMBSTONE_RETENTION_MS } from "./settings.js";

function setup() {
  const rules: string[] = [];
  const clock = { nowMs: 0 };
  const ledger = new Ledger(
    (rule) => rules.push(rule),
    () => clock.nowMs,
  );
  const take = (...lines: string[]) => lines.forEach((line) => ledger.take(line));
  return { rules, clock, ledger, take };
}

const ACCOUNT = ["put 0 a false", "acked accounts 0 0 0 1", "put 1 a false", "acked accounts 1 0 1 1"];
const TOMBSTONE = ["put 2 a true", "acked accounts 2 0 2 1"];
const scan = (...entries: string[]) => ["scan-begin", ...entries.map((entry) => `entry ${entry}`), "scan-end"];

test.each<[string, string | null, string[]]>([
  [
    "a record read twice at one offset",
    null,
    ["read group orders 0 3 7", "acked orders 0 3 7 1", "read dump orders 0 3 7"],
  ],
  ["a record at two offsets", "duplicate", ["read group invoices 0 3 7", "read group invoices 0 3 8"]],
  ["a record in another partition than acknowledged", "duplicate", ["acked orders 0 3 7 1", "read group orders 0 4 7"]],
  ["a consumer that rewinds", null, ["read group orders 0 0 0", "read group orders 1 0 1", "read group orders 0 0 0"]],
  ["records in the wrong order", "reordered", ["read group orders 1 0 0", "read group orders 0 0 1"]],
  ["a tiered replay that skips a record", "lost", ["acked events 0 0 0 1", "replay-begin", "replay-end"]],
  ["a tiered replay without a later record", null, ["replay-begin", "acked events 0 0 0 1", "replay-end"]],
  [
    "a tiered replay that skips a record which an earlier one read",
    "lost",
    ["acked events 0 0 0 1", "read replay events 0 0 0", "replay-begin", "replay-end"],
  ],
  ["a send that failed", "send", ["failed orders 0 TimeoutException"]],
  ["an altered record", "altered", ["violation altered orders-0 at offset 3"]],
  ["a redelivery before the acceptance", null, ["delivered 0 1", "delivered 0 2", "accepted 0 2"]],
  ["a late report of an earlier delivery", null, ["delivered 0 2", "accepted 0 2", "delivered 0 1"]],
  ["a redelivery after the acceptance", "duplicate", ["delivered 0 1", "accepted 0 1", "delivered 0 2"]],
  ["two records acknowledged at one offset", "lost", [...ACCOUNT, "put 2 a false", "acked accounts 2 0 1 1"]],
  ["a scan with the latest value", null, [...ACCOUNT, ...scan("a 1")]],
  ["a scan with an outdated value", "compaction", [...ACCOUNT, ...scan("a 0")]],
  ["a scan without a live key", "compaction", [...ACCOUNT, ...scan()]],
  ["a scan without a deleted key", null, [...ACCOUNT, ...TOMBSTONE, ...scan()]],
  ["a scan with a deleted key's old value", "compaction", [...ACCOUNT, ...TOMBSTONE, ...scan("a 1")]],
  ["a scan without a later write", null, [...ACCOUNT, "scan-begin", ...TOMBSTONE, "entry a 1", "scan-end"]],
])("%s violates %s", (_, rule, lines) => {
  const { rules, take } = setup();
  take(...lines);
  expect([...new Set(rules)]).toEqual(rule === null ? [] : [rule]);
});

test("a read of a compacted topic that outlasts tombstone retention is counted as inconclusive", () => {
  const { rules, clock, ledger, take } = setup();
  take(...ACCOUNT, ...TOMBSTONE, "scan-begin", "entry a 1");
  clock.nowMs = TOMBSTONE_RETENTION_MS;
  take("scan-end");
  expect([rules, ledger.counts.get("scans"), ledger.counts.get("inconclusive scans")]).toEqual([[], undefined, 1]);
});

test("an order is consumed once a group has read both it and its invoice", () => {
  const { ledger, take } = setup();
  take("acked orders 5 0 0 1", "read dump orders 5 0 0");
  expect(ledger.unconsumed()).toMatch(/1 records of orders, from ID 5/);
  take("read group orders 5 0 0");
  expect(ledger.unconsumed()).toMatch(/of invoices/);
  take("read group invoices 5 0 0");
  expect(ledger.unconsumed()).toBeNull();
});

test("a full read of the topics must return all records of the history topic, and all unexpired others", () => {
  const { rules, clock, ledger, take } = setup();
  take("acked history 0 0 0 0", "acked jobs 0 0 0 0");
  clock.nowMs = 2_000;
  take("acked jobs 1 0 1 0");
  const violationsOf = (...lines: string[]) => {
    ledger.beginDump();
    take(...lines);
    ledger.checkDump(1_000);
    return rules.splice(0);
  };
  expect(violationsOf("read dump history 0 0 0", "read dump jobs 1 0 1")).toEqual([]);
  expect(violationsOf("read dump history 0 0 0")).toEqual(["lost"]);
  expect(violationsOf("read dump jobs 1 0 1")).toEqual(["lost"]);
});

test.each([
  [true, []],
  [false, ["end-offset"]],
])("an outdated end offset is allowed only during a fault (fault: %s)", (isDisturbed, expected) => {
  const rules: string[] = [];
  const ledger = new Ledger(
    (rule) => rules.push(rule),
    () => 0,
    () => isDisturbed,
  );
  ledger.take("outdated-end accounts-2 5 7");
  expect(rules).toEqual(expected);
});
