/** The rate that a replication throttle allows, on a manual clock, and the replicas that are exempt from it. */
import { expect, test } from "vitest";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { ClusterImage } from "../../../src/controller/metadata/image-implementation.js";
import type { MetadataRecord } from "../../../src/controller/metadata/records.js";
import { replay } from "../../../src/controller/metadata/replay.js";
import {
  isCatchingUp,
  makeLeaderView,
  propose,
} from "../../../src/broker/replication/leader/isr-and-watermark-rules.js";
import { RateWindow, Throttle } from "../../../src/broker/replication/throttle.js";

const MIB = 1024 * 1024;

/**
 * Transfers `total` bytes in pieces, as fast as the throttle allows.
 * @returns the duration, and the most bytes sent in any second
 */
function moved(total: number, rate: number, piece: number): { readonly ms: number; readonly most: number } {
  const sent: { readonly atMs: number; readonly bytes: number }[] = [];
  let nowMs = 5_000;
  const throttle = new Throttle("follower", {
    self: nodeId(1),
    image: () => ClusterImage.empty,
    nowMs: () => nowMs,
    settings: { number: () => rate },
  });
  for (let left = total; left > 0;) {
    const bytes = Math.min(left, piece, Math.ceil(throttle.left()));
    if (bytes <= 0) {
      expect(throttle.waitMs()).toBeGreaterThan(0);
      nowMs += throttle.waitMs();
      continue;
    }
    throttle.record(bytes);
    sent.push({ atMs: nowMs, bytes });
    left -= bytes;
    nowMs += 1;
  }
  const inSecond = (from: number) =>
    sent.reduce((sum, { atMs, bytes }) => (atMs >= from && atMs < from + 1_000 ? sum + bytes : sum), 0);
  return { ms: nowMs - 5_000, most: Math.max(...sent.map(({ atMs }) => inSecond(atMs))) };
}

test.each([
  [100 * MIB, 10 * MIB, MIB],
  [60 * MIB, MIB, 10 * MIB],
  [600_000, 10_000, MIB],
])("%i bytes at %i B/s take the expected time", (total, rate, piece) => {
  const { ms, most } = moved(total, rate, piece);
  expect(ms).toBeGreaterThan((total / rate - 1.5) * 1_000);
  expect(ms).toBeLessThan((total / rate + 1.5) * 1_000);
  expect(most).toBeLessThanOrEqual(2.2 * rate); // the first second's quota is available immediately
});

test("bytes above the rate delay later transfers, and a rate of 0 blocks all transfers", () => {
  const window = new RateWindow();
  window.record(3_000, 0); // a batch is never split, so it can exceed the rate
  expect(window.left(1_000, 1_000)).toBe(-2_000);
  expect(window.waitMs(1_000, 100, 2_500)).toBe(600);
  expect(window.left(1_000, 3_500)).toBe(500);
  expect(window.left(1_000, 20_000)).toBe(1_000); // unused quota does not accumulate
  expect(new RateWindow().left(0, 0)).toBe(0);
  expect(new RateWindow().waitMs(0, 0, 0)).toBe(1_000);
});

test("the throttled replica list takes partition:broker pairs or a wildcard, and is ignored without a rate", () => {
  let image = ClusterImage.empty;
  const list = (value: string | null) => {
    const record: MetadataRecord = {
      kind: "config-changed",
      type: "topic",
      name: "t",
      changes: [{ name: "leader.replication.throttled.replicas", value }],
    };
    image = replay(image, [record], image.position + 1n);
  };
  const rates = new Map([["leader.replication.throttled.rate", 9223372036854775807]]);
  const throttle = new Throttle("leader", {
    self: nodeId(2),
    image: () => image,
    nowMs: () => 0,
    settings: { number: (name) => rates.get(name) ?? NaN },
  });
  expect(throttle.left()).toBe(Infinity);
  rates.set("leader.replication.throttled.rate", 1_000);
  expect(throttle.left()).toBe(1_000);
  const slowed = () => [0, 1, 2].filter((partition) => throttle.slows("t", partition));
  expect(slowed()).toEqual([]);
  list("0:1,1:2,2:12");
  expect(slowed()).toEqual([1]);
  list("*");
  expect(slowed()).toEqual([0, 1, 2]);
  list(null);
  expect(slowed()).toEqual([]);
});

test("a replica is not throttled if the high watermark waits for it or it could join the ISR immediately", () => {
  const replicas = [1, 2, 3].map(nodeId);
  const [leader = nodeId(1), member = leader, newcomer = leader] = replicas;
  const row = {
    replicas,
    directories: [],
    isr: [leader, member],
    leader,
    leaderEpoch: 1,
    partitionEpoch: 1,
    elr: [],
    lastKnownElr: [],
    adding: [newcomer],
    removing: [],
    recovering: false,
  };
  const view = makeLeaderView(leader, row as unknown as Parameters<typeof makeLeaderView>[1], {
    epochStart: 0,
    highWatermark: 100,
    minIsr: 1,
    nowMs: 0,
  });
  const slowed = () => replicas.filter((id) => isCatchingUp(view, id));
  expect(slowed()).toEqual([newcomer]);
  const follower = view.followers.get(newcomer);
  if (follower === undefined) throw new Error("it follows");
  follower.end = 100;
  expect(slowed()).toEqual([]);
  propose(view, replicas, 0);
  view.highWatermark = 120; // reached before the proposal; from now on the high watermark waits for all three replicas
  expect(slowed()).toEqual([]);
});
