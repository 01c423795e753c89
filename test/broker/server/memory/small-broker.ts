/**
 * A real listener with memory budgets of 4 MB in front of broker 1 of a HandCluster, and raw clients, in virtual time.
 */
import { expect } from "vitest";
import { ALLOW_ALL } from "../../../../src/broker/server/authorizer.js";
import { BrokerListener } from "../../../../src/broker/server/broker-listener.js";
import { ClientMemory } from "../../../../src/broker/server/memory/client-memory.js";
import { RequestTimes } from "../../../../src/broker/server/request-latency-histograms.js";
import type { BrokerServices } from "../../../../src/broker/server/api-handler-dependencies.js";
import { BufferPool } from "../../../../src/platform/base/buffer-pool.js";
import type { Connection } from "../../../../src/platform/world/network.js";
import type { World } from "../../../../src/platform/world/world.js";
import { decodeResponse, encodeRequestFrame, FrameSplitter } from "../../../../src/protocol/wire/frame.js";
import { ProduceRequest, ProduceResponse } from "../../../../src/protocol/wire/messages/00-produce.js";
import { FetchRequest, FetchResponse } from "../../../../src/protocol/wire/messages/01-fetch.js";
import { MetadataRequest, MetadataResponse } from "../../../../src/protocol/wire/messages/03-metadata.js";
import { buildBatch } from "../../../../src/protocol/records/build-batch.js";
import { HandCluster } from "../../replication/brokers.js";

export const MB = 1_000_000;
export const LIMIT = 4 * MB;
const PORT = 9093;
const HEADER = { correlationId: 1, clientId: "test" };

export const range = (length: number) => Array.from({ length }, (_, i) => i);

const batchOf = (bytes: number) => buildBatch([{ key: null, value: Buffer.alloc(bytes, "0123456789a"), timestamp: 1 }]);

export function produceFrame(topic: string, bytes: number, { acks = -1, timeoutMs = 60_000 } = {}): Buffer {
  const topicData = [
    {
      name: topic,
      partitionData: [{ index: 0, records: batchOf(bytes) }],
    },
  ];
  return Buffer.concat(encodeRequestFrame(ProduceRequest, 7, HEADER, { acks, timeoutMs, topicData }));
}

export class Client {
  isClosed = false;
  readonly #waiting: ((frame: Uint8Array | null) => void)[] = [];

  constructor(readonly connection: Connection) {
    const splitter = new FrameSplitter(100 * MB);
    const onEnd = () => {
      this.isClosed = true;
      for (const resolve of this.#waiting.splice(0)) resolve(null);
    };
    connection.onData((chunk) => [...splitter.push(chunk)].forEach((frame) => this.#waiting.shift()?.(frame)));
    connection.onFinish(onEnd);
    connection.onEnd(onEnd);
  }

  /** All requests resolve to null if the connection is closed. */
  send(parts: readonly Uint8Array[]): Promise<Uint8Array | null> {
    this.connection.write(parts);
    return new Promise((resolve) => (this.isClosed ? resolve(null) : this.#waiting.push(resolve)));
  }

  async produce(...request: Parameters<typeof produceFrame>) {
    const frame = await this.send([produceFrame(...request)]);
    return frame && decodeResponse(ProduceResponse, 7, frame).body.responses[0]?.partitionResponses[0]?.errorCode;
  }

  async fetch(topic: string, { maxWaitMs = 0, minBytes = 1, repeats = 1 } = {}) {
    const partitions = range(repeats).map(() => ({ partition: 0, fetchOffset: 0n, partitionMaxBytes: 50 * MB }));
    const request = { maxWaitMs, minBytes, maxBytes: 50 * MB, sessionEpoch: -1, topics: [{ topic, partitions }] };
    const frame = await this.send(encodeRequestFrame(FetchRequest, 10, HEADER, request));
    const body = frame && decodeResponse(FetchResponse, 10, frame).body;
    return (
      body && {
        ...body,
        records: body.responses[0]?.partitions[0]?.records,
        bytes: body.responses[0]?.partitions[0]?.records?.length ?? 0,
      }
    );
  }

  /** @returns the number of topics in the response */
  async metadata(names: readonly string[] | null = []) {
    const topics = names?.map((name) => ({ name })) ?? null;
    const frame = await this.send(encodeRequestFrame(MetadataRequest, 1, HEADER, { topics }));
    return frame && decodeResponse(MetadataResponse, 1, frame).body.topics.length;
  }
}

/** Topics "a" and "b" have one replica, and "replicated" has two. */
export async function smallBroker(queuedMaxBytes = LIMIT) {
  const cluster = await HandCluster.make([1, 2]);
  const { sim } = cluster;
  const { world, fetches, manager } = cluster.broker(1);
  const { shares } = world.memoryBudget;
  shares.responses.limitBytes = LIMIT;
  sim.network.windowBytes = 65_536;
  const settings = { "max.message.bytes": String(10 * MB) };
  for (const name of ["a", "b"]) cluster.topic(name, { replicas: [1], settings });
  cluster.topic("replicated", { replicas: [1, 2] });
  await cluster.until(() => [...manager.held].filter(({ role }) => role.name === "leader").length === 3, "it leads");
  const memory = new ClientMemory(world, queuedMaxBytes);
  const services = {
    ...fetches.services,
    settings: { ...fetches.services.settings, text: () => null },
    admission: { isOpen: true },
    authorizer: ALLOW_ALL,
    autoCreation: { isEnabled: false, create: () => undefined },
    audit: { callerOf: () => null, record: () => undefined },
    peers: { linkState: () => "no-peer" },
    times: new RequestTimes(),
    tracing: { recorder: null },
    frames: new BufferPool({ keepMaxBytes: MB, largestBytes: 4 * MB }),
    memory,
  } as unknown as BrokerServices;
  const listener = new BrokerListener(services, "PLAINTEXT", { host: "", port: PORT });
  await listener.open();
  const hosts = new Map<string, World>();
  const connect = async (host = "client") => {
    const from = hosts.get(host) ?? sim.machine(host).start().world({ role: "client" });
    hosts.set(host, from);
    return new Client(await from.network.connect({ host: "n1", port: PORT, timeoutMs: 5_000 }));
  };
  return {
    ...{ cluster, sim, shares, memory, listener, connect },
    connectMany: (count: number, host?: string) => Promise.all(range(count).map(() => connect(host))),
    /** Measured in virtual time. */
    async durationMs(work: () => Promise<unknown>) {
      const startMs = sim.nowMs;
      await work();
      return sim.nowMs - startMs;
    },
    /** Checks that nothing has leaked. */
    async end() {
      await listener.close();
      await sim.sleep(2_000);
      const held = [shares.requests, shares.responses, shares.connections].map(({ usedBytes }) => usedBytes);
      await cluster.end();
      expect(held).toEqual([0, 0, 0]);
    },
  };
}

export type SmallBroker = Awaited<ReturnType<typeof smallBroker>>;
