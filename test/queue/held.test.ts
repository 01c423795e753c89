/** What a broker's response to answers means for their locks. */
import { expect, test } from "vitest";
import { NO_UUID } from "../../src/base/ids.js";
import { errorCode, type ErrorName } from "../../src/protocol/errors.js";
import { ShareAcknowledgeResponse } from "../../src/protocol/messages/79-share-acknowledge.js";
import { acknowledgementsOf } from "../../src/queue/acknowledgements.js";
import type { Context } from "../../src/queue/context.js";
import { HeldLocks } from "../../src/queue/held.js";
import type { RecordView } from "../../src/records/record.js";

const LOCK_MS = 30_000;
const PLACE = { topic: "t", topicId: NO_UUID, partition: 0 };
const grantAt = (ms: number) => ({ askedMs: ms, answeredMs: ms, lockMs: LOCK_MS });

/** No timer fires, as in a thread that a job blocks. */
function holding(count: number) {
  const context = { world: { clock: { after: () => ({ cancel: () => undefined }) } } } as unknown as Context;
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
  return { jobs, respond };
}

test("an answer that leaves after its lock has ended is not confirmed: brokers accept any for a record that is finished", async () => {
  const { jobs, respond } = holding(2);
  const inTime = jobs[0]?.reject("mine");
  respond(1, "NONE");
  const late = jobs[1]?.reject("mine");
  respond(LOCK_MS, "NONE");
  expect([await inTime, await late, jobs[1]?.signal.reason]).toMatchObject([true, false, { code: "unconfirmed" }]);
});

test("offsets that a broker no longer knows cost their locks, not the loop", async () => {
  const { jobs, respond } = holding(2);
  const outcomes = Promise.all(jobs.map((job) => job.done()));
  expect(respond(1, "INVALID_REQUEST")).toEqual([]);
  expect([respond(2, "NONE"), respond(3, "INVALID_REQUEST")]).toEqual([[], []]);
  expect([await outcomes, jobs[1]?.signal.reason]).toMatchObject([[true, false], { code: "lock-lost" }]);
});
