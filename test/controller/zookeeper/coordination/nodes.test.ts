/**
 * A new controller reads back what its predecessor wrote, for any sequence of decisions, even if the last decision was
 * only partly written.
 */
import { describe, expect, test } from "vitest";
import { nodeId } from "../../../../src/platform/base/branded-id-types.js";
import { resumeInterrupted } from "../../../../src/controller/coordination/decide/broker-lifecycle-records.js";
import { START } from "../../../../src/controller/coordination/decide/partition-change.js";
import { ChangeLog, changesBetween } from "../../../../src/controller/metadata/change-log.js";
import { checkImage } from "../../../../src/controller/metadata/image-invariants.js";
import type { ClusterImage } from "../../../../src/controller/metadata/image-implementation.js";
import { replicationFactor } from "../../../../src/controller/metadata/image-interfaces.js";
import { decodeBatch, encodeBatch, type MetadataRecord } from "../../../../src/controller/metadata/records.js";
import { replay } from "../../../../src/controller/metadata/replay.js";
import { schemaIdFloor } from "../../../../src/controller/metadata/schema-id-reuse-prevention.js";
import { loadMetadata } from "../../../../src/controller/zookeeper/coordination/load-metadata.js";
import {
  brokerPath,
  CONTROLLER_EPOCH,
  PARENT_ZNODES,
  topicPath,
} from "../../../../src/controller/zookeeper/coordination/paths.js";
import {
  create,
  transactionsOf,
} from "../../../../src/controller/zookeeper/coordination/metadata-diff-to-transactions.js";
import type { Fence } from "../../../../src/controller/zookeeper/coordination/znode-log.js";
import type { Change } from "../../../../src/controller/zookeeper/wire/messages.js";
import { RandomRun } from "../../coordination/random-run.js";
import { TreeClient } from "../tree-client.js";

const FENCE: Fence = { epoch: 7, version: 0 };

/** A random controller run that writes its decisions to the znode tree. */
class Written extends RandomRun {
  client: TreeClient | null = null;
  batched = true;
  transactions = 0;
  /** The number of transactions that are still written before the controller crashes. */
  left = Infinity;

  prepare(): void {
    const client = new TreeClient();
    for (const path of [...PARENT_ZNODES, CONTROLLER_EPOCH]) client.now([create(path)]);
    this.client = client;
    const { image } = this;
    this.write(image.with({ featureLevel: 0 }), image, new ChangeLog());
  }

  override commit(records: readonly MetadataRecord[]): void {
    const before = this.image;
    super.commit(records);
    // The first batch is committed before the `client` field is initialized.
    if (records.length === 0 || (this.client ?? null) === null) return;
    const changes = new ChangeLog();
    replay(before, decodeBatch(encodeBatch(records)), before.position + 1n, changes);
    this.write(before, this.image, changes);
  }

  write(before: ClusterImage, after: ClusterImage, changes: ChangeLog): void {
    for (const one of transactionsOf(before, after, changes, { controllerEpoch: 7, batched: this.batched })) {
      this.transactions++;
      if (this.left-- <= 0) continue;
      expect(this.client?.now(one)).toMatchObject({ ok: true });
    }
  }

  /**
   * Loads the metadata after creating a znode for each unfenced broker, with the broker's epoch as its creation zxid.
   */
  async load(): Promise<ClusterImage> {
    const client = this.client as TreeClient;
    for (const broker of this.image.brokers()) {
      if (broker.fenced) continue;
      client.zxid = broker.epoch - 1n;
      client.now([create(brokerPath(broker.id))]);
    }
    client.zxid = 1_000_000n;
    return loadMetadata({ yield: () => Promise.resolve() }, client, FENCE, "c");
  }
}

/** Clears the `stopping` flag, which znodes do not store: a stopping broker reports it again. */
function rested(image: ClusterImage): ClusterImage {
  return image.with({ brokerList: image.brokers().map((one) => ({ ...one, stopping: false })) });
}

