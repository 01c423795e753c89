/**
 * Responses of brokers to clients: acknowledgements, fetched batches, committed offsets, deleted records. Requests and
 * responses are matched by correlation id. Connections between brokers are ignored, since followers may read
 * uncommitted records.
 */
import { errorName, type ErrorName } from "../../../protocol/wire/errors.js";
import { ProduceResponse } from "../../../protocol/wire/messages/00-produce.js";
import { FetchResponse } from "../../../protocol/wire/messages/01-fetch.js";
import { OffsetFetchResponse } from "../../../protocol/wire/messages/09-offset-fetch.js";
import { DeleteRecordsRequest, DeleteRecordsResponse } from "../../../protocol/wire/messages/21-delete-records.js";
import { ElectLeadersRequest } from "../../../protocol/wire/messages/43-elect-leaders.js";
import { decodeRequestHeader, decodeResponse, FrameSplitter } from "../../../protocol/wire/frame.js";
import { Reader } from "../../../protocol/wire/message.js";
import { readBatchHeader, splitBatches } from "../../../protocol/records/batch.js";
import type { ObservedConnection } from "../../sim-host/io-observer.js";
import { getOrInsert } from "../map-helpers.js";
import { EventListeners } from "./event-listeners.js";
import { SHARE_APIS, type ShareProbe, type ShareResponse } from "./share-probe.js";

const WATCHED: ReadonlySet<number> = new Set(
  [ProduceResponse, FetchResponse, OffsetFetchResponse, DeleteRecordsResponse].map(({ key }) => key),
);
const UNCLEAN = 1; // the election type in ElectLeaders
const FRAME_MAX_BYTES = 256 << 20;

interface Asked {
  readonly api: number;
  readonly version: number;
  /** The `acks` value, if this is a Produce request. */
  readonly acks: number;
  /** Decodes the response, if this is a ShareFetch or ShareAcknowledge request. */
  readonly share?: (response: Uint8Array) => ShareResponse;
}

/** Identifies a partition by topic name or topic id, whichever the client's request used. */
export interface PartitionName {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
}

export interface AcknowledgedBatch extends PartitionName {
  readonly node: number;
  /** 1 or -1. */
  readonly acks: number;
  readonly base: number;
}

export interface RejectedBatch extends PartitionName {
  readonly node: number;
  readonly error: ErrorName;
  /** Identifies the request. `onProduce` emitted the same object. */
  readonly call: object;
}

export interface ServedBatch extends PartitionName {
  readonly node: number;
  readonly base: number;
  readonly last: number;
  readonly epoch: number;
  readonly crc: number;
}

/** The last stable offset and the high watermark in a Fetch response. */
export interface StableEnd extends PartitionName {
  readonly node: number;
  readonly lastStable: number;
  readonly highWatermark: number;
}

/** The new log start offset in a DeleteRecords response. */
export interface DeletedRecords {
  readonly node: number;
  readonly topic: string;
  readonly partition: number;
  readonly start: number;
}

class Line {
  readonly asks = new FrameSplitter(FRAME_MAX_BYTES);
  readonly responses = new FrameSplitter(FRAME_MAX_BYTES);
  readonly open = new Map<number, Asked>();
}

export class ClientProbe {
  readonly onUncleanAsked = new EventListeners<{ readonly node: number }>();
  readonly onAcknowledged = new EventListeners<AcknowledgedBatch>();
  /** Emitted when a Produce request that expects a response arrives. */
  readonly onProduce = new EventListeners<{ readonly call: object }>();
  readonly onRejected = new EventListeners<RejectedBatch>();
  readonly onServed = new EventListeners<ServedBatch>();
  readonly onStable = new EventListeners<StableEnd>();
  /** An OffsetFetch request and its response, with the same `call`. */
  readonly onGroupAsked = new EventListeners<{ readonly node: number; readonly call: object }>();
  readonly onGroupRead = new EventListeners<{ readonly node: number; readonly call: object }>();
  /** Emitted when a DeleteRecords request arrives. The high watermark, -1, is reported as Infinity. */
  readonly onDeleteAsked = new EventListeners<DeletedRecords>();
  readonly onDeleted = new EventListeners<DeletedRecords>();
  readonly #lines = new WeakMap<ObservedConnection, Line>();

  constructor(private readonly shares: ShareProbe) {}

  /** A broker received bytes from a client. */
  delivered(node: number, connection: ObservedConnection, bytes: Uint8Array): void {
    const line = this.#line(connection);
    for (const frame of line.asks.push(bytes)) {
      const view = Buffer.from(frame.buffer, frame.byteOffset, frame.length);
      if (view.length < 10) continue;
      const api = view.readInt16BE(0);
      const version = view.readInt16BE(2);
      if (SHARE_APIS.has(api))
        line.open.set(view.readInt32BE(4), {
          api,
          version,
          acks: -1,
          share: this.shares.asked(node, connection, frame),
        });
      if (api === ElectLeadersRequest.key && electionTypeOf(frame) === UNCLEAN) this.onUncleanAsked.emit({ node });
      if (api === DeleteRecordsRequest.key) this.#deleteAsked(node, frame);
      if (!WATCHED.has(api)) continue;
      const acks = api === ProduceResponse.key ? acksOf(view, version) : -1;
      if (acks === 0) continue; // acks=0 has no response
      const asked = { api, version, acks };
      line.open.set(view.readInt32BE(4), asked);
      if (api === ProduceResponse.key) this.onProduce.emit({ call: asked });
      if (api === OffsetFetchResponse.key) this.onGroupAsked.emit({ node, call: asked });
    }
  }

