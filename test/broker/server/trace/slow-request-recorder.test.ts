/** What a trace records about requests, with a clock that the test controls. */
import { beforeEach, describe, expect, test } from "vitest";
import { nodeId } from "../../../../src/platform/base/branded-id-types.js";
import type { Reply } from "../../../../src/broker/server/reply.js";
import { KEPT_MAX, SlowRequestRecorder } from "../../../../src/broker/server/trace/slow-request-recorder.js";
import {
  heldUp,
  slowest,
  stagesOf,
  totalMs,
  type Marks,
} from "../../../../src/broker/server/trace/request-stage-durations.js";
import type { AppendStages } from "../../../../src/broker/replication/leader/append-trace.js";
import type { Clock } from "../../../../src/platform/world/clock.js";
import type { Pause } from "../../../../src/platform/world/world.js";

const NOW = 1_000;
const marks = (more: Partial<Marks> = {}): Marks => ({
  cameMs: 0,
  begunMs: 1,
  foundMs: 1,
  respondedMs: 20,
  sentMs: 23,
  leftMs: 27,
  ...more,
});
const appended = (more: Partial<AppendStages> = {}): AppendStages => ({
  topic: "t",
  partition: 0,
  writtenMs: 3,
  syncedMs: 7,
  replicatedMs: 18,
  follower: nodeId(2),
  ...more,
});

describe("stages", () => {
  test("add up to the request's duration, counting only the later of two concurrent stages", () => {
    const stages = stagesOf(marks(), appended(), NOW);
    expect(stages).toEqual({ queueMs: 4, logMs: 2, syncMs: 4, followersMs: 15, answerMs: 2, sendMs: 4 });
    expect(heldUp(stages)).toMatchObject({ syncMs: 0, followersMs: 15 });
    expect(totalMs(stages)).toBe(27);
  });

  test("of a batch that awaits only the write include no fsync or follower time", () => {
    const stages = stagesOf(marks(), appended({ syncedMs: 0, replicatedMs: 0 }), NOW);
    expect(stages).toMatchObject({ logMs: 2, syncMs: 0, followersMs: 0, answerMs: 17 });
    expect(totalMs(stages)).toBe(27);
  });

  test("of a fetch exclude the wait for records", () => {
    const stages = stagesOf(marks({ foundMs: 16 }), null, NOW);
    expect(stages).toEqual({ queueMs: 4, logMs: 4, syncMs: 0, followersMs: 0, answerMs: 0, sendMs: 4 });
  });

  test("of an unfinished request end at the current time", () => {
    const open = marks({ respondedMs: Infinity, sentMs: Infinity, leftMs: Infinity });
    const stages = stagesOf(open, appended({ replicatedMs: Infinity }), NOW);
    expect(stages).toEqual({ queueMs: 1, logMs: 2, syncMs: 4, followersMs: NOW - 3, answerMs: 0, sendMs: 0 });
  });

  test("are those of the partition that took longest", () => {
    const [quick, slow, open] = [appended(), appended({ syncedMs: 19 }), appended({ replicatedMs: Infinity })];
    expect(slowest([quick, slow])).toBe(slow);
    expect(slowest([open, slow])).toBe(open);
    expect(slowest([])).toBeNull();
  });
});

describe("a recorder", () => {
  const PRODUCE = 0;
  const FETCH = 1;
  const client = { clientId: "c", host: "127.0.0.1" };
  let nowMs = 0;
  let busyMs = 0;
  let pause: (pause: Pause) => void;
  let recorder: SlowRequestRecorder;

  beforeEach(() => {
    nowMs = busyMs = 0;
    const clock = { nowMs: () => nowMs, wallMs: () => 5_000 + nowMs } as Clock;
    const watchThread = (onPause: typeof pause) => {
      pause = onPause;
      return { busyMs: () => busyMs, end: () => undefined };
    };
    recorder = new SlowRequestRecorder({ clock, watchThread }, 10);
  });

  /** Simulates a request that takes `ms` to answer. @returns the reply, which the caller must release */
  function request(ms: number, { apiKey = FETCH, parts = [new Uint8Array(1)] } = {}): Reply | undefined {
    const frame = new Uint8Array(50);
    recorder.came(frame);
    const trace = recorder.begin(apiKey, frame, client);
    nowMs += ms;
    const reply = trace?.onResponse({ parts, release: null, drop: false, throttleMs: 0 });
    reply?.trace?.sent();
    return reply;
  }

  test("keeps the slowest requests, and counts all requests", () => {
    const count = 3 * KEPT_MAX;
    for (let i = 0; i < count; i++) request(10 + ((i * 7) % count))?.release?.();
    request(9)?.release?.();
    const { kinds, requests } = recorder.end();
    expect(requests.map((one) => one.totalMs)).toEqual(Array.from({ length: KEPT_MAX }, (_, i) => 9 + count - i));
    expect(kinds[1]).toMatchObject({ apiKey: FETCH, count: BigInt(count + 1), slow: BigInt(count), maxMs: 9 + count });
  });

  test("separates overlapping garbage collections from other work, even if they are reported late", () => {
    busyMs = 100;
    const reply = request(20);
    busyMs = 112;
    pause({ fromMs: -3, toMs: 2 });
    reply?.release?.();
    pause({ fromMs: 15, toMs: 40 });
    expect(recorder.end().requests).toMatchObject([{ totalMs: 20, pausedMs: 7, busyMs: 5, atMs: 5_000n }]);
  });

  test("ignores requests without a response, and APIs other than Produce and Fetch", () => {
    request(50, { apiKey: PRODUCE, parts: [] });
    expect(recorder.begin(3, new Uint8Array(9), client)).toBeNull();
    expect(recorder.end()).toMatchObject({ requests: [], kinds: [{ count: 0n }, { count: 0n }] });
  });

  test("counts requests that are pending at the end if they are already slow", () => {
    recorder.begin(PRODUCE, new Uint8Array(70), client);
    recorder.begin(FETCH, new Uint8Array(70), client)?.waits();
    nowMs = 30;
    recorder.begin(PRODUCE, new Uint8Array(70), client);
    expect(recorder.end()).toMatchObject({
      requests: [{ isOpen: true, totalMs: 30, bytes: 70n }],
      kinds: [{ count: 1n }, {}],
    });
  });
});
