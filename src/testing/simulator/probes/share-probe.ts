/** Observes share group requests and responses on the brokers, and the state that share coordinators write. */
import { decodeRequestHeader, decodeResponse } from "../../../protocol/wire/frame.js";
import {
  decodeKey,
  decodeVersioned,
  prefixOf,
  SHARE_STATE_KEYS,
} from "../../../protocol/wire/internal/version-prefix.js";
import {
  ShareSnapshotKey,
  ShareSnapshotValue,
  ShareUpdateValue,
} from "../../../protocol/wire/internal/share-state-records.js";
import { ShareFetchRequest, ShareFetchResponse } from "../../../protocol/wire/messages/78-share-fetch.js";
import {
  ShareAcknowledgeRequest,
  ShareAcknowledgeResponse,
} from "../../../protocol/wire/messages/79-share-acknowledge.js";
import { Reader } from "../../../protocol/wire/message.js";
import { eachRecord } from "../../../protocol/records/record-reader.js";
import { SHARE_STATE_TOPIC } from "../oracle/share-history.js";
import { EventListeners } from "./event-listeners.js";
import type { LogProbe } from "./log-probe.js";

export const SHARE_APIS: ReadonlySet<number> = new Set([ShareFetchRequest.key, ShareAcknowledgeRequest.key]);

export interface TopicPartition {
  readonly topicId: string;
  readonly partition: number;
}

export interface ShareRequest {
  readonly node: number;
  readonly connection: { readonly isReceiving: boolean };
  readonly group: string;
  readonly member: string;
  /** Whether the request opens or closes a session, either of which ends the member's current session. */
  readonly endsSession: boolean;
  readonly acknowledged: readonly (TopicPartition & {
    /** `type` is one of ACKNOWLEDGE_TYPES. */
    readonly records: readonly { readonly offset: number; readonly type: number }[];
  })[];
}

export interface ShareResponse {
  readonly request: ShareRequest;
  /** Partitions whose acknowledgements have succeeded. */
  readonly confirmed: readonly TopicPartition[];
  readonly acquired: readonly (TopicPartition & OffsetRange & { readonly batches: Uint8Array })[];
}

interface OffsetRange {
  readonly first: number;
  readonly last: number;
  readonly count: number;
}

/** A snapshot or update record that a share coordinator has written. */
export interface StoredState extends TopicPartition {
  readonly group: string;
  /** The share partition's start offset, or -1 if it is not known yet. */
  readonly start: number;
  /** `state` is Kafka's numeric delivery state. */
  readonly ranges: readonly (OffsetRange & { readonly state: number })[];
}

export class ShareProbe {
  readonly onRequest = new EventListeners<ShareRequest>();
  readonly onResponse = new EventListeners<ShareResponse>();
  readonly onStored = new EventListeners<StoredState>();

  constructor(logs: LogProbe) {
    logs.onFirstAdded.on(({ replica, fact }) => {
      if (replica.facts.topic !== SHARE_STATE_TOPIC) return;
      for (const { key, value } of eachRecord(replica.bytesOf(fact) ?? new Uint8Array(0)))
        if (key !== null && value !== null) this.#stored(key, value);
    });
  }

  /** Decodes and emits a request. @returns a function that decodes and emits the response */
  asked(
    node: number,
    connection: ShareRequest["connection"],
    frame: Uint8Array,
  ): (response: Uint8Array) => ShareResponse {
    const { apiKey, apiVersion, bytes } = decodeRequestHeader(frame);
    const isFetch = apiKey === ShareFetchRequest.key;
    const body = (isFetch ? ShareFetchRequest : ShareAcknowledgeRequest).read(
      new Reader(frame.subarray(bytes)),
      apiVersion,
    );
    const request: ShareRequest = {
      node,
      connection,
      group: body.groupId ?? "",
      member: body.memberId ?? "",
      endsSession: body.shareSessionEpoch <= 0,
      acknowledged: flat(body.topics).map(({ topicId, partition, acknowledgementBatches }) => ({
        topicId,
        partition,
        records: acknowledgementBatches.flatMap(({ firstOffset, lastOffset, acknowledgeTypes: types }) =>
          Array.from({ length: Number(lastOffset - firstOffset) + 1 }, (_, i) => ({
            offset: Number(firstOffset) + i,
            type: types[i] ?? types[0] ?? -1,
          })),
        ),
      })),
    };
    this.onRequest.emit(request);
    return (bytes) => {
      const response = { request, ...(isFetch ? fetchedIn : confirmedIn)(bytes, apiVersion) };
      this.onResponse.emit(response);
      return response;
    };
  }

  #stored(key: Uint8Array, value: Uint8Array): void {
    const { groupId: group, topicId, partition } = decodeKey(ShareSnapshotKey, key);
    const { startOffset, stateBatches } =
      prefixOf(key) === SHARE_STATE_KEYS.snapshot
        ? decodeVersioned(ShareSnapshotValue, value, "refuse")
        : decodeVersioned(ShareUpdateValue, value, "refuse");
    const ranges = stateBatches.map((one) => ({ ...rangeOf(one), state: one.deliveryState }));
    this.onStored.emit({ group, topicId, partition, start: Number(startOffset), ranges });
  }
}

/** Returns the map key for a share partition. */
export function shareKey(group: string, { topicId, partition }: TopicPartition): string {
  return `${topicId}/${partition} ${group}`;
}

function fetchedIn(frame: Uint8Array, version: number): Omit<ShareResponse, "request"> {
  const partitions = flat(decodeResponse(ShareFetchResponse, version, frame).body.responses);
  return {
    confirmed: partitions.filter(({ acknowledgeErrorCode }) => acknowledgeErrorCode === 0),
    acquired: partitions.flatMap(({ topicId, partition, records: batches, acquiredRecords }) =>
      acquiredRecords.map((range) => ({ topicId, partition, batches, ...rangeOf(range) })),
    ),
  };
}

function confirmedIn(frame: Uint8Array, version: number): Omit<ShareResponse, "request"> {
  const partitions = flat(decodeResponse(ShareAcknowledgeResponse, version, frame).body.responses);
  return { confirmed: partitions.filter(({ errorCode }) => errorCode === 0), acquired: [] };
}

function flat<P extends { readonly partitionIndex: number }>(
  topics: readonly { readonly topicId: string; readonly partitions: readonly P[] }[],
): readonly (P & TopicPartition)[] {
  return topics.flatMap(({ topicId, partitions }) =>
    partitions.map((one) => ({ ...one, topicId, partition: one.partitionIndex })),
  );
}

function rangeOf(range: {
  readonly firstOffset: bigint;
  readonly lastOffset: bigint;
  readonly deliveryCount: number;
}): OffsetRange {
  return { first: Number(range.firstOffset), last: Number(range.lastOffset), count: range.deliveryCount };
}
