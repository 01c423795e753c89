import { expect, test } from "vitest";
import {
  QUEUED_MAX,
  QUEUED_MAX_BYTES,
  RequestQueue,
} from "../../../../src/controller/zookeeper/client/request-queue.js";

const request = (xid: number, bytes = 10) => ({
  ...{ xid, frame: new Uint8Array(bytes), sentMs: -Infinity },
  onReply: () => undefined,
});

test("requests are sent in order, and draining returns all requests without a response", () => {
  const queue = new RequestQueue();
  for (let xid = 1; xid <= 5_000; xid++) queue.add(request(xid));
  for (let xid = 1; xid <= 3_000; xid++) expect(queue.send(7)?.xid).toBe(xid);
  expect(queue.complete(2)).toBeNull();
  for (let xid = 1; xid <= 2_000; xid++) expect(queue.complete(xid)).toMatchObject({ xid, sentMs: 7 });
  expect([queue.size, queue.inFlight]).toEqual([3_000, 1_000]);
  expect(queue.clear().map(({ xid }) => xid)).toEqual(Array.from({ length: 3_000 }, (_, i) => 2_001 + i));
  expect([queue.size, queue.inFlight, queue.send(9)]).toEqual([0, 0, null]);
});

test("the queue is limited by request count and by bytes", () => {
  const queue = new RequestQueue();
  queue.add(request(1, QUEUED_MAX_BYTES - 10));
  expect([queue.hasCapacityFor(10), queue.hasCapacityFor(11)]).toEqual([true, false]);
  queue.send(0);
  queue.complete(1);
  expect(queue.hasCapacityFor(QUEUED_MAX_BYTES)).toBe(true);
  for (let xid = 2; xid <= QUEUED_MAX + 1; xid++) queue.add(request(xid, 0));
  expect(queue.hasCapacityFor(0)).toBe(false);
});
