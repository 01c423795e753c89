import { describe, expect, test } from "vitest";
import type { Fault } from "../../../../src/testing/kit/types.js";
import { produce, rig } from "./rig.js";

test.each<[unknown, string]>([
  [undefined, "expected an object"],
  [{ api: "Produce" }, "missing effect"],
  [{ drop: false }, "missing effect"],
  [{ api: "Prodcue", drop: true }, 'unknown api "Prodcue": did you mean "Produce"?'],
  [{ api: "Nothing", drop: true }, "use one of Produce, Fetch"],
  [{ topics: "orders", drop: true }, 'unknown option "topics": did you mean "topic"?'],
  [{ delayMs: 5 }, 'did you mean "delay"?'],
  [{ topic: 5, drop: true }, "topic must be a name, not 5"],
  [{ close: "later" }, 'true or "mid-response"'],
  [{ error: "NOT_COORDINATOR" }, "error requires an api"],
  [{ version: 3, drop: true }, "version requires an api"],
  [{ api: "Produce", version: 2, drop: true }, "Produce has versions 3 to 13"],
  [{ api: "Produce", version: [9, 4], drop: true }, "not [9, 4]"],
  [{ api: "Heartbeat", error: "MESSAGE_TOO_LARGE" }, "It can return COORDINATOR_LOAD_IN_PROGRESS, "],
  [{ api: "Heartbeat", error: "NONE" }, "cannot return NONE"],
  [{ api: "Heartbeat", error: "NOT_CORDINATOR" }, 'did you mean "NOT_COORDINATOR"?'],
  [{ api: "Produce", version: 12, error: "UNKNOWN_TOPIC_ID" }, "only in version 13"],
  [{ api: "DescribeLogDirs", version: 2, error: "KAFKA_STORAGE_ERROR" }, "only in versions 3 to"],
  [{ api: "Heartbeat", topic: "orders", drop: true }, "cannot be matched by topic"],
  [{ api: "Produce", group: "g", drop: true }, "cannot be matched by group"],
  [{ api: "CreateTopics", partition: 0, drop: true }, "cannot be matched by partition"],
  [{ drop: true, close: true }, "drop and close are mutually exclusive"],
  [{ drop: true, delay: 5 }, "remove delay or drop"],
  [{ delay: 5, handled: true }, "remove handled"],
  [{ close: "mid-response", handled: false }, "remove handled"],
  [{ rebalance: "endless", times: 1 }, "remove times"],
  [{ drop: true, times: 0 }, "times must be a whole number of at least 1"],
  [{ drop: true, partition: 0.5 }, "partition must be a whole number of at least 0"],
  [{ drop: true, broker: 4 }, "from 1 to 3, not 4"],
  [{ delay: "soon" }, "is not a duration"],
  [{ drop: true, for: 0 }, "longer than 0"],
])("%j is rejected: %s", (fault, message) => {
  const { wire } = rig();
  expect(() => wire.fail(fault as Fault)).toThrow(message);
  expect(wire.clearFaults()).toEqual([]);
});

test.each<[Fault, Fault, string]>([
  [{ api: "PRODUCE" }, { api: "Fetch" }, "no Fetch request arrived"],
  [{ version: [8, 9] }, { version: 10 }, "1 Produce request arrived, none for version 10 (only for 9)"],
  [{ broker: 2 }, { broker: 1 }, "none for broker 1 (only for 2)"],
  [{ clientId: "shop" }, { clientId: "shap" }, "none for clientId shap (only for shop)"],
  [{ topic: "orders" }, { topic: "ordres" }, "none for topic ordres (only for orders)"],
  [{ partition: 1 }, { partition: 2 }, "none for partition 2 (only for 0, 1)"],
])("a fault with the filter %j triggers; one with %j does not, and reports why", (right, wrong, hint) => {
  const { wire, connect } = rig();
  const faults = [wrong, right].map((filter) => wire.fail({ api: "Produce", close: true, ...filter }));
  connect(2, "shop").send("Produce", 9, produce([0, 1]));
  expect(faults.map(({ struck }) => struck)).toEqual([0, 1]);
  expect(wire.clearFaults()).toEqual([expect.stringContaining(hint)]);
  expect(wire.clearFaults()).toEqual([]);
});

test("a fault that was cleared before it triggered is reported", () => {
  const { wire } = rig();
  wire.fail({ api: "Produce", topic: "ordres", error: "MESSAGE_TOO_LARGE" }).clear();
  expect(wire.clearFaults()).toEqual([
    'fail({ api: "Produce", topic: "ordres", error: "MESSAGE_TOO_LARGE" }): no Produce request arrived',
  ]);
});

test("without a version filter, an error affects the versions that support it", () => {
  const { wire, line } = rig();
  const fault = wire.fail({ api: "Produce", error: "UNKNOWN_TOPIC_ID" });
  line.send("Produce", 12, produce()).answer();
  expect(fault.struck).toBe(0);
  line.send("Produce", 13, produce());
  expect(fault.struck).toBe(1);
});

describe("fault duration", () => {
  const BEAT = { api: "Heartbeat", error: "NOT_COORDINATOR" };

  test("faults for the same requests apply in sequence, each for its own number of times", () => {
    const { wire, line } = rig();
    wire.fail({ ...BEAT, times: 2 });
    wire.fail({ ...BEAT, error: "UNKNOWN_MEMBER_ID", times: 1 });
    expect([1, 2, 3, 4].map(() => line.send("Heartbeat", 4).response()?.errorCode)).toEqual([16, 16, 25, undefined]);
  });

  test("a fault's duration counts from when it first triggers", () => {
    const { wire, line, clock } = rig();
    wire.fail({ ...BEAT, for: "1s" });
    const after = (ms: number) => (clock.pass(ms), line.send("Heartbeat", 4).response()?.errorCode);
    expect([after(5_000), after(999), after(1)]).toEqual([16, 16, undefined]);
  });

  test("whenStruck waits for the broker to handle the request, and fails once the fault has ended", async () => {
    const { wire, line, clock } = rig();
    const fault = wire.fail({ ...BEAT, handled: true, for: "1h" });
    const [once, twice] = [fault.whenStruck(), fault.whenStruck(2)];
    const sent = line.send("Heartbeat", 4);
    expect(await Promise.race([once, Promise.resolve("waits")])).toBe("waits");
    wire.clearFaults();
    sent.answer();
    await once;
    await expect(twice).rejects.toThrow("ended after triggering 1 of 2 times");
    expect(clock.timers.size).toBe(0);
  });
});
