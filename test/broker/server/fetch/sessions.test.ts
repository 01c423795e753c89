import { describe, expect, test } from "vitest";
import { NO_UUID, uuid } from "../../../../src/platform/base/branded-id-types.js";
import { FetchSessions, NEVER_SENT } from "../../../../src/broker/server/fetch/sessions.js";
import { MemoryShare } from "../../../../src/platform/world/memory-budget.js";
import type { FetchRequest } from "../../../../src/protocol/wire/messages/01-fetch.js";

const T = uuid("topic00000000000000000");

function ask(
  sessionId: number,
  sessionEpoch: number,
  partitions: readonly number[] = [],
  options: { forgotten?: readonly number[]; offset?: bigint; logStart?: bigint; byId?: boolean } = {},
): FetchRequest {
  const topic = options.byId === true ? { topic: "", topicId: T } : { topic: "t", topicId: NO_UUID };
  const listed = partitions.map((partition) => ({
    partition,
    currentLeaderEpoch: 0,
    fetchOffset: options.offset ?? 0n,
    lastFetchedEpoch: -1,
    logStartOffset: options.logStart ?? -1n,
    partitionMaxBytes: 1000,
    replicaDirectoryId: NO_UUID,
    highWatermark: 0n,
  }));
  return {
    clusterId: null,
    replicaId: -1,
    replicaState: { replicaId: -1, replicaEpoch: -1n },
    maxWaitMs: 0,
    minBytes: 0,
    maxBytes: 1000,
    isolationLevel: 0,
    sessionId,
    sessionEpoch,
    topics: partitions.length === 0 ? [] : [{ ...topic, partitions: listed }],
    forgottenTopicsData: options.forgotten === undefined ? [] : [{ ...topic, partitions: options.forgotten }],
    rackId: "",
  };
}

function cache(
  slots = 3,
  share?: MemoryShare,
): {
  resolve: (
    request: FetchRequest,
    options?: { version?: number; nowMs?: number; replica?: number | null },
  ) => ReturnType<FetchSessions["resolve"]>;
  sessions: FetchSessions;
} {
  let drawn = 0;
  const sessions = new FetchSessions(
    () => slots,
    () => ++drawn / 1000,
    share,
  );
  return {
    sessions,
    resolve: (request, options = {}) => sessions.resolve(request, { version: 12, nowMs: 0, replica: null, ...options }),
  };
}

test("consumers beyond the memory budget fetch without a session, and followers always get one", () => {
  const share = new MemoryShare("fetch-sessions", 2_500);
  const { resolve } = cache(10, share);
  expect(resolve(ask(0, 0, [0, 1, 2])).sessionId).not.toBe(0);
  expect(resolve(ask(0, 0, [0]))).toMatchObject({ error: "NONE", sessionId: 0, partitions: [{ partition: 0 }] });
  expect(resolve(ask(0, 0, [0, 1, 2, 3]), { replica: 2 }).sessionId).not.toBe(0);
  const later = { nowMs: 200_000 };
  const { sessionId } = resolve(ask(0, 0, [0, 1, 2]), later);
  expect(resolve(ask(sessionId, 1, [3], { forgotten: [0] }), later).error).toBe("NONE");
  expect(resolve(ask(sessionId, 2, [4]), later).error).toBe("FETCH_SESSION_ID_NOT_FOUND");
  expect(share.usedBytes).toBe(0);
  expect(share.peakBytes).toBeLessThanOrEqual(share.limitBytes);
});

