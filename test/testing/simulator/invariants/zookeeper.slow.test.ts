/**
 * With staged ZooKeeper-elected controllers, each invariant reports a violation of its rule and accepts correct
 * behavior.
 */
import { expect, test } from "vitest";
import { nodeId, uuid } from "../../../../src/platform/base/branded-id-types.js";
import { ClusterImage } from "../../../../src/controller/metadata/image-implementation.js";
import { Publisher } from "../../../../src/controller/metadata/stream-to-brokers.js";
import { encodeBatch, type MetadataRecord } from "../../../../src/controller/metadata/records.js";
import { replay } from "../../../../src/controller/metadata/replay.js";
import { oneControllerFollowed, successorReadsAll } from "../../../../src/testing/simulator/invariants/zookeeper.js";
import type { SimNode } from "../../../../src/testing/simulator/cluster/node.js";
import type { WrittenBatch } from "../../../../src/controller/zookeeper/coordination/znode-log.js";
import { id, Stage, TOPIC } from "./staging.js";

const FOUNDED: readonly MetadataRecord[] = [
  { kind: "cluster", clusterId: "c" },
  { kind: "feature-level", level: 1 },
];
const made = (name: string, topic: string = TOPIC): readonly MetadataRecord[] => [
  { kind: "topic-made", topicId: uuid(topic), name },
];

/** The parts of a controller broker that the probes inspect. */
class Controller {
  readonly open: WrittenBatch[] = [];
  newest: ClusterImage | null = null;
  image = ClusterImage.empty;
  readonly publisher = new Publisher();
  readonly fence: { readonly epoch: number };
  /** The position of this controller's latest decision. */
  #decided = 0n;

  constructor(
    readonly stage: Stage,
    epoch: number,
  ) {
    this.fence = { epoch };
    this.#look();
  }

  /** @param read the metadata that the controller reads from ZooKeeper */
  begin(read: ClusterImage): void {
    this.image = this.newest = read.with({ position: BigInt(this.fence.epoch) << 32n });
    this.#decided = this.image.position;
    this.publisher.restored(this.image);
    this.#look();
  }

  decide(records: readonly MetadataRecord[]): void {
    this.open.push({ position: ++this.#decided, records });
    this.#look();
  }

  /** Notifies the controller that its oldest pending decision is committed. */
  commit(): void {
    const [batch] = this.open.splice(0, 1);
    if (batch === undefined) return;
    this.image = replay(this.image, batch.records, batch.position);
    this.publisher.applied(this.image, encodeBatch(batch.records));
    this.#look();
  }

  #look(): void {
    const current = { process: { ended: false }, zookeeper: { membership: { decisions: this } } };
    const node = { id: this.fence.epoch, current } as unknown as SimNode; // the probes read only these fields
    this.stage.probes.decisions.observe([node]);
  }
}

function founded(stage: Stage): Controller {
  const first = new Controller(stage, 1);
  first.begin(ClusterImage.empty);
  first.decide(FOUNDED);
  first.commit();
  return first;
}

test("successor-reads-all: the successor's read decides the outcome of a write whose response was lost", () => {
  for (const wasCommitted of [true, false]) {
    const stage = new Stage(successorReadsAll);
    const first = founded(stage);
    first.decide(made("unanswered"));
    expect(stage.probes.metadata.image.topicCount).toBe(0);
    expect(stage.probes.uncommitted.mayBeBehind).toBe(false); // this stage is configured for Raft coordination
    expect(stage.probes.decisions.mayBeBehind).toBe(true);
    const read = wasCommitted ? replay(first.image, made("unanswered"), first.image.position + 1n) : first.image;
    new Controller(stage, 2).begin(read);
    expect(stage.probes.metadata.image.topicCount).toBe(wasCommitted ? 1 : 0);
    expect(stage.probes.decisions.mayBeBehind).toBe(false);
    expect(stage.violations).toEqual([]);
    first.commit(); // the response arrives late
    expect(stage.violations).toEqual(wasCommitted ? [] : [expect.stringContaining("broker 1, which was replaced")]);
  }
});

test("successor-reads-all: a controller starts with less or more than the committed metadata", () => {
  const stage = new Stage(successorReadsAll);
  const first = founded(stage);
  first.decide(made("t"));
  first.commit();
  const second = new Controller(stage, 2);
  second.begin(replay(first.image, [{ kind: "topic-deleted", topicId: uuid(TOPIC) }], first.image.position + 1n));
  expect(stage.violations.splice(0)).toEqual([expect.stringContaining("broker 2 is elected and reads no topic t")]);
  new Controller(stage, 3).begin(replay(second.image, made("other", id(5)), second.image.position + 1n));
  expect(stage.violations).toEqual([expect.stringContaining("topic other, which was never created")]);
});

test("one-controller-followed: a broker's metadata differs from what was committed, or moves backwards", () => {
  const stage = new Stage(oneControllerFollowed);
  const first = founded(stage);
  const broker = { inspect: () => ({ image }) };
  let image = first.image;
  Object.assign(stage.run.cluster.node(1), { current: { process: { ended: false }, controller: null, broker } });
  const look = () => {
    stage.scan();
    stage.scan();
    return stage.violations.splice(0);
  };
  expect(look()).toEqual([]);
  const before = image;
  const given = (next: bigint): readonly MetadataRecord[] => [{ kind: "producer-ids", next, broker: nodeId(1) }];
  first.decide(given(5n));
  first.commit();
  image = replay(before, given(6n), first.image.position);
  expect(look()).toEqual([expect.stringContaining("differs from the committed metadata")]);
  image = before;
  expect(look()).toEqual([expect.stringContaining("goes back")]);
});