/** Compares everything except partitions, which are compared one by one. */
function differences(a: ClusterImage, b: ClusterImage) {
  const { topicsCreated, topicsDeleted, brokers, configs } = changesBetween(rested(a), rested(b));
  return [...topicsCreated, ...topicsDeleted.keys(), ...brokers, ...configs];
}

function rowsOf(image: ClusterImage, topic: string) {
  const found = image.topic(topic);
  return Array.from({ length: found?.partitionCount ?? 0 }, (_, i) => found?.partition(i));
}

describe.each([true, false])("many znodes in a transaction: %s", (batched) => {
  test.each(Array.from({ length: 12 }, (_, i) => i + 1))(
    "controller decisions are read back unchanged, seed %i",
    async (seed) => {
      const run = new Written({ "min.insync.replicas": String(1 + (seed % 3)) });
      run.draws = seed * 104_729;
      run.batched = batched;
      run.prepare();
      for (let i = 0; i < 120; i++) run.step();
      const loaded = await run.load();
      checkImage(loaded);
      for (const topic of run.image.topics())
        expect(rowsOf(loaded, topic.name), topic.name).toEqual(rowsOf(run.image, topic.name));
      expect(differences(run.image, loaded)).toEqual([]);
      expect(loaded.position > run.image.position).toBe(true);
      expect(run.transactions).toBeGreaterThan(10);
    },
  );
});

