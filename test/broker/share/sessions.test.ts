/** Share sessions, and the requests that ShareFetch and ShareAcknowledge reject. */
import { afterEach, expect, test } from "vitest";
import { uuid } from "../../../src/platform/base/branded-id-types.js";
import { ALLOW_ALL } from "../../../src/broker/server/authorizer.js";
import { toRuns } from "../../../src/broker/server/share/acknowledgements.js";
import { SESSION_PARTITIONS_MAX } from "../../../src/broker/share/sessions.js";
import { ShareCluster } from "./leader.js";

let cluster: ShareCluster | null = null;

async function start(options: Parameters<typeof ShareCluster.make>[0] = {}) {
  const made = (cluster = await ShareCluster.make(options));
  await made.produce(2);
  return { cluster: made, a: made.member("a"), b: made.member("b") };
}

afterEach(async () => {
  expect(cluster?.hand.sim.halts ?? []).toEqual([]);
  await cluster?.hand.end();
  cluster = null;
});

test("ShareFetch and ShareAcknowledge share one session epoch, and only ShareFetch opens a session", async () => {
  const { a } = await start();
  expect(await a.fetch({ shareSessionEpoch: 1 })).toBe("SHARE_SESSION_NOT_FOUND");
  expect(await a.fetch({ shareSessionEpoch: -1 })).toBe("SHARE_SESSION_NOT_FOUND");
  expect(await a.acknowledge([], { shareSessionEpoch: 0 })).toBe("INVALID_SHARE_SESSION_EPOCH");
  expect(await a.fetch({ shareSessionEpoch: 0, acks: [[0, 0, "accept"]] })).toBe("INVALID_REQUEST");
  expect([await a.fetch(), await a.acknowledge([[0, 0, "accept"]]), await a.fetch()]).toEqual(["0-1×1", "NONE", ""]);
  expect(await a.fetch({ shareSessionEpoch: 2 })).toBe("INVALID_SHARE_SESSION_EPOCH");
  expect(await a.fetch()).toBe("");
});

test.each(["ShareFetch", "ShareAcknowledge"])("a final %s acknowledges, and releases the rest", async (api) => {
  const { a, b } = await start();
  await a.fetch();
  const acks = [[0, 0, "accept"]] as const;
  await (api === "ShareFetch"
    ? a.fetch({ acks, shareSessionEpoch: -1 })
    : a.acknowledge(acks, { shareSessionEpoch: -1 }));
  expect([await b.fetch(), await a.fetch()]).toEqual(["1-1×2", "SHARE_SESSION_NOT_FOUND"]);
});

test("a lost connection releases its member's records, unless the member has a new session by then", async () => {
  const { cluster, a, b } = await start();
  await a.fetch();
  const onOldConnection = a.fetch({ maxWaitMs: 20_000 });
  const again = cluster.member("a");
  expect([await again.fetch(), await onOldConnection]).toEqual(["", ""]);
  a.disconnect();
  expect(await b.fetch()).toBe("");
  const waiting = b.fetch({ maxWaitMs: 1_000 });
  again.disconnect();
  expect(await waiting).toBe("0-1×2");
});

test("a response lists only changed partitions, and no forgotten partition", async () => {
  const { cluster, a } = await start({ partitions: 2 });
  const listed = () => a.response?.responses.flatMap(({ partitions }) => partitions.map((one) => one.partitionIndex));
  await a.fetch();
  expect(listed()).toEqual([0, 1]);
  await cluster.produce(1, { partition: 1 });
  await a.fetch({ forgottenTopicsData: [{ topicId: cluster.topicId, partitions: [1] }] });
  expect(listed()).toEqual([]);
  expect(await a.fetch({ topics: [{ topicId: cluster.topicId, partitions: [{ partitionIndex: 1 }] }] })).toBe(
    "1:0-0×1",
  );
});

test("unknown partitions get their errors, and do not keep the others from waiting", async () => {
  const { cluster, a } = await start();
  const topics = [
    { topicId: cluster.topicId, partitions: [{ partitionIndex: 0 }, { partitionIndex: 7 }] },
    { topicId: uuid("ZeXe46VvwiynJppx4Dodeg"), partitions: [{ partitionIndex: 0 }] },
  ];
  expect(await a.fetch({ topics })).toBe("0-1×1 7:UNKNOWN_TOPIC_OR_PARTITION UNKNOWN_TOPIC_ID");
  const beganMs = cluster.hand.sim.nowMs;
  await a.fetch({ maxWaitMs: 500 });
  expect(cluster.hand.sim.nowMs - beganMs).toBeCloseTo(500, -1);
});

test("sessions and their partitions have limits", async () => {
  const { cluster, a, b } = await start();
  cluster.settings.set("group.share.max.share.sessions", 1);
  await a.fetch();
  const beganMs = cluster.hand.sim.nowMs;
  expect(await b.fetch({ shareSessionEpoch: 0, maxWaitMs: 500 })).toBe("SHARE_SESSION_LIMIT_REACHED");
  expect(cluster.hand.sim.nowMs - beganMs).toBeCloseTo(500, -1);
  const partitions = Array.from({ length: SESSION_PARTITIONS_MAX + 1 }, (_, partitionIndex) => ({ partitionIndex }));
  expect(await a.fetch({ topics: [{ topicId: cluster.topicId, partitions }] })).toBe("INVALID_REQUEST");
  expect(await b.fetch()).toBe("0-1×2");
});

