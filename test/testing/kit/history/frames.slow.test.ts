/** Handcrafted frames for cases that the npm clients do not produce: fetch sessions, topic ids and many records. */
import { expect, test } from "vitest";
import { uuid } from "../../../../src/platform/base/branded-id-types.js";
import { type ApiName, type Messages, messagesOf } from "../../../../src/protocol/wire/supported-apis.js";
import { encodeRequestFrame, encodeResponseFrame } from "../../../../src/protocol/wire/frame.js";
import type { Input } from "../../../../src/protocol/wire/message.js";
import { buildBatch } from "../../../../src/protocol/records/build-batch.js";
import type { Evidence, Exchange } from "../../../../src/testing/kit/recorded-traffic-types.js";
import { historyOf } from "../../../../src/testing/kit/history/build-and-verify.js";
import { violationsOf } from "./tamper.js";

const topicId = uuid("AAAAAAAAAAAAAAAAAAAAAQ");
let nowMs = 0;

function exchange<Name extends ApiName>(
  name: Name,
  request: Input<Messages<Name>["request"]>,
  response: Input<Messages<Name>["response"]> | null,
): Exchange {
  const messages = messagesOf(name);
  const [, version] = messages.request.versions;
  const frame = (parts: readonly Uint8Array[]) => Buffer.concat(parts).subarray(4);
  return {
    ...{
      connection: 0,
      broker: { id: 1, start: 1 },
      sentMs: nowMs++,
      endedMs: nowMs++,
      isForwarded: true,
      isInjected: false,
    },
    request: frame(
      encodeRequestFrame(messages.request, version, { correlationId: 0, clientId: "c" }, request as never),
    ),
    response:
      response &&
      frame(
        encodeResponseFrame(messages.request.key, version, 0, messages.response.encode(response as never, version)),
      ),
  };
}

/** All records are equal. */
function batch(count: number, baseOffset = 0): Uint8Array {
  return buildBatch(Array(count).fill({ key: null, value: Buffer.alloc(100), timestamp: 1 }), {
    baseOffset,
    leaderEpoch: 0,
  });
}

function produce(count: number, baseOffset: number | null, acks = -1): Exchange {
  const request = {
    acks,
    timeoutMs: 0,
    topicData: [{ topicId, partitionData: [{ index: 0, records: batch(count) }] }],
  };
  const partitionResponses = [{ index: 0, errorCode: 0, baseOffset: BigInt(baseOffset ?? 0) }];
  return exchange("Produce", request, baseOffset === null ? null : { responses: [{ topicId, partitionResponses }] });
}

/** @param from the fetch offset, or null to keep the session's previous offset */
function fetch(sessionEpoch: number, from: number | null, batches: readonly Uint8Array[] | null): Exchange {
  const topics = from === null ? [] : [{ topicId, partitions: [{ partition: 0, fetchOffset: BigInt(from) }] }];
  const partitions = [{ partitionIndex: 0, highWatermark: -1n, records: Buffer.concat(batches ?? []) }];
  const request = { sessionId: sessionEpoch === 0 ? 0 : 7, sessionEpoch, topics };
  return exchange("Fetch", request, batches && { sessionId: 7, responses: [{ topicId, partitions }] });
}

function evidence(exchanges: readonly Exchange[], batches: readonly Uint8Array[], end: number): Evidence {
  const log = { topic: "orders", topicId, partition: 0, leaderEpoch: 0, start: 0, end, lastStable: end };
  const settings = { isCompacted: false, hasRetention: false, acceptsDeadLetters: false, mayLose: false };
  return {
    ...{ exchanges, before: [], endsBefore: [], retained: [], advances: [], nowMs },
    ...{ producerExpirationMs: Infinity, offsetsRetentionMs: Infinity },
    after: [{ ...log, batches, aborted: [], uncommitted: [] }],
    topics: [{ name: "orders", id: topicId, createdMs: -Infinity, deletedMs: Infinity, ...settings }],
  };
}

const LOG = [0, 1, 2].map((offset) => batch(1, offset));
const three = () => [0, 1, 2].map((offset) => produce(1, offset));

test("a fetch session remembers the offset that a request does not list", () => {
  const session = (from: number) => evidence([...three(), fetch(0, 1, []), fetch(1, null, LOG.slice(from))], LOG, 3);
  expect(violationsOf(session(1))).toEqual({});
  expect(violationsOf(session(2))).toHaveProperty("poll-skip");
});

test("an offset in a session is not known after a request without a response", () => {
  const exchanges = [...three(), fetch(0, 0, []), fetch(1, 2, null), fetch(2, null, LOG.slice(2))];
  expect(violationsOf(evidence(exchanges, LOG, 3))).toEqual({});
});

test("equal batches are in the log at most as often as they were sent", () => {
  expect(violationsOf(evidence([produce(1, null), produce(1, 2), produce(1, null)], LOG, 3))).toEqual({});
  expect(violationsOf(evidence([produce(1, null), produce(1, 2)], LOG, 3))).toHaveProperty("duplicate");
});

test("records acknowledged after the logs were read need not be in them", () => {
  const early = evidence([produce(1, 0)], LOG.slice(0, 1), 1);
  expect(violationsOf({ ...early, exchanges: [...early.exchanges, produce(1, 1)] })).toEqual({});
});

test.each([1, -1])("a write with acks=%i that arrives while a restore completes is not lost", (acks) => {
  const restored = (log: Uint8Array, end: number) => ({
    ...evidence([produce(1, 0, acks), fetch(0, 0, [log])], [log], end),
    endsBefore: [{ topicId, partition: 0, end }],
  });
  expect(violationsOf(restored(batch(1), 1))).toEqual({});
  expect(violationsOf(restored(batch(2), 2))).toHaveProperty("lost-write");
});

test("requests that cannot be decoded are left out", () => {
  const broken = three().map((one, i) => ({ ...one, request: one.request.subarray(0, 3 + 10 * i) }));
  expect(historyOf(evidence(broken, [], 0)).map(({ f }) => f)).toEqual(["final-log", "over"]);
});

test("100,000 identical records, half of them unacknowledged, are distinguished", () => {
  const offsets = Array.from({ length: 5_000 }, (_, i) => 20 * i);
  const log = offsets.map((offset) => batch(20, offset));
  const exchanges = [...offsets.map((offset, i) => produce(20, i % 2 === 0 ? offset : null)), fetch(0, 0, log)];
  expect(violationsOf(evidence(exchanges, log, 100_000))).toEqual({});
});
