import { describe, expect, test } from "vitest";
import { epoch, nodeId, NO_UUID } from "../../../src/platform/base/branded-id-types.js";
import type { PartitionImage } from "../../../src/controller/metadata/image-interfaces.js";
import {
  advanceHighWatermark,
  makeLeaderView,
  maximalIsr,
  onFollowerFetch,
  onPartitionState,
  onProposalRejected,
  divergence,
  propose,
  settleIsr,
  wantedIsr,
  type LeaderView,
} from "../../../src/broker/replication/leader/isr-and-watermark-rules.js";

const [one, two, three] = [nodeId(1), nodeId(2), nodeId(3)];
const LAG = 30_000;

function image(change: Partial<PartitionImage> = {}): PartitionImage {
  return {
    topicId: NO_UUID,
    index: 0,
    replicas: [one, two, three],
    directories: [],
    isr: [one, two, three],
    elr: [],
    lastKnownElr: [],
    leader: one,
    leaderEpoch: epoch(5),
    partitionEpoch: 10,
    recovering: false,
    adding: [],
    removing: [],
    ...change,
  };
}

function leader(
  change: Partial<PartitionImage> = {},
  known: { epochStart?: number; highWatermark?: number; minIsr?: number } = {},
): LeaderView {
  return makeLeaderView(one, image(change), { epochStart: 0, highWatermark: 0, minIsr: 2, nowMs: 0, ...known });
}

function fetches(
  view: LeaderView,
  id: number,
  offset: number,
  options: { leaderEnd?: number; nowMs?: number; brokerEpoch?: bigint; registered?: bigint; logStart?: number } = {},
): boolean {
  const { brokerEpoch = 100n, registered = brokerEpoch } = options;
  return onFollowerFetch(
    view,
    { id: nodeId(id), brokerEpoch, registered },
    { offset, logStart: options.logStart ?? 0, leaderEnd: options.leaderEnd ?? 10, nowMs: options.nowMs ?? 0 },
  );
}

const rules = (change: { nowMs?: number; leaderStart?: number; leaderEnd?: number; ineligible?: number } = {}) => ({
  nowMs: change.nowMs ?? 0,
  lagMaxMs: LAG,
  leaderStart: change.leaderStart ?? 0,
  leaderEnd: change.leaderEnd ?? 10,
  isAlive: (id: number) => id !== change.ineligible,
  eligible: (id: number) => (id === change.ineligible ? null : 100n),
});

describe("while a replica outside the ISR is eligible", () => {
  test.each<Partial<PartitionImage>>([{ elr: [three] }, { unchecked: { replicas: [three], hasDiscarded: false } }])(
    "the leader commits nothing until the controller has accepted its ISR: %j",
    (outside) => {
      const view = leader({ isr: [one, two], ...outside });
      fetches(view, 2, 10);
      advanceHighWatermark(view, 10);
      expect([view.highWatermark, wantedIsr(view, rules())]).toEqual([0, [one, two]]);
      settleIsr(view, { isr: [one, two], partitionEpoch: 11, recovering: false });
      advanceHighWatermark(view, 10);
      expect([view.highWatermark, wantedIsr(view, rules())]).toEqual([10, null]);
    },
  );

  test("a lower min.insync.replicas commits nothing either, even if a response overtook the metadata", () => {
    const view = leader();
    settleIsr(view, { isr: [one], partitionEpoch: 11, recovering: false });
    onPartitionState(view, image({ isr: [one], elr: [two, three], partitionEpoch: 11 }));
    expect(wantedIsr(view, rules())).toBeNull();
    view.minIsr = 1;
    advanceHighWatermark(view, 10);
    expect([view.highWatermark, wantedIsr(view, rules())]).toEqual([0, [one]]);
  });
});

describe("the high watermark", () => {
  test.each([
    ["waits for the slowest member", [one, two, three], 10, { 2: 7, 3: 4 }, 4],
    ["does not wait for a replica outside the ISR", [one, two], 10, { 2: 7, 3: 4 }, 7],
    ["is bounded by the leader's own disk", [one, two, three], 5, { 2: 7, 3: 6 }, 5],
    ["waits for a member that has not fetched in this leader epoch", [one, two, three], 10, { 2: 7 }, 0],
    ["does not move below min.insync.replicas (KIP-966)", [one], 10, { 2: 7, 3: 7 }, 0],
  ])("%s", (_, isr, own, ends, expected) => {
    const view = leader({ isr });
    for (const [id, end] of Object.entries(ends)) fetches(view, Number(id), end);
    advanceHighWatermark(view, own);
    expect(view.highWatermark).toBe(expected);
  });

  test("never decreases", () => {
    const view = leader();
    fetches(view, 2, 7);
    fetches(view, 3, 7);
    advanceHighWatermark(view, 10);
    expect(view.highWatermark).toBe(7);
    fetches(view, 3, 2);
    advanceHighWatermark(view, 10);
    expect(view.highWatermark).toBe(7);
  });

  test("counts both the old and the proposed ISR until the change is decided (KIP-497)", () => {
    const view = leader({ isr: [one, two] });
    fetches(view, 2, 9);
    fetches(view, 3, 6);
    view.proposed = [one, two, three];
    expect(maximalIsr(view)).toEqual([one, two, three]);
    advanceHighWatermark(view, 10);
    expect(view.highWatermark).toBe(6);
  });
});