describe("session id and epoch (KIP-227)", () => {
  test("0, -1: a full fetch without a session", () => {
    const { resolve, sessions } = cache();
    expect(resolve(ask(0, -1, [0, 1]))).toMatchObject({ error: "NONE", sessionId: 0, incremental: false });
    expect(sessions.count).toBe(0);
  });

  test("0, 0: a full fetch creates a session, which keeps all partitions while later requests list only changes", () => {
    const { resolve } = cache();
    const begun = resolve(ask(0, 0, [0, 1, 2]));
    expect(begun.sessionId).toBeGreaterThan(0);
    const next = resolve(ask(begun.sessionId, 1, [1, 3], { offset: 7n, forgotten: [2] }));
    expect(next).toMatchObject({ error: "NONE", sessionId: begun.sessionId, incremental: true });
    expect(next.partitions.map((one) => [one.partition, one.fetchOffset])).toEqual([
      [0, 0n],
      [1, 7n],
      [3, 7n],
    ]);
  });

  test("served partitions move to the end of the session's order", () => {
    const { resolve } = cache();
    const begun = resolve(ask(0, 0, [0, 1, 2]));
    begun.rotate?.(begun.partitions.slice(0, 1));
    expect(resolve(ask(begun.sessionId, 1)).partitions.map((one) => one.partition)).toEqual([1, 2, 0]);
  });

  test("id, 0: closes the session and creates another", () => {
    const { resolve, sessions } = cache();
    const first = resolve(ask(0, 0, [0]));
    const second = resolve(ask(first.sessionId, 0, [0]));
    expect(second.sessionId).not.toBe(first.sessionId);
    expect(sessions.count).toBe(1);
    expect(resolve(ask(first.sessionId, 1)).error).toBe("FETCH_SESSION_ID_NOT_FOUND");
  });

  test("id, -1: closes the session", () => {
    const { resolve, sessions } = cache();
    const begun = resolve(ask(0, 0, [0]));
    expect(resolve(ask(begun.sessionId, -1, [0])).sessionId).toBe(0);
    expect(sessions.count).toBe(0);
  });

  test.each([
    ["an unknown session id", (id: number) => ask(id + 1, 1), 12, "FETCH_SESSION_ID_NOT_FOUND"],
    ["an epoch without a session id", () => ask(0, 3), 12, "FETCH_SESSION_ID_NOT_FOUND"],
    ["an unexpected epoch", (id: number) => ask(id, 2), 12, "INVALID_FETCH_SESSION_EPOCH"],
    [
      "a topic id in a session that uses topic names",
      (id: number) => ask(id, 1, [0], { byId: true }),
      13,
      "FETCH_SESSION_TOPIC_ID_ERROR",
    ],
  ] as const)("%s is rejected", (_, request, version, error) => {
    const { resolve } = cache();
    const begun = resolve(ask(0, 0, [0]));
    expect(resolve(request(begun.sessionId), { version })).toMatchObject({ error, sessionId: 0, partitions: [] });
  });

  test("there are no sessions before version 7", () =>
    expect(cache().resolve(ask(0, 0, [0]), { version: 6 }).sessionId).toBe(0));
});

describe("a full session cache", () => {
  test("serves new fetches without a session, and evicts the oldest session after two idle minutes", () => {
    const { resolve, sessions } = cache(2);
    const first = resolve(ask(0, 0, [0]), { nowMs: 0 });
    resolve(ask(0, 0, [0]), { nowMs: 1 });
    expect(resolve(ask(0, 0, [0]), { nowMs: 2 }).sessionId).toBe(0);
    expect(resolve(ask(0, 0, [0]), { nowMs: 120_001 }).sessionId).toBeGreaterThan(0);
    expect(resolve(ask(first.sessionId, 1), { nowMs: 120_001 }).error).toBe("FETCH_SESSION_ID_NOT_FOUND");
    expect(sessions.count).toBe(2);
  });

  test("evicts a consumer's session for a follower, which has one session at a time", () => {
    const { resolve, sessions } = cache(1);
    resolve(ask(0, 0, [0]));
    const first = resolve(ask(0, 0, [0]), { replica: 2 });
    expect(first.sessionId).toBeGreaterThan(0);
    const second = resolve(ask(0, 0, [0]), { replica: 2 });
    expect(second.sessionId).toBeGreaterThan(0);
    expect(resolve(ask(first.sessionId, 1), { replica: 2 }).error).toBe("FETCH_SESSION_ID_NOT_FOUND");
    expect(sessions.count).toBe(1);
    expect(resolve(ask(0, 0, [0])).sessionId).toBe(0);
  });

  test("the log start offset is resent to a follower that reports a lower one than it was sent", () => {
    const { resolve } = cache();
    const { sessionId, partitions } = resolve(ask(0, 0, [0]), { replica: 2 });
    const [known] = partitions;
    if (known === undefined) throw new Error("it was listed");
    Object.assign(known, { sentHighWatermark: 5, sentLogStart: 5 });
    resolve(ask(sessionId, 1, [0], { logStart: 0n }), { replica: 2 });
    expect(known.sentLogStart).toBe(NEVER_SENT);
    known.sentLogStart = 5;
    resolve(ask(sessionId, 2, [0], { logStart: 5n }), { replica: 2 });
    expect(known.sentLogStart).toBe(5);
  });

  test("the high watermark is resent to a follower that repeats its fetch offset", () => {
    const { resolve } = cache();
    const { sessionId, partitions } = resolve(ask(0, 0, [0]), { replica: 2 });
    const [known] = partitions;
    if (known === undefined) throw new Error("it was listed");
    Object.assign(known, { sentHighWatermark: 5, fetchOffset: -1n });
    resolve(ask(sessionId, 1, [0]), { replica: 2 });
    expect(known.sentHighWatermark).toBe(5);
    resolve(ask(sessionId, 2, [0]), { replica: 2 });
    expect(known.sentHighWatermark).toBe(NEVER_SENT);
  });
});
