/** The audit log's classification of APIs and routes, and its limits. */
import { expect, test } from "vitest";
import { PATHS } from "../../../../src/broker/schemas/api/routes.js";
import { AUDIT_LIMITS, AuditTrail, resultOf, type Change } from "../../../../src/broker/server/audit/audit-trail.js";
import { AUDIT_RULES, audited } from "../../../../src/broker/server/audit/audited-api-table.js";
import { settingValues } from "../../../../src/broker/server/audit/config-rules.js";
import { merged } from "../../../../src/broker/server/audit/partition-changes.js";
import { openLog } from "../../../../src/platform/host/logging/logger.js";
import type { Clock } from "../../../../src/platform/world/clock.js";
import { EventRing, RING_LIMITS } from "../../../../src/platform/world/event-ring.js";
import { API_NAMES } from "../../../../src/protocol/wire/supported-apis.js";

test("every API is classified, and each API whose name implies a change has an audit rule", () => {
  expect(Object.keys(AUDIT_RULES).sort()).toEqual([...API_NAMES.values()].sort());
  const exempt = Object.entries(AUDIT_RULES).flatMap(([api, rule]) => (typeof rule === "string" ? [api] : []));
  const changing = /Create|Delete|Alter|Update|Remove|Replace|Elect|Unregister|Import|Voter/;
  expect(exempt.filter((api) => changing.test(api))).toEqual(["DeleteShareGroupState"]);
});

test("Produce and Fetch handlers bypass auditing", () => {
  const handle = () => ({ body: null });
  for (const api of ["Produce", "Fetch"] as const) expect(audited(api, handle)).toBe(handle);
});

test("every registry route except reads and lookups is audited", () => {
  const exempt = Object.entries(PATHS).flatMap(([path, methods]) =>
    (["POST", "PUT", "DELETE"] as const).filter((one) => methods[one]?.[1] === null).map((one) => `${one} /${path}`),
  );
  expect(exempt).toEqual([
    "POST /",
    "POST /subjects/:subject",
    "POST /compatibility/subjects/:subject/versions",
    "POST /compatibility/subjects/:subject/versions/:version",
  ]);
});

function open() {
  const [lines, timers]: [object[], (() => void)[]] = [[], []];
  const clock = {
    wallMs: () => 0,
    yield: () => Promise.resolve(),
    after: (_: number, run: () => void) => timers.push(run),
  } as unknown as Clock;
  const logger = openLog({ level: "warn", write: (line) => lines.push(JSON.parse(line) as object) }).logger({}, null);
  const events = new EventRing(clock);
  const trail = new AuditTrail({ clock, logger, events }, { signature: () => null });
  const record = async (name: string, length: number, change: (i: number) => Change) => {
    await trail.record(
      { principal: { type: "User", name }, host: "h" },
      "Op",
      Array.from({ length }, (_, i) => change(i)),
    );
    return lines.splice(0);
  };
  return { record, events, endWindow: () => (timers.shift()?.(), lines.splice(0)) };
}
const denied = (i: number): Change => ({ resource: `topic:${i}`, outcome: "denied" });
const applied = (i: number): Change => ({ resource: `topic:${i}`, outcome: "applied" });

test("a denied client's repeated requests are counted, and hide neither other clients nor applied changes", async () => {
  const { record, events, endWindow } = open();
  expect(await record("loop", 500, () => denied(-1))).toHaveLength(1);
  expect(await record("loop", 500, denied)).toHaveLength(AUDIT_LIMITS.clientLines - 1);
  expect(await record("other", 1, denied)).toHaveLength(1);
  expect(events.partitionEntries()).toEqual([]);
  expect(await record("loop", 500, applied)).toHaveLength(500);
  expect(endWindow()).toMatchObject([{ event: "audit-suppressed", principal: "User:loop", count: 900 }]);
  expect(await record("loop", 1, denied)).toHaveLength(1);
});

test("clients beyond the limit of tracked clients share one budget of audit log lines", async () => {
  const { record, endWindow } = open();
  for (let i = 0; i <= AUDIT_LIMITS.clients + AUDIT_LIMITS.clientLines; i++) await record(`u${i}`, 1, denied);
  expect(endWindow()).toMatchObject([{ count: 1 }]);
});

test("the history is bounded, and one busy topic evicts no other", async () => {
  const { record, events } = open();
  await record("a", RING_LIMITS.partitionEntries + 1, (i) => applied(Math.min(i, 1)));
  expect(events.partitionEntries().flatMap(({ topics }) => topics)).toEqual(["0", "1"]);
  await record("a", RING_LIMITS.partitionEntries + 1, applied);
  expect(events.partitionEntries()).toHaveLength(RING_LIMITS.partitionEntries);
});

test("long values are truncated, and many partitions are split into several events", async () => {
  const after = Object.fromEntries(Array.from({ length: 101 }, (_, i) => [i, "x".repeat(300 + i)]));
  const kept = "x".repeat(300);
  expect(await open().record("a", 1, () => ({ ...applied(0), after }))).toMatchObject([
    { new: { 0: kept, 1: `${kept}…`, "…": 1 } },
  ]);
  const partitions = Array.from({ length: 201 }, (_, partition) => ({ topic: "t", partition, code: 0, after: 1 }));
  const changes = merged([{ partitions }], (_, one) => one);
  expect(Array.from(changes, (one) => Object.keys(one.after ?? {}).length)).toEqual([100, 100, 1]);
});

test("an audit event converts only the partitions that it needs, even if a request repeats one", () => {
  let calls = 0;
  const partitions = Array.from({ length: 1_000 }, () => 0);
  const [first] = merged([{ partitions }], (_, partition) => ({ topic: "t", partition, code: 0, after: ++calls }));
  expect([first?.after, calls]).toEqual([{ "t-0": 100 }, 101]);
});

test("only the logged part of a long setting is validated", () => {
  const name = "leader.replication.throttled.replicas";
  const value = `${"100:10,".repeat(1_000)}invalid`;
  expect(settingValues("topic", [{ name, value }])).toEqual({ [name]: `${"100:10,".repeat(41)}100:10…` });
});

test("changes with an unknown outcome are never suppressed", async () => {
  const change = { resource: "topic:t", ...resultOf("REQUEST_TIMED_OUT") };
  expect(await open().record("a", 2, () => change)).toMatchObject([{ outcome: "unknown" }, { outcome: "unknown" }]);
});
