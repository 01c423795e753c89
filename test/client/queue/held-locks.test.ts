/** How a broker's response to acknowledgements affects the locks. */
import { expect, test } from "vitest";
import { NO_UUID } from "../../../src/platform/base/branded-id-types.js";
import { errorCode, type ErrorName } from "../../../src/protocol/wire/errors.js";
import { ShareAcknowledgeResponse } from "../../../src/protocol/wire/messages/79-share-acknowledge.js";
import { acknowledgementsOf } from "../../../src/client/queue/acknowledgements.js";
import type { Context } from "../../../src/client/queue/outage-tracker.js";
import { HeldLocks } from "../../../src/client/queue/held-locks.js";
import type { RecordView } from "../../../src/protocol/records/record-reader.js";

const LOCK_MS = 30_000;
const PLACE = { topic: "t", topicId: NO_UUID, partition: 0 };
const grantAt = (ms: number) => ({ askedMs: ms, respondedMs: ms, lockMs: LOCK_MS });

/** No timer fires, as in a thread that a job blocks. */
function holding(count: number) {
  const timers = new Map<number, () => void>();
  const after = (ms: number, run: () => void) => (timers.set(ms, run), { cancel: () => undefined });
  const context = { world: { clock: { after } } } as unknown as Context;
  const held = new HeldLocks(context, () => undefined);
  const deliveries = Array.from({ length: count }, (_, offset) => {
    const record = { offset, timestamp: 0, key: null, value: null, headers: [] } as unknown as RecordView;
    return { kind: "record", first: offset, last: offset, record, deliveryCount: 1 } as const;
  });
  const jobs = held.acquire(PLACE, deliveries, grantAt(0)).map(({ job }) => job);
  const respond = (atMs: number, error: ErrorName) => {
    const sent = acknowledgementsOf(held.locks, atMs);
    if (sent === null) throw new Error("there is something to send");
    const responses = [{ topicId: NO_UUID, partitions: [{ partitionIndex: 0, errorCode: errorCode(error) }] }];
    const response = ShareAcknowledgeResponse.decode(ShareAcknowledgeResponse.toBytes({ responses }, 2), 2);
    return held.acknowledged(sent, response, grantAt(atMs));
  };
  const batchesAt = (atMs: number) =>
    acknowledgementsOf(held.locks, atMs)?.topics[0]?.partitions[0]?.acknowledgementBatches;
  return { jobs, respond, held, timers, batchesAt };
}

test("an acknowledgement sent after lock expiry is unconfirmed: brokers accept any for a finished record", async () => {
  const { jobs, respond } = holding(2);
  const inTime = jobs[0]?.reject("mine");
  respond(1, "NONE");
  const late = jobs[1]?.reject("mine");
  respond(LOCK_MS, "NONE");
  expect([await inTime, await late, jobs[1]?.signal.reason]).toMatchObject([true, false, { code: "unconfirmed" }]);
});

test("offsets that a broker no longer tracks lose their locks, but do not end the loop", async () => {
  const { jobs, respond } = holding(2);
  const outcomes = Promise.all(jobs.map((job) => job.done()));
  expect(respond(1, "INVALID_REQUEST")).toEqual([]);
  expect([respond(2, "NONE"), respond(3, "INVALID_REQUEST")]).toEqual([[], []]);
  expect([await outcomes, jobs[1]?.signal.reason]).toMatchObject([[true, false], { code: "lock-lost" }]);
});

test("if the broker cannot delay a release, the job stays locked until it is due or the loop ends", () => {
  const { jobs, respond, held, timers, batchesAt } = holding(2);
  jobs[0]?.retryLater(50_000);
  jobs[1]?.retryLater(90_000);
  expect(batchesAt(1)).toBeUndefined();
  expect(batchesAt(LOCK_MS / 3)).toMatchObject([{ firstOffset: 0n, lastOffset: 1n, acknowledgeTypes: [4] }]);
  respond(LOCK_MS / 3, "NONE");
  timers.get(50_000)?.();
  expect(batchesAt(LOCK_MS / 2)).toMatchObject([{ lastOffset: 0n, acknowledgeTypes: [2] }]);
  respond(LOCK_MS / 2, "NONE");
  held.withholdNothing();
  expect(batchesAt(LOCK_MS / 2)).toMatchObject([{ firstOffset: 1n, acknowledgeTypes: [2] }]);
});