describe("a follower joins the ISR", () => {
  test.each([
    ["at the high watermark", 6, { highWatermark: 6, epochStart: 0 }, {}, [one, two, three]],
    ["not below the high watermark", 5, { highWatermark: 6, epochStart: 0 }, {}, null],
    ["not below the start of the leader epoch (KAFKA-7128)", 6, { highWatermark: 4, epochStart: 8 }, {}, null],
    ["at the start of the leader epoch", 8, { highWatermark: 4, epochStart: 8 }, {}, [one, two, three]],
    ["not while fenced or stopping (KIP-841)", 9, { highWatermark: 6, epochStart: 0 }, { ineligible: 3 }, null],
  ])("%s", (_, end, known, change, expected) => {
    const view = leader({ isr: [one, two] }, known);
    fetches(view, 2, 9);
    fetches(view, 3, end);
    expect(wantedIsr(view, rules(change))).toEqual(expected);
  });

  test("not while it has records that the leader has deleted, which would reappear if it became leader", () => {
    const view = leader({ isr: [one, two] });
    fetches(view, 2, 10, { logStart: 4 });
    fetches(view, 3, 10, { logStart: 3 });
    expect(wantedIsr(view, rules({ leaderStart: 4 }))).toBeNull();
    fetches(view, 3, 10, { logStart: 4 });
    expect(wantedIsr(view, rules({ leaderStart: 4 }))).toEqual([one, two, three]);
  });

  test("not with the broker epoch of an earlier registration (KIP-903)", () => {
    const view = leader({ isr: [one, two] });
    fetches(view, 2, 10);
    fetches(view, 3, 10, { brokerEpoch: 99n });
    expect(wantedIsr(view, rules())).toBeNull();
  });

  test("not on the basis of a fetch from before its removal", () => {
    const view = leader({ isr: [one, two, three] }, { highWatermark: 6, epochStart: 0 });
    fetches(view, 3, 6);
    const later = rules({ nowMs: 100_000 });
    fetches(view, 2, 10, { nowMs: 100_000 });
    propose(view, wantedIsr(view, later) ?? [], 100_000);
    settleIsr(view, { isr: [one, two], partitionEpoch: 11, recovering: false });
    expect(wantedIsr(view, later)).toBeNull();
    fetches(view, 3, 10, { nowMs: 100_000 });
    expect(wantedIsr(view, later)).toEqual([one, two, three]);
  });

  test("not while a change is in flight, or soon after a rejection", () => {
    const view = leader({ isr: [one, two] });
    fetches(view, 2, 10);
    fetches(view, 3, 10);
    view.proposed = [one, two, three];
    expect(wantedIsr(view, rules())).toBeNull();
    view.proposed = null;
    view.proposeAfterMs = 5;
    expect(wantedIsr(view, rules())).toBeNull();
    expect(wantedIsr(view, rules({ nowMs: 5 }))).toEqual([one, two, three]);
  });
});

describe("a follower leaves the ISR", () => {
  test("if it has not caught up for replica.lag.time.max.ms", () => {
    const view = leader();
    fetches(view, 2, 10, { nowMs: 1 });
    fetches(view, 3, 4, { nowMs: 1 });
    expect(wantedIsr(view, rules({ nowMs: LAG }))).toBeNull();
    expect(wantedIsr(view, rules({ nowMs: LAG + 1 }))).toEqual([one, two]);
  });

  test("not if it has just joined below the log end offset", () => {
    const view = leader({ isr: [one, two] }, { highWatermark: 5 });
    fetches(view, 2, 10, { nowMs: 100_000 });
    fetches(view, 3, 5, { nowMs: 100_000 }); // at the high watermark, but last fully caught up long ago
    propose(view, wantedIsr(view, rules({ nowMs: 100_000 })) ?? [], 100_000);
    settleIsr(view, { isr: [one, two, three], partitionEpoch: 11, recovering: false });
    expect(wantedIsr(view, rules({ nowMs: 100_000 + LAG }))).toBeNull();
    expect(wantedIsr(view, rules({ nowMs: 100_001 + LAG }))).toEqual([one, two]);
  });

  test("not if it has all records, however long ago it fetched", () => {
    const view = leader();
    fetches(view, 2, 10);
    fetches(view, 3, 10);
    expect(wantedIsr(view, rules({ nowMs: 10 * LAG }))).toBeNull();
  });

  test("not if each fetch reaches the leader's log end offset at the previous fetch", () => {
    const view = leader();
    fetches(view, 2, 10);
    for (let round = 0; round < 10; round++)
      fetches(view, 3, 10 * round, { leaderEnd: 10 * (round + 1), nowMs: (round * LAG) / 2 });
    expect(wantedIsr(view, rules({ nowMs: 5 * LAG, leaderEnd: 100 }))).not.toEqual([one, two]);
  });
});

