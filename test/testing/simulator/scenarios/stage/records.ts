/** Producing to and consuming from the topic "t". Values are text, with one record per batch. */
import { ProduceRequest, ProduceResponse } from "../../../../../src/protocol/wire/messages/00-produce.js";
import { FetchRequest, FetchResponse } from "../../../../../src/protocol/wire/messages/01-fetch.js";
import {
  InitProducerIdRequest,
  InitProducerIdResponse,
} from "../../../../../src/protocol/wire/messages/22-init-producer-id.js";
import { splitBatches } from "../../../../../src/protocol/records/batch.js";
import { buildBatch } from "../../../../../src/protocol/records/build-batch.js";
import { eachRecord } from "../../../../../src/protocol/records/record-reader.js";
import { type Client, errorOf, type Pending } from "./client.js";
import { TOPIC } from "./stage.js";

export interface Produced {
  /** "NONE", an error name, or the reason why the connection failed. */
  readonly error: string;
  readonly offset: number;
}

export interface ProduceOptions {
  /** Defaults to the partition's leader. */
  readonly to?: number;
  /** Defaults to all (-1). */
  readonly acks?: 1 | -1;
  /** Set for an idempotent producer. */
  readonly producer?: { readonly id: bigint; readonly epoch: number; readonly sequence: number };
}

const PRODUCE_MS = 15_000;
/** How long to wait for an unresponsive broker. */
const PATIENCE_MS = 1_000;
const PRODUCE_VERSION = 9; // the last versions that use topic names
const FETCH_VERSION = 12;

export function records(client: Client) {
  const { world, stage, begin, end } = client;
  /** Values acknowledged with acks=all, in acknowledgement order. */
  const acknowledged: string[] = [];
  const leader = () => stage.probes.metadata.image.topic(TOPIC)?.partition(0)?.leader ?? null;

  /** The producer state of `produce`, which retries until the outcome is known. */
  let own: { readonly id: bigint; readonly epoch: number; sequence: number } | null = null;

  const produceOnce = async (
    value: string,
    { to, acks = -1, producer }: ProduceOptions,
    timeoutMs = PRODUCE_MS,
  ): Promise<Produced> => {
    const node = to ?? leader();
    if (node === null) return { error: "LEADER_NOT_AVAILABLE", offset: -1 };
    const batch = buildBatch(
      [{ key: null, value: Buffer.from(value), timestamp: world.clock.wallMs() }],
      producer === undefined ? {} : { producer },
    );
    const answer = await client.ask(
      node,
      ProduceRequest,
      ProduceResponse,
      PRODUCE_VERSION,
      { acks, timeoutMs, topicData: [{ name: TOPIC, partitionData: [{ index: 0, records: batch }] }] },
      timeoutMs,
    );
    const found = answer.ok ? answer.body.responses[0]?.partitionResponses[0] : undefined;
    const error = errorOf(answer, () => found?.errorCode);
    if (error === "NONE" && acks === -1 && !acknowledged.includes(value)) acknowledged.push(value);
    return { error, offset: Number(found?.baseOffset ?? -1n) };
  };

  /** Fetches without a leader epoch, as old clients do. */
  const fetch = (node: number, from: bigint) => {
    const partitions = [
      { partition: 0, currentLeaderEpoch: -1, fetchOffset: from, lastFetchedEpoch: -1, partitionMaxBytes: 1 << 20 },
    ];
    return client.ask(node, FetchRequest, FetchResponse, FETCH_VERSION, {
      maxWaitMs: 0,
      minBytes: 0,
      isolationLevel: 0,
      sessionId: 0,
      topics: [{ topic: TOPIC, partitions }],
      forgottenTopicsData: [],
      rackId: "",
    });
  };

  /** Returns the result of one fetch, or null if there was no response. */
  const fetchOnce = async (
    from: bigint,
  ): Promise<{ readonly values: readonly string[]; readonly next: bigint; readonly end: bigint } | null> => {
    const node = leader();
    if (node === null) return null;
    const answer = await fetch(node, from);
    const found = answer.ok ? answer.body.responses[0]?.partitions[0] : undefined;
    if (found === undefined || found.errorCode !== 0) return null;
    const read = valuesIn(found.records ?? new Uint8Array(0));
    return { values: read.values, next: read.next === null ? from : BigInt(read.next), end: found.highWatermark };
  };

  const initProducer = () =>
    client.insist(async () => {
      const answer = await client.ask(
        leader() ?? 1,
        InitProducerIdRequest,
        InitProducerIdResponse,
        4,
        { transactionalId: null, transactionTimeoutMs: 0 },
        PATIENCE_MS,
      );
      return answer.ok && answer.body.errorCode === 0
        ? { id: answer.body.producerId, epoch: answer.body.producerEpoch }
        : null;
    });

  return {
    acknowledged,

    /** One attempt. */
    send: (value: string, options: ProduceOptions = {}): Pending<Produced> =>
      begin(`producing ${value}`, () => produceOnce(value, options)),

    /**
     * Produces like an idempotent producer, retrying each value until it is acknowledged with acks=all before sending
     * the next.
     */
    async produce(...values: readonly string[]): Promise<void> {
      const all = async () => {
        own ??= { ...(await initProducer()), sequence: 0 };
        for (const value of values) {
          const producer = { ...own };
          await client.insist(async () =>
            (await produceOnce(value, { producer }, PATIENCE_MS)).error === "NONE" ? true : null,
          );
          own.sequence++;
        }
        return true;
      };
      await end(`${values.join(", ")} acknowledged`, begin("producing", all));
    },

    /** Forgets the acknowledged values after the topic has been recreated. */
    beginAnew(): void {
      acknowledged.length = 0;
      own = null;
    },

    /** Returns the node's error code for a fetch from `offset`. */
    readFrom: (offset: number, node: number): Pending<string> =>
      begin(`reading from ${offset}`, async () =>
        errorOf(await fetch(node, BigInt(offset)), ({ responses }) => responses[0]?.partitions[0]?.errorCode),
      ),

    /** Consumes from the leader, from the offset `from` up to the high watermark. */
    async consume(from = 0): Promise<readonly string[]> {
      const all = async () => {
        const values: string[] = [];
        for (let at = BigInt(from); ;) {
          const read = await client.insist(() => fetchOnce(at));
          values.push(...read.values);
          at = read.next;
          if (at >= read.end) return values;
        }
      };
      return end("everything is read", begin("consuming", all));
    },

    /** Obtains a producer id for batches whose sequence numbers the scenario assigns itself. */
    producerId: (): Promise<{ readonly id: bigint; readonly epoch: number }> =>
      end("there is a producer id", begin("asking for a producer id", initProducer)),
  };
}

export function valuesIn(bytes: Uint8Array): { readonly values: readonly string[]; readonly next: number | null } {
  const values: string[] = [];
  let next: number | null = null;
  for (const { position, bytes: size } of splitBatches(bytes).spans) {
    for (const { offset, value } of eachRecord(bytes.subarray(position, position + size))) {
      values.push(Buffer.from(value ?? []).toString());
      next = offset + 1;
    }
  }
  return { values, next };
}
