/** Each share group invariant reports a staged violation, and accepts the correct version of the same scenario. */
import { describe, expect, test } from "vitest";
import { uuid } from "../../../../src/platform/base/branded-id-types.js";
import type { Invariant } from "../../../../src/testing/simulator/invariants/invariant.js";
import { shareLock, shareSettled } from "../../../../src/testing/simulator/invariants/share-groups.js";
import { type AcknowledgeType, ACKNOWLEDGE_TYPES } from "../../../../src/testing/simulator/oracle/share-history.js";
import type { ClientPlan } from "../../../../src/testing/simulator/plan/plan-schema.js";
import type { ShareRequest } from "../../../../src/testing/simulator/probes/share-probe.js";
import { Stage, TOPIC } from "./staging.js";

const AT = { topicId: TOPIC, partition: 0 };
const GROUP = { kind: "share-group", group: "g", lockMs: 1_000, deliveryLimit: 2, isolation: "read-committed" };

/** Node 1 leads a partition with two committed records. The scenarios concern the first record. */
class Queue extends Stage {
  readonly row = { topic: "t", partition: 0, role: "leader", epoch: 0, start: 0, highWatermark: 2, isr: [1] };
  readonly connections = { a: { isReceiving: true }, b: { isReceiving: true } };
  #nowMs = 0;

  constructor(invariant: Invariant) {
    super(invariant, 3, {}, { clients: [GROUP as ClientPlan] }); // the probes read only these fields
    this.metadata([{ kind: "topic-made", topicId: uuid(TOPIC), name: "t" }]);
    this.append(1, [{ offset: 0 }, { offset: 1 }]);
    const node = this.run.cluster.node(1);
    const inspectReplicas = () => ({ partitions: [{ ...this.row }], image: this.probes.metadata.image });
    node.current = { process: { ended: false }, broker: { inspectReplicas } } as never;
    node.machine.clock.monotonicMs = () => this.#nowMs;
    this.probes.brokers.observe(node);
  }

  waits(ms: number): void {
    this.#nowMs += ms;
  }

  asks(member: "a" | "b", more: Partial<ShareRequest> = {}): ShareRequest {
    const connection = this.connections[member];
    const request = { node: 1, connection, group: "g", member, endsSession: false, acknowledged: [], ...more };
    this.probes.shares.onRequest.emit(request);
    return request;
  }

  gets(member: "a" | "b", count: number, node = 1): void {
    const acquired = [{ ...AT, first: 0, last: 0, count, batches: new Uint8Array(0) }];
    this.probes.shares.onResponse.emit({ request: this.asks(member, { node }), confirmed: [], acquired });
  }

  says(member: "a" | "b", verdict: AcknowledgeType, response: "confirmed" | "refused" = "confirmed"): void {
    const request = this.asks(member, {
      acknowledged: [{ ...AT, records: [{ offset: 0, type: ACKNOWLEDGE_TYPES[verdict] }] }],
    });
    this.probes.shares.onResponse.emit({ request, confirmed: response === "confirmed" ? [AT] : [], acquired: [] });
  }

  stores(start: number, range?: { readonly state: number; readonly count: number }): void {
    const ranges = range === undefined ? [] : [{ first: 0, last: 0, ...range }];
    this.probes.shares.onStored.emit({ ...AT, group: "g", start, ranges });
    this.event();
  }
}

type Story = readonly [name: string, violations: number, tell: (queue: Queue) => unknown];

describe("share-lock: a record locked by one member is delivered to another", () => {
  const renewed = (response: "confirmed" | "refused") => (queue: Queue) => {
    queue.waits(800);
    queue.says("a", "renew", response);
    queue.waits(800);
  };
  test.each<Story>([
    ["within its lock", 1, (queue) => queue.waits(900)],
    ["after its lock", 0, (queue) => queue.waits(1_000)],
    ["within a renewed lock", 1, renewed("confirmed")],
    ["after a renewal that was refused", 0, renewed("refused")],
    ["after its release", 0, (queue) => queue.says("a", "release")],
    ["after the holder has closed its session", 0, (queue) => queue.asks("a", { endsSession: true })],
    ["after the other has opened a session", 1, (queue) => queue.asks("b", { endsSession: true })],
    ["after the holder has lost its connection", 0, (queue) => (queue.connections.a.isReceiving = false)],
    ["in the next leader epoch", 0, (queue) => queue.row.epoch++],
  ])("%s: the invariant reports a violation only if the first member's lock is still valid", (_, violations, tell) => {
    const queue = new Queue(shareLock);
    queue.gets("a", 1);
    tell(queue);
    queue.gets("b", 2);
    expect(queue.violations).toHaveLength(violations);
  });

  test("by another leader, which is not a violation", () => {
    const queue = new Queue(shareLock);
    queue.gets("a", 1);
    queue.gets("b", 2, 2);
    expect([queue.violations, queue.points]).toEqual([[], ["record delivered again by another leader"]]);
  });

  test("after the first member's lock has expired, so that member may no longer acknowledge it", () => {
    const queue = new Queue(shareLock);
    queue.gets("a", 1);
    queue.waits(1_000);
    queue.gets("b", 2);
    queue.says("a", "accept", "refused");
    expect(queue.violations).toEqual([]);
    queue.says("a", "accept");
    expect(queue.violations).toHaveLength(1);
  });
});

describe.each([
  ["the start offset passes a record", (queue: Queue) => queue.stores(1)],
  ["a record is archived", (queue: Queue) => queue.stores(0, { state: 4, count: 1 })],
])("share-settled: %s", (_, settle) => {
  test.each<Story>([
    ["that was never delivered", 1, () => undefined],
    ["that was released", 1, (queue) => queue.says("a", "release")],
    ["that has a delivery left", 1, (queue) => queue.stores(0, { state: 0, count: 1 })],
    ["that has none left", 0, (queue) => queue.stores(0, { state: 0, count: 2 })],
    ["that was accepted", 0, (queue) => queue.says("a", "accept")],
    ["that was rejected", 0, (queue) => queue.says("a", "reject")],
    ["that was deleted just now", 0, (queue) => (queue.row.start = 1)],
  ])("%s", (_, violations, tell) => {
    const queue = new Queue(shareSettled);
    tell(queue);
    expect(queue.violations).toEqual([]);
    settle(queue);
    expect(queue.violations).toHaveLength(violations);
  });

  test.each([
    ["abort", 0],
    ["commit", 1],
  ] as const)("whose transaction ends with %s", (end, violations) => {
    const queue = new Queue(shareSettled);
    const [record, marker] = queue.probes.logs.partition(TOPIC, "t", 0).committed;
    Object.assign(record ?? {}, { transactional: true, producerId: 7 });
    Object.assign(marker ?? {}, { transactional: true, producerId: 7, control: true, end });
    settle(queue);
    expect(queue.violations).toHaveLength(violations);
  });
});