describe("a controller that crashed in the middle", () => {
  test.each(Array.from({ length: 30 }, (_, i) => i + 1))(
    "of any decision leaves a cluster that can continue, seed %i",
    async (seed) => {
      const run = new Written({ "min.insync.replicas": String(1 + (seed % 3)) });
      run.draws = seed * 7_919;
      run.batched = false;
      run.prepare();
      for (let i = 0; i < 40; i++) run.step();
      for (run.left = 1 + (seed % 4); run.left >= 0;) {
        const before = run.transactions;
        run.step();
        // Retry, because the crash would fall between two decisions.
        if (run.left === 0 && run.transactions > before) run.left = 1 + (seed % 4);
      }
      let image = await run.load();
      checkImage(image, false);
      for (const { id } of image.brokers()) {
        const { records } = resumeInterrupted(image, id, { from: START, limit: Infinity }, run.context);
        if (records.length > 0) image = replay(image, records, image.position + 1n);
      }
      checkImage(image);
    },
  );

  async function cut(how: (changes: readonly Change[]) => readonly Change[]): Promise<ClusterImage> {
    const run = new Written({ "default.replication.factor": "3" });
    run.prepare();
    run.up(0, 1, 2);
    const before = run.image;
    const records: MetadataRecord[] = [];
    const client = run.client as TreeClient;
    run.client = null;
    const [topic] = ["half"];
    const { decideCreateTopics } = await import("../../../../src/controller/coordination/decide/topics.js");
    const made = decideCreateTopics(
      before,
      {
        kind: "create-topics",
        topics: [
          {
            name: topic ?? "",
            partitions: 4,
            replicationFactor: 3,
            assignments: [],
            configs: [{ name: "retention.ms", value: "5" }],
          },
        ],
        validateOnly: false,
      },
      run.context,
    );
    records.push(...made.records);
    const changes = new ChangeLog();
    const after = replay(before, records, before.position + 1n, changes);
    const all = transactionsOf(before, after, changes, { controllerEpoch: 7, batched: false }).flat();
    for (const one of how(all)) expect(client.now([one])).toMatchObject({ ok: true });
    run.client = client;
    return run.load();
  }

  test("of deleting _schemas never leaves its ids free to be assigned again", async () => {
    const decide = await import("../../../../src/controller/coordination/decide/topics.js");
    const topics = [{ name: "_schemas", id: null, partitions: 1, replicationFactor: 1, assignments: [], configs: [] }];
    for (let written = 1, isCut = true; isCut; written++) {
      const run = new Written();
      run.batched = false;
      run.prepare();
      run.up(0);
      const creation = { kind: "create-topics", topics, validateOnly: false } as const;
      run.commit(decide.decideCreateTopics(run.image, creation, run.context).records);
      run.left = written;
      run.commit(decide.decideDeleteTopics(run.image, { kind: "delete-topics", topics }, run.context).records);
      isCut = run.left < 0;
      expect(schemaIdFloor(await run.load(), 0)).toBe(1_000_000);
    }
  });

  test("a broker is not registered again before it has left the ISRs of its lost logs", async () => {
    const { decideCreateTopics } = await import("../../../../src/controller/coordination/decide/topics.js");
    for (let written = 0; ; written++) {
      const run = new Written();
      run.batched = false;
      run.prepare();
      run.up(0, 1);
      const topics = [{ name: "orders", partitions: 2, replicationFactor: 2, assignments: [], configs: [] }];
      run.do(decideCreateTopics(run.image, { kind: "create-topics", topics, validateOnly: false }, run.context));
      const topicId = run.image.topic("orders")?.id ?? run.context.uuid();
      const before = run.transactions;
      run.left = written;
      run.register(0, { lost: [0, 1].map((partition) => ({ topicId, partition })) });
      const image = await run.load();
      const isRegistered = image.broker(nodeId(0))?.epoch === run.image.broker(nodeId(0))?.epoch;
      const isInSync = [0, 1].some((i) => image.topic("orders")?.existing(i).isr.includes(nodeId(0)));
      expect(isRegistered && isInSync, `after ${written} transactions`).toBe(false);
      if (written < run.transactions - before) continue;
      expect(isRegistered).toBe(true);
      return;
    }
  });

  test("partitions without a state get one, and all of them a leader", async () => {
    for (const missing of [1, 2, 3, 5, 8]) {
      const image = await cut((all) => all.slice(0, -missing));
      const found = image.topic("half");
      expect(found?.partitionCount).toBe(4);
      for (let i = 0; i < 4; i++) {
        const p = found?.existing(i);
        expect(p?.leader, `partition ${i} with ${missing} missing`).toBe(p?.replicas[0]);
        expect(p === undefined ? 0 : replicationFactor(p)).toBe(3);
      }
      expect(image.config("topic", "half").get("retention.ms")).toBe("5");
    }
  });

  test("settings of a topic that was never created are removed", async () => {
    const image = await cut((all) => all.slice(0, 1));
    expect([image.topic("half"), image.config("topic", "half").size]).toEqual([null, 0]);
  });

  test("a deletion that had begun is finished", async () => {
    const run = new Written();
    run.batched = false;
    run.prepare();
    run.up(0);
    const { decideCreateTopics, decideDeleteTopics } =
      await import("../../../../src/controller/coordination/decide/topics.js");
    const topics = [{ name: "gone", partitions: 3, replicationFactor: 1, assignments: [], configs: [] }];
    run.do(decideCreateTopics(run.image, { kind: "create-topics", topics, validateOnly: false }, run.context));
    const client = run.client as TreeClient;
    run.client = null;
    const before = run.image;
    run.do(decideDeleteTopics(before, { kind: "delete-topics", topics: [{ name: "gone", id: null }] }, run.context));
    const changes = changesBetween(before, run.image) as ChangeLog;
    const all = transactionsOf(before, run.image, changes, { controllerEpoch: 7, batched: false }).flat();
    for (const one of all.slice(0, 4)) expect(client.now([one])).toMatchObject({ ok: true });
    run.client = client;
    const image = await run.load();
    expect([image.topic("gone"), client.tree.node(topicPath("gone"))]).toEqual([null, undefined]);
    expect(image.broker(nodeId(0))?.fenced).toBe(false);
  });
});
