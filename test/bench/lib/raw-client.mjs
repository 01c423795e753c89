/** A client that costs next to nothing: batches are made once and sent as they are, answers are read by their error codes. For measuring servers. */
import { createRequire } from "node:module";
import net from "node:net";
import { join } from "node:path";
import tls from "node:tls";
import { DIST, sleep } from "./processes.mjs";

const require = createRequire(import.meta.url);
const { encodeRequestFrame, decodeResponse, FrameSplitter } = require(join(DIST, "protocol/wire/frame.js"));
const { buildBatch } = require(join(DIST, "protocol/records/build-batch.js"));
const { MetadataRequest, MetadataResponse } = require(join(DIST, "protocol/wire/messages/03-metadata.js"));
const { CreateTopicsRequest, CreateTopicsResponse } = require(join(DIST, "protocol/wire/messages/19-create-topics.js"));
const { ProduceRequest, ProduceResponse } = require(join(DIST, "protocol/wire/messages/00-produce.js"));
const { ListOffsetsRequest, ListOffsetsResponse } = require(join(DIST, "protocol/wire/messages/02-list-offsets.js"));
const { FetchRequest, FetchResponse } = require(join(DIST, "protocol/wire/messages/01-fetch.js"));

/** The last that name topics, which every build speaks. */
const VERSIONS = { produce: 9, fetch: 12, listOffsets: 5, metadata: 9, createTopics: 5 };

/** A leader of a new topic may not know it yet: unknown topic, no leader, not the leader. */
const UNREADY = new Set([3, 5, 6]);

const TOPIC_EXISTS = 36;

export function makeBatch(records, valueBytes) {
  const value = Buffer.from(Array.from({ length: valueBytes }, (_, i) => (i % 2 === 0 ? 120 : (i * 7919) % 251)));
  return buildBatch(Array.from({ length: records }, () => ({ key: null, value, timestamp: Date.now() })));
}

/** One connection; whatever is asked on it is answered in order. */
export class Link {
  #waiting = [];
  #splitter = new FrameSplitter(1 << 30);

  static async to(address, tlsOptions) {
    const [host, port] = address.split(":");
    const socket = (tlsOptions ? tls : net).connect({ host, port: Number(port), noDelay: true, ...tlsOptions });
    const connected = tlsOptions ? "secureConnect" : "connect";
    await new Promise((resolve, reject) => socket.once(connected, resolve).on("error", reject));
    return new Link(socket);
  }

  constructor(socket) {
    this.socket = socket;
    socket.on("data", (chunk) => {
      for (const frame of this.#splitter.push(chunk)) this.#waiting.shift().resolve(frame);
    });
    socket.on("close", () =>
      this.#waiting.splice(0).forEach(({ reject }) => reject(new Error("the connection ended"))),
    );
  }

  async ask(request, response, version, value) {
    const parts = encodeRequestFrame(request, version, { correlationId: 1, clientId: "bench" }, value);
    const frame = await new Promise((resolve, reject) => {
      this.#waiting.push({ resolve, reject });
      this.socket.cork();
      for (const part of parts) this.socket.write(part);
      this.socket.uncork();
    });
    return response === null ? frame : decodeResponse(response, version, frame).body;
  }
}

export class RawClient {
  #links = new Map();

  constructor(brokers, tlsOptions) {
    this.tlsOptions = tlsOptions;
    this.brokers = brokers;
  }

  /** A connection that has ended, or never began, is made anew for the next who asks. */
  async link(address) {
    if (!this.#links.has(address)) {
      const made = Link.to(address, this.tlsOptions);
      this.#links.set(address, made);
      const forget = () => this.#links.get(address) === made && this.#links.delete(address);
      made.then(({ socket }) => socket.once("close", forget), forget);
    }
    return this.#links.get(address);
  }

  /** Resolves with the topic's leaders once a record is acknowledged. The nodes may be starting still, and the topic may be made by this. */
  async firstRecord(topic, limitMs = 55_000) {
    const batch = makeBatch(1, 100);
    for (const began = performance.now(); ;) {
      try {
        const leaders = await this.createTopic(topic, 1, Math.min(3, this.brokers.length), 500); // asked anew where nobody was ready for it
        await this.produce(leaders.get(0), topic, new Map([[0, batch]]));
        return leaders;
      } catch (error) {
        if (performance.now() - began > limitMs) throw error;
        await sleep(5);
      }
    }
  }

