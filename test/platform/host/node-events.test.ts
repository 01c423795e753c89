import { expect, test } from "vitest";
import { NodeLogSummarizer } from "../../../src/platform/host/process/node-log-summarizer.js";
import type { EventName } from "../../../src/platform/world/log-event-names.js";

test("important events are shown immediately, and repeats for many partitions are shown as a count", () => {
  const shown: string[] = [];
  const timers: (() => void)[] = [];
  const events = new NodeLogSummarizer(
    (text) => shown.push(text),
    (_, then) => timers.push(then),
  );
  const log = (node: number, event: EventName | null, msg: string, more: object = {}, level = "info") =>
    events.line(
      node,
      JSON.stringify({
        level,
        time: "2026-01-02T03:04:05.678Z",
        node,
        role: "broker",
        ...(event === null ? {} : { event }),
        ...more,
        msg,
      }),
    );
  log(1, "broker-registered", "broker joined", { broker: 1 });
  log(1, "broker-registered", "broker joined", { broker: 2 });
  log(1, null, "segment rolled", { partition: 0 });
  for (const partition of [0, 1, 2]) log(2, "isr-grew", "isr grew", { topic: "t", partition, to: [1, 2] });
  log(3, "isr-grew", "isr grew", { topic: "t", partition: 3, to: [3, 2] });
  log(2, null, "the disk is odd", {}, "warn");
  events.line(2, "plain words");
  expect(shown).toEqual([
    "03:04:05.678 node 1: broker joined       broker=1\n",
    "03:04:05.678 node 1: broker joined       broker=2\n",
    "03:04:05.678 node 2: isr grew            topic=t partition=0 to=[1,2]\n",
    "03:04:05.678 node 3: isr grew            topic=t partition=3 to=[3,2]\n",
    "03:04:05.678 node 2: the disk is odd\n",
    "node 2: plain words\n",
  ]);
  for (const fire of timers.splice(0)) fire();
  expect(shown.slice(6)).toEqual(["             node 2: isr grew, and 2 more like it\n"]);
  log(2, "isr-grew", "isr grew", { topic: "t", partition: 0, to: [1, 2] });
  expect(shown).toHaveLength(8); // This event starts a new burst.
});

test("leader moves and voter changes are shown briefly, in aligned columns, and only once", () => {
  const shown: string[] = [];
  const events = new NodeLogSummarizer(
    (text) => shown.push(text),
    () => undefined,
  );
  const log = (role: string, event: EventName | null, msg: string, more: string) =>
    events.line(
      1,
      `{"level":"info","time":"2026-01-02T03:04:05.678Z","node":1,"role":"${role}",${event === null ? "" : `"event":"${event}",`}${more},"msg":"${msg}"}`,
    );
  log("controller", "broker-drained-of-leaders", "broker is stopping: its leaders have moved", '"broker":2');
  log("controller", "voter-removed", "a voter was removed on request", '"node":3,"directory":"XP83WRxJ08np6Ib9cQgNqg"');
  log("controller", "voter-added", "a voter was added on request", '"node":1,"directory":"XP83WRxJ08np6Ib9cQgNqg"');
  log("controller", "topic-deleted", "topic deleted", '"topic":"t"');
  log("broker", null, "topic deleted", '"topic":"t","replicas":2');
  expect(shown).toEqual([
    "03:04:05.678 node 1: leaders moved       broker=2\n",
    "03:04:05.678 node 1: voter removed       node=3\n",
    "03:04:05.678 node 1: voter added         node=1\n",
    "03:04:05.678 node 1: topic deleted       topic=t\n",
  ]);
});

test("each denied principal gets its own line, and new certificates are reported", () => {
  const shown: string[] = [];
  const events = new NodeLogSummarizer(
    (text) => shown.push(text),
    () => undefined,
  );
  const log = (event: EventName, fields: object) =>
    events.line(1, JSON.stringify({ level: "info", time: "2026-01-02T03:04:05.678Z", node: 1, event, ...fields }));
  for (const principal of ["User:alice", "User:bob"])
    log("access-denied", { log: "access", principal, operation: "write", resource: "topic:orders", result: "denied" });
  log("access-denials-left-out", { log: "access", requests: 7 });
  log("certificates-renewed", { listener: "CLIENTS", expires: "2027-01-01T00:00:00.000Z" });
  expect(shown).toEqual([
    "03:04:05.678 node 1: access denied       principal=User:alice operation=write resource=topic:orders\n",
    "03:04:05.678 node 1: access denied       principal=User:bob operation=write resource=topic:orders\n",
    "03:04:05.678 node 1: more access denied  requests=7\n",
    "03:04:05.678 node 1: new certificates    listener=CLIENTS expires=2027-01-01T00:00:00.000Z\n",
  ]);
});

test("a runtime warning that applies to all nodes is shown once", () => {
  const shown: string[] = [];
  const events = new NodeLogSummarizer(
    (text) => shown.push(text),
    () => undefined,
  );
  const fields = { level: "warn", time: "2026-01-02T03:04:05.678Z", event: "runtime-outdated", use: "24.22.3" };
  for (const node of [2, 1, 3])
    events.line(node, JSON.stringify({ ...fields, node, msg: "this version has memory faults" }));
  expect(shown).toEqual(["03:04:05.678 node 2: this version has memory faults  use=24.22.3\n"]);
});