describe("controller responses and metadata updates", () => {
  test("a stale update does not complete a later proposal", () => {
    const view = leader({ isr: [one, two] });
    settleIsr(view, { isr: [one], partitionEpoch: 11, recovering: false });
    view.proposed = [one, two];
    settleIsr(view, image({ isr: [one], partitionEpoch: 11 }));
    expect(view.proposed).toEqual([one, two]);
    settleIsr(view, image({ isr: [one, two], partitionEpoch: 12 }));
    expect(view).toMatchObject({ proposed: null, isr: [one, two], partitionEpoch: 12 });
  });

  test.each([
    ["REQUEST_TIMED_OUT", "retry", true],
    ["NOT_CONTROLLER", "retry", true],
    ["STALE_BROKER_EPOCH", "retry", true],
    ["INVALID_UPDATE_VERSION", "await-metadata", true],
    ["FENCED_LEADER_EPOCH", "await-metadata", true],
    ["UNKNOWN_TOPIC_ID", "await-metadata", true],
    ["INELIGIBLE_REPLICA", "dropped", false],
    ["INVALID_REQUEST", "dropped", false],
  ] as const)("after %s: %s, and the proposal stays pending: %s", (error, next, counts) => {
    const view = leader({ isr: [one, two] });
    view.proposed = [one, two, three];
    expect(onProposalRejected(view, 10, error)).toBe(next);
    expect(view.proposed !== null).toBe(counts);
  });

  test("a response that arrives after the metadata update changes nothing", () => {
    const view = leader({ isr: [one, two] });
    settleIsr(view, { isr: [one], partitionEpoch: 11, recovering: false });
    view.proposed = [one, two];
    expect(onProposalRejected(view, 10, "INELIGIBLE_REPLICA")).toBe("over");
    expect(view.proposed).toEqual([one, two]);
  });
});

test("a fetch on a superseded connection is ignored", () => {
  const view = leader();
  expect(fetches(view, 2, 4, { brokerEpoch: 101n })).toBe(true);
  expect(fetches(view, 2, 9, { brokerEpoch: 100n, registered: 101n })).toBe(false);
  expect(view.followers.get(two)?.end).toBe(4);
});

describe("divergence of a fetcher's log from the leader's", () => {
  const ours = (asked: number) =>
    asked < 2
      ? { epoch: asked, end: 0 }
      : asked < 4
        ? { epoch: 2, end: 20 }
        : asked === 4
          ? { epoch: 4, end: 30 }
          : { epoch: -1, end: -1 };
  test.each([
    ["same epoch, within it", { offset: 15, epoch: 2 }, null],
    ["same epoch, at its end", { offset: 20, epoch: 2 }, null],
    ["same epoch, beyond its end", { offset: 25, epoch: 2 }, { epoch: 2, end: 20 }],
    ["an epoch that the leader never had", { offset: 15, epoch: 3 }, { epoch: 2, end: 20 }],
    ["an epoch before the leader's first, at the log start offset", { offset: 0, epoch: 1 }, null],
    ["an epoch before the leader's first, beyond the log start offset", { offset: 5, epoch: 1 }, { epoch: 1, end: 0 }],
    ["no epoch to compare", { offset: 99, epoch: -1 }, null],
    ["a future epoch", { offset: 5, epoch: 9 }, { epoch: -1, end: -1 }],
  ])("%s", (_, reader, expected) => expect(divergence(ours, reader)).toEqual(expected));
});

test("a consumer in the compacted range does not diverge because its epoch is forgotten", () => {
  const endOfEpoch = () => ({ epoch: 0, end: 150 });
  expect(divergence(endOfEpoch, { offset: 145, epoch: 4 }, 145)).toBeNull();
  expect(divergence(endOfEpoch, { offset: 145, epoch: 4 }, 144)).toEqual({ epoch: 0, end: 150 });
  expect(divergence(endOfEpoch, { offset: 151, epoch: 4 }, 175)).toEqual({ epoch: 0, end: 150 });
});
