/**
 * Concurrent acks=all writes while two builds share a cluster. Each node leads one partition and follows the others, so
 * old leaders have new followers and new leaders have old ones. A write needs all replicas.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { until } from "../../wait.mjs";

const PRODUCERS_PER_PARTITION = 4;
const WRITES_PER_PRODUCER = 25;
/** Small batches go through the journal, and large ones straight to a segment. */
const VALUE_BYTES = [20, 300, 20, 4_000, 20, 30_000, 20, 300, 300_000];
/** A batch starts with its base offset and the length of the rest. */
const BATCH_PREFIX_BYTES = 12;

export class MixedLoad {
  /** The acknowledged values of each partition, by its directory's name and their offset. */
  #acknowledged = new Map();

  /** @param nodes `{ id, logDirectory, logFile, metricsUrl }` for each node */
  constructor(nodes) {
    this.nodes = nodes;
  }

  /** Writes to a new topic, because restarts have moved the leaders of the existing ones. */
  async write(kafka) {
    const topic = `mixed${this.#acknowledged.size}`;
    const loggedBytes = this.nodes.map(({ logFile }) => readFileSync(logFile).length);
    await this.#create(kafka, topic);
    await Promise.all(
      this.nodes.flatMap((_, partition) => {
        this.#acknowledged.set(`${topic}-${partition}`, new Map());
        return Array.from({ length: PRODUCERS_PER_PARTITION }, (_, id) => this.#produce(kafka, topic, partition, id));
      }),
    );
    // Fetch would hide a frame that the other build cannot read: the follower reconnects and still gets its records.
    for (const [i, { id, logFile }] of this.nodes.entries()) {
      const rejection = /connection closed: (invalid|unsupported).*/.exec(
        readFileSync(logFile).subarray(loggedBytes[i]).toString(),
      );
      assert(rejection === null, `node ${id} rejected a frame: ${rejection?.[0]}`);
    }
    await Promise.all(this.nodes.map((node) => waitForTail(node, this.nodes.length - 1)));
  }

  /** Checks the segments of every replica. The nodes must have shut down cleanly. @returns the number of records */
  checkReplicas() {
    let count = 0;
    for (const [partition, values] of this.#acknowledged) {
      const segments = this.nodes.map(({ logDirectory }) =>
        readFileSync(join(logDirectory, partition, "00000000000000000000.log")),
      );
      for (const segment of segments) assert(segment.equals(segments[0]), `the replicas of ${partition} differ`);
      const batches = batchesByOffset(segments[0]);
      for (const [offset, value] of values)
        assert(batches.get(offset)?.includes(value), `${partition} has lost the record at offset ${offset}`);
      count += values.size;
    }
    return count;
  }

  async #create(kafka, topic) {
    const ids = this.nodes.map(({ id }) => id);
    const replicaAssignment = ids.map((leader, partition) => ({
      partition,
      replicas: [leader, ...ids.filter((id) => id !== leader)],
    }));
    const configEntries = [{ name: "min.insync.replicas", value: String(ids.length) }];
    const admin = kafka.admin();
    await admin.connect();
    await admin.createTopics({ waitForLeaders: false, topics: [{ topic, replicaAssignment, configEntries }] });
    await until(60_000, `each node leads a partition of ${topic}`, async () => {
      const { topics } = await admin.fetchTopicMetadata();
      const partitions = topics.find(({ name }) => name === topic)?.partitions;
      return partitions?.every(({ partitionId, leader }) => leader === ids[partitionId]);
    });
    await admin.disconnect();
  }

  async #produce(kafka, topic, partition, id) {
    const values = this.#acknowledged.get(`${topic}-${partition}`);
    const producer = kafka.producer();
    await producer.connect();
    for (let n = 0; n < WRITES_PER_PRODUCER; n++) {
      const value = Buffer.alloc(VALUE_BYTES[(id + n) % VALUE_BYTES.length], `${partition}/${id}/${n};`);
      const [{ baseOffset }] = await producer.send({ topic, acks: -1, messages: [{ partition, value }] });
      assert(!values.has(baseOffset), `${topic}-${partition} acknowledged offset ${baseOffset} twice`);
      values.set(baseOffset, value);
    }
    await producer.disconnect();
  }
}

/**
 * An idle partition may stay with Fetch until its next write, so only as many as were written to are required. One node
 * follows only leaders of the other build: an old node during the upgrade, and a new one during the rollback.
 */
function waitForTail({ id, metricsUrl }, partitions) {
  return until(60_000, `node ${id} follows ${partitions} partitions by tail replication`, async () => {
    const text = await (await fetch(metricsUrl, { headers: { connection: "close" } })).text();
    return Number(/^kontiki_replicas_tailing\S* (\d+)/m.exec(text)?.[1]) >= partitions;
  });
}

function batchesByOffset(segment) {
  const batches = new Map();
  for (let position = 0; position < segment.length;) {
    const end = position + BATCH_PREFIX_BYTES + segment.readUInt32BE(position + 8);
    batches.set(String(segment.readBigInt64BE(position)), segment.subarray(position, end));
    position = end;
  }
  return batches;
}
