import { expect, test } from "vitest";
import { TrafficRecorder } from "../../../../src/testing/kit/wire/traffic-recorder.js";
import { produce, rig } from "./rig.js";

test("an exchange has both frames and their times, and authentication is not recorded", () => {
  const { wire, line, clock } = rig();
  for (const api of ["SaslHandshake", "SaslAuthenticate"] as const) line.send(api, 1).answer();
  line.send("AlterUserScramCredentials", 0).answer();
  const sent = line.send("Produce", 9, produce());
  expect(wire.exchanges()).toMatchObject([{ response: null, endedMs: Infinity }]);
  clock.pass(3);
  sent.answer();
  expect(wire.exchanges()).toEqual([
    {
      connection: 0,
      broker: { id: 1, start: 1 },
      request: sent.frame.subarray(4),
      response: line.socket.written.at(-1)?.subarray(4),
      sentMs: 0,
      endedMs: 3,
      isForwarded: true,
      isInjected: false,
    },
  ]);
  wire.forget();
  expect(wire.exchanges()).toEqual([]);
});

test("idle clients' traffic is discarded, and all other traffic is kept", () => {
  const { wire, line } = rig();
  const topics = [{ topic: "orders", partitions: [{ partition: 0 }] }];
  const fetched = (partition: object) => ({ responses: [{ topic: "orders", partitions: [partition] }] });
  line.send("Fetch", 11, { topics }).answer(fetched({ records: Buffer.from("r") }));
  line.send("Fetch", 11, { topics }).answer(fetched({ errorCode: 1 }));
  line.send("Fetch", 11, { topics, sessionEpoch: 0 }).answer({ sessionId: 5 });
  line.send("Heartbeat", 4).answer({ errorCode: 27 });
  const telling = wire.exchanges();
  for (let i = 0; i < 511; i++) {
    line.send("Fetch", 11, { topics }).answer(fetched({}));
    line.send("Fetch", 11, { sessionId: 5, sessionEpoch: 1 + i }).answer({ sessionId: 5 });
    line.send("Heartbeat", 4).answer();
    line.send("ConsumerGroupHeartbeat", 1, { memberEpoch: 1 }).answer({ memberEpoch: 1 });
  }
  expect(wire.exchanges()).toEqual(telling);
});

test.each([
  { bytes: 20, count: 9 },
  { bytes: 99, count: 2 },
])("beyond the size limits %j, recorded traffic is unavailable until recording restarts", (limits) => {
  const recording = new TrafficRecorder({ ...limits, sweepCount: 9 });
  const times = { sentMs: 0, endedMs: 0, isForwarded: true, isInjected: false };
  const add = () =>
    recording.add("Produce", {
      connection: 0,
      broker: { id: 1, start: 1 },
      request: Buffer.alloc(10),
      response: null,
      ...times,
    });
  add();
  add();
  expect(recording.exchanges()).toHaveLength(2);
  add();
  expect(() => recording.exchanges()).toThrow("the history is incomplete");
  recording.forget();
  expect(recording.exchanges()).toEqual([]);
});
