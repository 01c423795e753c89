import { beforeEach, expect, test } from "vitest";
import { nodeId, NO_UUID } from "../../../src/platform/base/branded-id-types.js";
import type { Coordination } from "../../../src/controller/coordination/broker-facing-interface.js";
import { FetchSessionHandler } from "../../../src/broker/replication/follower/fetch-session-handler.js";
import { FollowedPartition } from "../../../src/broker/replication/follower/followed-partition.js";
import type { FollowerThrottle } from "../../../src/broker/replication/throttle.js";
import { ReplicaChangeNotifier } from "../../../src/broker/replication/replica-change-notifier.js";
import type { Replica } from "../../../src/broker/replication/replica.js";
import type { World } from "../../../src/platform/world/world.js";

const WAIT_MS = 500;
let nowMs: number;
/** Bytes that throttled replicas may still fetch, or Infinity without a throttle. */
let left: number;
let signal: ReplicaChangeNotifier;
let partitions: Map<string, FollowedPartition>;
let session: FetchSessionHandler;

beforeEach(() => {
  nowMs = 1_000;
  left = Infinity;
  signal = new ReplicaChangeNotifier();
  partitions = new Map();
  const throttle = { left: () => left, slowsReplica: () => true, waitMs: () => 100 };
  session = new FetchSessionHandler(
    {
      world: { clock: { nowMs: () => nowMs } } as World, // a session uses only the clock
      coordination: { brokerEpoch: 7n } as Coordination,
      nodeId: nodeId(2),
      settings: { number: (name) => (name === "replica.fetch.wait.max.ms" ? WAIT_MS : 1_000) },
      throttle: throttle as unknown as FollowerThrottle,
    },
    partitions,
  );
});

/** Adds a replica whose log end offset starts at 0 and is advanced by the test. */
function follow(partition: number): { one: FollowedPartition; end: number; busy: boolean; durable: boolean } {
  const state = { end: 0, busy: false, durable: true };
  const key = `${NO_UUID}/${partition}`;
  const replica = {
    key,
    epoch: 3,
    isCorrupt: false,
    log: { topicId: NO_UUID, partition, durableStart: 0, space: { level: "ample" } },
    get busy() {
      return state.busy;
    },
    get nextFetch() {
      return state.durable ? { offset: state.end, lastEpoch: 3 } : null;
    },
  } as unknown as Replica;
  const one = new FollowedPartition(replica, signal, session.mark);
  partitions.set(key, one);
  session.mark(one);
  return Object.assign(state, { one });
}

function unfollow({ one }: { readonly one: FollowedPartition }): void {
  partitions.delete(one.replica.key);
  session.remove(one);
  one.leave();
}

/** Builds one request and applies an empty response. */
function round(sessionId = 9): { listed: string[]; forgotten: string[]; maxWaitMs: number } | null {
  const request = session.nextRequest();
  if (request === null) return null;
  session.onReply(sessionId);
  session.onProcessed();
  return {
    listed: request.listed.map(({ partition, at }) => `${partition} at ${at.offset}`),
    forgotten: request.forgotten.map((key) => key.slice(key.indexOf("/") + 1)),
    maxWaitMs: request.maxWaitMs,
  };
}

test("the first request lists all partitions, and later requests only partitions whose position changed", () => {
  const [a, b] = [follow(0), follow(1)];
  expect(round()).toEqual({ listed: ["0 at 0", "1 at 0"], forgotten: [], maxWaitMs: WAIT_MS });
  a.end = 5;
  for (const { one } of [a, b]) signal.emit(one.replica);
  expect(round()).toEqual({ listed: ["0 at 5"], forgotten: [], maxWaitMs: WAIT_MS });
  expect(round()).toEqual({ listed: [], forgotten: [], maxWaitMs: WAIT_MS });
});

test("a partition with unsynced records stays in the session unlisted, and shortens the fetch wait until it is synced", () => {
  const [a] = [follow(0), follow(1)];
  round();
  Object.assign(a, { end: 5, durable: false });
  signal.emit(a.one.replica);
  expect(round()).toEqual({ listed: [], forgotten: [], maxWaitMs: 20 });
  nowMs += 400;
  expect(round()).toEqual({ listed: [], forgotten: [], maxWaitMs: 100 });
  a.durable = true;
  expect(round()).toEqual({ listed: ["0 at 5"], forgotten: [], maxWaitMs: WAIT_MS });
});

test("a partition that is removed and added again is both forgotten and listed in the next request", () => {
  const [a] = [follow(0), follow(1)];
  round();
  unfollow(a);
  follow(0).end = 3;
  expect(round()).toEqual({ listed: ["0 at 3"], forgotten: ["0"], maxWaitMs: WAIT_MS });
  expect(round()).toEqual({ listed: [], forgotten: [], maxWaitMs: WAIT_MS });
});

test("a partition with an error is omitted during a backoff, and then listed again", () => {
  const [a] = [follow(0), follow(1)];
  round();
  a.one.delay(nowMs);
  session.forget(a.one.replica.key);
  session.mark(a.one);
  expect(round()).toEqual({ listed: [], forgotten: ["0"], maxWaitMs: 50 });
  nowMs += 50;
  expect(round()).toEqual({ listed: ["0 at 0"], forgotten: [], maxWaitMs: WAIT_MS });
});

test("a truncated partition is listed again, even if its fetch offset is unchanged", () => {
  const a = follow(0);
  round();
  a.busy = true;
  session.listAgain(a.one.replica.key);
  expect(round()).toBeNull(); // no other partition needs fetching
  a.busy = false;
  signal.emit(a.one.replica);
  expect(round()).toMatchObject({ listed: ["0 at 0"] });
});

test("without a session, a partition that has received records comes last in the next request", () => {
  const [a] = [follow(0), follow(1), follow(2)];
  const listed = () => session.nextRequest()?.listed.map(({ partition }) => partition);
  expect(listed()).toEqual([0, 1, 2]);
  session.onReply(0);
  for (const one of partitions.values()) session.mark(one);
  session.markLast(a.one);
  session.onProcessed();
  expect(listed()).toEqual([1, 2, 0]);
});

test("a full fetch follows a rejected session or a new connection", () => {
  follow(0);
  expect(round(0)).toMatchObject({ listed: ["0 at 0"] });
  expect(round(0)).toMatchObject({ listed: ["0 at 0"] });
  expect(round(9)).toMatchObject({ listed: ["0 at 0"] });
  expect(round()).toMatchObject({ listed: [] });
  session.reset();
  expect(round()).toMatchObject({ listed: ["0 at 0"], forgotten: [] });
});

test("an exhausted throttle removes even unchanged replicas from the session; later they share the remaining quota", () => {
  follow(0);
  follow(1);
  round();
  left = 0;
  expect(round()).toEqual({ listed: [], forgotten: ["0", "1"], maxWaitMs: 100 });
  expect(round()).toBeNull();
  left = 600;
  expect(round()).toEqual({ listed: ["0 at 0"], forgotten: [], maxWaitMs: 100 });
  left = 600;
  expect(round()).toEqual({ listed: ["1 at 0"], forgotten: [], maxWaitMs: WAIT_MS });
});
