/** A topic whose values start with their offset and partition, as Replay.java expects. */
import { randomBytes } from "node:crypto";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { built, checked, range, sum, until } from "../aged/client.mjs";
import { sleep } from "../lib/processes.mjs";

const { crc32c } = built("platform/base/crc32c.js");
const { CHECKSUM_FROM, FIELD_AT } = built("protocol/records/batch.js");
const { buildBatch } = built("protocol/records/build-batch.js");

const IN_FLIGHT = 5;
const VALUES = range(60).map(() => randomBytes(1024));
const BATCH = Buffer.from(buildBatch(VALUES.map((value) => ({ key: null, value, timestamp: Date.now() }))));
const POSITIONS = VALUES.map((value) => BATCH.indexOf(value));
/** The stored size, so that replays and direct downloads count the same bytes. */
export const RECORD_BYTES = BATCH.length / VALUES.length;
const TOPIC_RESOURCE = 2;
const [LOCAL_START, LAST_TIERED] = [-4n, -5n];

export class Topic {
  static async create(cluster, name, partitions) {
    const { client } = cluster;
    await client.untilServed(name, await client.createTopic(name, partitions, 3));
    return Object.assign(new Topic(), { cluster, client, name, ends: range(partitions).map(() => 0) });
  }

  get bytes() {
    return sum(this.ends) * RECORD_BYTES;
  }

  /** Segments leave the disk as soon as they are uploaded. */
  async enableTiering() {
    const settings = { "remote.storage.enable": "true", "local.retention.bytes": "0" };
    const configs = Object.entries(settings).map(([name, value]) => ({ name, configOperation: 0, value }));
    const resources = [{ resourceType: TOPIC_RESOURCE, resourceName: this.name, configs }];
    const [{ errorCode, errorMessage }] = (await this.client.askAny("alterConfigs", { resources })).responses;
    if (errorCode !== 0) throw new Error(errorMessage);
  }

  async write(bytes, bytesPerSecond = Infinity) {
    const startMs = performance.now();
    const partitionBytes = bytes / this.ends.length;
    const fill = async (id, partition) => {
      const end = this.ends[partition] + partitionBytes / RECORD_BYTES;
      while (this.ends[partition] < end) {
        const [errorCode] = await this.client.send(id, this.name, [partition], this.#nextBatch(partition));
        checked({ errorCode });
        const sentBytes = bytes - (end - this.ends[partition]) * RECORD_BYTES * this.ends.length;
        const waitMs = startMs + (1000 * sentBytes) / bytesPerSecond - performance.now();
        if (waitMs > 0) await sleep(waitMs);
      }
    };
    const lanes = range(bytesPerSecond === Infinity ? IN_FLIGHT : 1);
    const leaders = await this.client.leaders(this.name);
    await Promise.all(leaders.flatMap(([id, led]) => led.flatMap((one) => lanes.map(() => fill(id, one)))));
    return { bytes };
  }

  /** Records below these offsets are only in the bucket. */
  localStarts() {
    return this.#offsets(LOCAL_START);
  }

  /** Waits until the leaders have at most this many closed bytes to upload. @returns the bytes in the bucket */
  async untilUploaded(backlogBytes = 0) {
    const activeBase = ({ leaderId, partitionIndex }) => {
      const files = readdirSync(join(this.cluster.logDirectory(leaderId), `${this.name}-${partitionIndex}`));
      return Math.max(...files.filter((name) => name.endsWith(".log")).map((name) => parseInt(name, 10)));
    };
    let bytes;
    await until(`the upload of ${this.name}`, async () => {
      bytes = sum((await this.#offsets(LAST_TIERED)).map((last) => last + 1)) * RECORD_BYTES;
      const closedBytes = sum((await this.client.partitions(this.name)).map(activeBase)) * RECORD_BYTES;
      return (backlogBytes > 0 || bytes > 0) && closedBytes - bytes <= backlogBytes;
    });
    return { bytes };
  }

  async #offsets(timestamp) {
    const offsets = [];
    for (const [id, led] of await this.client.leaders(this.name)) {
      const topics = [{ name: this.name, partitions: led.map((partitionIndex) => ({ partitionIndex, timestamp })) }];
      const response = await this.client.ask(id, "listTieredOffsets", { replicaId: -1, topics });
      for (const one of response.topics[0].partitions) offsets[one.partitionIndex] = Number(checked(one).offset);
    }
    return offsets;
  }

  #nextBatch(partition) {
    const batch = Buffer.from(BATCH);
    for (const position of POSITIONS)
      batch.writeInt32BE(partition, batch.writeInt32BE(this.ends[partition]++, position));
    batch.writeUInt32BE(crc32c(batch.subarray(CHECKSUM_FROM)), FIELD_AT.crc);
    return batch;
  }
}