  /** A broker sent bytes to a client. */
  wrote(node: number, connection: ObservedConnection, bytes: Uint8Array): void {
    const line = this.#line(connection);
    for (const frame of line.responses.push(bytes)) {
      const view = Buffer.from(frame.buffer, frame.byteOffset, frame.length);
      const asked = view.length < 4 ? undefined : line.open.get(view.readInt32BE(0));
      if (asked === undefined) continue;
      line.open.delete(view.readInt32BE(0));
      if (asked.share !== undefined) this.#acquired(node, asked.share(frame));
      else if (asked.api === ProduceResponse.key) this.#produced(node, frame, asked);
      else if (asked.api === FetchResponse.key) this.#fetched(node, frame, asked.version);
      else if (asked.api === DeleteRecordsResponse.key) this.#deleted(node, frame, asked.version);
      else if (isRead(decodeResponse(OffsetFetchResponse, asked.version, frame).body))
        this.onGroupRead.emit({ node, call: asked });
    }
  }

  #produced(node: number, frame: Uint8Array, asked: Asked): void {
    const { version, acks } = asked;
    for (const topic of decodeResponse(ProduceResponse, version, frame).body.responses) {
      for (const one of topic.partitionResponses) {
        const named = { node, topic: topic.name, topicId: topic.topicId, partition: one.index };
        if (one.errorCode !== 0) this.onRejected.emit({ ...named, error: errorName(one.errorCode), call: asked });
        else if (one.baseOffset >= 0n) this.onAcknowledged.emit({ ...named, acks, base: Number(one.baseOffset) });
      }
    }
  }

  #fetched(node: number, frame: Uint8Array, version: number): void {
    for (const topic of decodeResponse(FetchResponse, version, frame).body.responses) {
      for (const one of topic.partitions) {
        const named = { node, topic: topic.topic, topicId: topic.topicId, partition: one.partitionIndex };
        if (one.errorCode === 0)
          this.onStable.emit({
            ...named,
            lastStable: Number(one.lastStableOffset),
            highWatermark: Number(one.highWatermark),
          });
        if (one.errorCode === 0 && one.records !== null) this.#served(named, one.records);
      }
    }
  }

  #acquired(node: number, { acquired }: ShareResponse): void {
    for (const [i, { topicId, partition, batches }] of acquired.entries())
      if (batches !== acquired[i - 1]?.batches) this.#served({ node, topic: "", topicId, partition }, batches);
  }

  /** Emits each batch in a response. Malformed bytes are ignored here, because the oracle reports them. */
  #served(named: PartitionName & { readonly node: number }, batches: Uint8Array): void {
    for (const { position } of splitBatches(batches).spans) {
      const { baseOffset, lastOffset, leaderEpoch, crc } = readBatchHeader(batches, position);
      this.onServed.emit({ ...named, base: baseOffset, last: lastOffset, epoch: leaderEpoch, crc });
    }
  }

  #deleteAsked(node: number, frame: Uint8Array): void {
    const { apiVersion, bytes } = decodeRequestHeader(frame);
    for (const { name, partitions } of DeleteRecordsRequest.read(new Reader(frame.subarray(bytes)), apiVersion).topics)
      for (const { partitionIndex: partition, offset } of partitions)
        this.onDeleteAsked.emit({ node, topic: name, partition, start: offset < 0n ? Infinity : Number(offset) });
  }

  #deleted(node: number, frame: Uint8Array, version: number): void {
    for (const topic of decodeResponse(DeleteRecordsResponse, version, frame).body.topics) {
      for (const one of topic.partitions)
        if (one.errorCode === 0)
          this.onDeleted.emit({
            node,
            topic: topic.name,
            partition: one.partitionIndex,
            start: Number(one.lowWatermark),
          });
    }
  }

  #line(connection: ObservedConnection): Line {
    return getOrInsert(this.#lines, connection, () => new Line());
  }
}

function isRead({ errorCode, topics, groups }: OffsetFetchResponse): boolean {
  const all = groups.length > 0 ? groups : [{ errorCode, topics }];
  return all.some(
    (group) =>
      group.errorCode === 0 && group.topics.some((topic) => topic.partitions.some((one) => one.errorCode === 0)),
  );
}

/** Reads `acks` after the request header; versions 9 and up have tags and compact strings. */
function acksOf(frame: Buffer, version: number): number {
  const clientId = frame.readInt16BE(8);
  let at = 10 + Math.max(0, clientId);
  if (version >= 9) at += 1; // the simulator's clients send no tags
  if (version >= 9) {
    const length = frame[at] ?? 0; // compact: length + 1; a transactional id is shorter than 127
    at += 1 + Math.max(0, length - 1);
  } else at += 2 + Math.max(0, frame.readInt16BE(at));
  return at + 2 <= frame.length ? frame.readInt16BE(at) : 0;
}

function electionTypeOf(frame: Uint8Array): number {
  const { apiVersion, bytes } = decodeRequestHeader(frame);
  return ElectLeadersRequest.read(new Reader(frame.subarray(bytes)), apiVersion).electionType;
}