test("all sessions together have a limit of partitions", async () => {
  const { cluster, a, b } = await start();
  cluster.settings.set("group.share.max.share.sessions", 2);
  const partitions = Array.from({ length: SESSION_PARTITIONS_MAX }, (_, partitionIndex) => ({ partitionIndex }));
  await a.fetch({ topics: [{ topicId: cluster.topicId, partitions }], maxRecords: 0 });
  expect([await b.fetch(), cluster.share().sessions.count]).toEqual(["SHARE_SESSION_LIMIT_REACHED", 1]);
  a.disconnect();
  expect(await cluster.member("b").fetch()).toBe("0-1×1");
});

test("invalid requests are rejected", async () => {
  const { cluster, a } = await start();
  for (const wrong of [
    { groupId: null },
    { memberId: "" },
    { memberId: "x".repeat(37) },
    { isRenewAck: true },
    { shareAcquireMode: 2 },
  ])
    expect(await cluster.member("a").fetch(wrong)).toBe("INVALID_REQUEST");
  await a.fetch();
  expect(await a.acknowledge([[0, 0, "renew"]], { isRenewAck: false })).toBe("INVALID_REQUEST");
  const renewal = { isRenewAck: true, maxWaitMs: 0, minBytes: 0, maxBytes: 0, maxRecords: 0 };
  expect(await a.fetch({ ...renewal, acks: [[0, 0, "renew"]] })).toBe("");
  cluster.configure({ "share.renew.acknowledge.enable": "false" });
  expect(await a.acknowledge([[0, 0, "renew"]])).toBe("INVALID_RECORD_STATE");
});

test("per-offset acknowledgement types are merged into ranges, and invalid batches are reported", () => {
  const runs = (...batches: readonly (readonly [bigint, bigint, ...number[]])[]) =>
    toRuns(
      batches.map(([firstOffset, lastOffset, ...acknowledgeTypes]) => ({
        firstOffset,
        lastOffset,
        acknowledgeTypes,
        reason: null,
        delayMs: 0,
      })),
      false,
    );
  expect(runs([3n, 6n, 1, 1, 0, 3], [9n, 20n, 2])).toMatchObject([
    { first: 3, last: 4, type: "accept" },
    { first: 5, last: 5, type: "gap" },
    { first: 6, last: 6, type: "reject" },
    { first: 9, last: 20, type: "release" },
  ]);
  for (const wrong of [
    runs([2n, 1n, 1]),
    runs([5n, 6n, 1], [1n, 2n, 1]),
    runs([1n, 1n]),
    runs([1n, 3n, 1, 1]),
    runs([1n, 1n, 5]),
    runs([-5n, 1n, 1]),
  ])
    expect(wrong).toBeTypeOf("string");
});

test("the group and each topic need READ, even after the session has opened", async () => {
  const { cluster, a } = await start();
  const deny = (denied: string) =>
    (cluster.authorizer = { ...ALLOW_ALL, allows: (_who, _operation, type) => type !== denied });
  await a.fetch({ maxRecords: 0 });
  deny("topic");
  expect(await a.fetch({ acks: [[0, 0, "accept"]] })).toBe(
    "TOPIC_AUTHORIZATION_FAILED acks=TOPIC_AUTHORIZATION_FAILED",
  );
  deny("");
  expect(await a.fetch()).toBe("0-1×1");
  deny("topic");
  expect(await a.acknowledge([[0, 0, "accept"]])).toBe("TOPIC_AUTHORIZATION_FAILED");
  expect((await cluster.describeHeld()).partitions).toEqual([]);
  deny("group");
  expect([await a.fetch(), await a.acknowledge([])]).toEqual(Array(2).fill("GROUP_AUTHORIZATION_FAILED"));
  expect((await cluster.describeHeld()).errorCode).toBe(30);
});

test("beyond its quota a member is throttled: its acknowledgements count, and it acquires nothing", async () => {
  const { cluster, a } = await start();
  const changes = [{ name: "consumer_byte_rate", value: "1000" }];
  cluster.hand.write([{ kind: "security-changed", type: "client", name: "client", changes }]);
  cluster.services.get(1)?.quotas.update(cluster.hand.image);
  await a.fetch();
  await cluster.produce(1, { bytes: 20_000 });
  expect(await a.fetch({ acks: [[0, 1, "accept"]] })).toBe("");
  expect(a.throttleMs).toBeGreaterThan(0);
  expect(cluster.coordinator.states.get(0)?.startOffset).toBe(2);
  await cluster.hand.sim.sleep(12_000);
  expect(await a.fetch()).toBe("2-2×1");
});

test("below their feature level share groups are rejected", async () => {
  const { a } = await start({ level: 3 });
  expect(await a.fetch()).toBe("UNSUPPORTED_VERSION");
});