  /** Creates a topic, unless it is there, and waits until all its replicas are in sync. */
  async createTopic(name, numPartitions, replicationFactor, limitMs = 30_000) {
    const began = performance.now();
    const any = await this.link(this.brokers[0]);
    const made = await any.ask(CreateTopicsRequest, CreateTopicsResponse, VERSIONS.createTopics, {
      topics: [{ name, numPartitions, replicationFactor, assignments: [], configs: [] }],
      timeoutMs: limitMs,
    });
    const { errorCode, errorMessage } = made.topics[0];
    if (errorCode !== 0 && errorCode !== TOPIC_EXISTS)
      throw new Error(`${name} is not created: error ${errorCode}, ${errorMessage}`);
    while (performance.now() - began < limitMs) {
      const { brokers, topics } = await any.ask(MetadataRequest, MetadataResponse, VERSIONS.metadata, {
        topics: [{ name }],
        allowAutoTopicCreation: false,
      });
      const partitions = topics[0]?.partitions ?? [];
      if (partitions.length >= numPartitions && partitions.every((one) => one.isrNodes.length === replicationFactor)) {
        const at = new Map(brokers.map(({ nodeId, host, port }) => [nodeId, `${host}:${port}`]));
        return new Map(partitions.map(({ partitionIndex, leaderId }) => [partitionIndex, at.get(leaderId)]));
      }
      await sleep(5 + partitions.length / 50); // the question costs more with each partition
    }
    throw new Error(`${name} is not in sync`);
  }

  /** Returns the partitions of a topic as one broker knows them. */
  async partitions(address, name) {
    const asked = { topics: [{ name }], allowAutoTopicCreation: false };
    const link = await this.link(address);
    const { topics } = await link.ask(MetadataRequest, MetadataResponse, VERSIONS.metadata, asked);
    return topics[0].partitions.toSorted((a, b) => a.partitionIndex - b.partitionIndex);
  }

  /** Metadata may name leaders before they have opened all logs of a large topic: resolves when each partition answers. */
  async untilServed(name, leaders, limitMs = 55_000) {
    const open = new Map(leaders);
    for (const began = performance.now(); open.size > 0; await sleep(10 + open.size / 20)) {
      if (performance.now() - began > limitMs) throw new Error(`${open.size} partitions of ${name} do not answer`);
      for (const address of new Set(open.values())) {
        const some = [...open].filter(([, leader]) => leader === address);
        const partitions = some.map(([partitionIndex]) => ({ partitionIndex, timestamp: -1n }));
        const link = await this.link(address);
        const asked = { replicaId: -1, isolationLevel: 0, topics: [{ name, partitions }] };
        const { topics } = await link.ask(ListOffsetsRequest, ListOffsetsResponse, VERSIONS.listOffsets, asked);
        for (const { partitionIndex, errorCode } of topics[0].partitions)
          if (errorCode === 0) open.delete(partitionIndex);
      }
    }
  }

  /** @param batches by partition, all of one leader */
  async produce(address, topic, batches) {
    for (let tries = 0; ; tries++) {
      const bad = await this.#produceOnce(address, topic, batches);
      if (bad === undefined) return;
      if (!UNREADY.has(bad.errorCode) || tries === 100)
        throw new Error(`produce to ${topic}-${bad.index}: error ${bad.errorCode}`);
      await sleep(20);
    }
  }

  async #produceOnce(address, topic, batches) {
    const answer = await (
      await this.link(address)
    ).ask(ProduceRequest, ProduceResponse, VERSIONS.produce, {
      transactionalId: null,
      acks: -1,
      timeoutMs: 30_000,
      topicData: [{ name: topic, partitionData: [...batches].map(([index, records]) => ({ index, records })) }],
    });
    return answer.responses[0].partitionResponses.find(({ errorCode }) => errorCode !== 0);
  }

  /** @returns for each partition how many bytes came, and where to go on */
  async fetch(address, topic, offsets, maxBytes) {
    const answer = await (
      await this.link(address)
    ).ask(FetchRequest, FetchResponse, VERSIONS.fetch, {
      replicaId: -1,
      maxWaitMs: 0, // the end of a log is no reason to wait
      minBytes: 1,
      maxBytes: 50 << 20,
      isolationLevel: 0,
      sessionId: 0,
      sessionEpoch: -1,
      topics: [
        {
          topic,
          partitions: [...offsets].map(([partition, fetchOffset]) => ({
            partition,
            fetchOffset,
            partitionMaxBytes: maxBytes,
          })),
        },
      ],
      forgottenTopicsData: [],
      rackId: "",
    });
    return answer.responses[0].partitions.map(({ partitionIndex, errorCode, records }) => {
      if (errorCode !== 0) throw new Error(`fetch of ${topic}-${partitionIndex}: error ${errorCode}`);
      return { partition: partitionIndex, bytes: records?.length ?? 0, next: endOf(records) };
    });
  }

  close() {
    for (const link of this.#links.values())
      void link.then(
        ({ socket }) => socket.destroy(),
        () => undefined,
      );
  }
}

/** After the last whole batch; null where there is none. */
export function endOf(records) {
  if (records === null) return null;
  const view = Buffer.from(records.buffer, records.byteOffset, records.length);
  let next = null;
  for (let at = 0; at + 61 <= view.length;) {
    const bytes = view.readInt32BE(at + 8) + 12;
    if (at + bytes > view.length) break;
    next = view.readBigInt64BE(at) + BigInt(view.readInt32BE(at + 23)) + 1n;
    at += bytes;
  }
  return next;
}
