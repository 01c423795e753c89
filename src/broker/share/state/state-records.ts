/**
 * The records of `__share_group_state`, as Kafka 4.3 writes them. A snapshot has the whole state of a share partition,
 * an update a change; a snapshot without a value deletes it.
 */
import { givenUpFromWire, givenUpToWire } from "../../../protocol/wire/internal/undeliverable-share-record-counts.js";
import {
  decodeKey,
  decodeVersioned,
  encodeKey,
  encodeVersioned,
  SHARE_STATE_KEYS,
} from "../../../protocol/wire/internal/version-prefix.js";
import {
  ShareSnapshotKey,
  ShareSnapshotValue,
  ShareUpdateKey,
  ShareUpdateValue,
} from "../../../protocol/wire/internal/share-state-records.js";
import { ProtocolError } from "../../../protocol/wire/message.js";
import type { CoordinatorRecord } from "../../shards/coordinator-shard.js";
import type { SharePartitionKey, StateBatch } from "../persister.js";
import type { Change } from "./state-transitions.js";
import type { StateUpdate, StoredState } from "./share-state.js";
import { isValidBatch, mergeBatches } from "./merge-state-batches.js";

type WireBatch = ShareUpdateValue["stateBatches"][number];

export function stateRecord(key: SharePartitionKey, change: Change, wallMs: number): CoordinatorRecord {
  if (change.do === "update") {
    const { leaderEpoch, startOffset, deliveryCompleteCount, stateBatches, givenUp } = change.update;
    const value = encodeVersioned(ShareUpdateValue, 0, {
      snapshotEpoch: change.next.snapshotEpoch,
      leaderEpoch,
      startOffset: BigInt(startOffset),
      deliveryCompleteCount,
      stateBatches: stateBatches.map(batchToWire),
      givenUp: givenUpToWire(givenUp),
    });
    return { key: encodeKey(ShareUpdateKey, SHARE_STATE_KEYS.update, key), value };
  }
  const { next } = change;
  const value =
    next &&
    encodeVersioned(ShareSnapshotValue, 0, {
      snapshotEpoch: next.snapshotEpoch,
      stateEpoch: next.stateEpoch,
      leaderEpoch: next.leaderEpoch,
      startOffset: BigInt(next.startOffset),
      deliveryCompleteCount: next.deliveryCompleteCount,
      createTimestamp: BigInt(next.createdMs),
      writeTimestamp: BigInt(wallMs),
      stateBatches: next.stateBatches.map(batchToWire),
      givenUp: givenUpToWire(next.givenUp),
    });
  return { key: encodeKey(ShareSnapshotKey, SHARE_STATE_KEYS.snapshot, key), value };
}

/** Decodes the key of a snapshot or update. @throws ProtocolError on malformed input, as do the next two functions */
export function decodeStateKey(key: Uint8Array): SharePartitionKey {
  return decodeKey(ShareSnapshotKey, key);
}

export function decodeUpdate(value: Uint8Array): StateUpdate {
  const read = decodeVersioned(ShareUpdateValue, value, "refuse");
  return {
    leaderEpoch: read.leaderEpoch,
    startOffset: Number(read.startOffset),
    deliveryCompleteCount: read.deliveryCompleteCount,
    stateBatches: validBatches(read.stateBatches),
    givenUp: givenUpFromWire(read.givenUp),
  };
}

export function decodeSnapshot(value: Uint8Array): StoredState {
  const read = decodeVersioned(ShareSnapshotValue, value, "refuse");
  const startOffset = Number(read.startOffset);
  return {
    stateEpoch: read.stateEpoch,
    leaderEpoch: read.leaderEpoch,
    startOffset,
    deliveryCompleteCount: read.deliveryCompleteCount,
    stateBatches: mergeBatches([], validBatches(read.stateBatches), startOffset),
    givenUp: givenUpFromWire(read.givenUp),
    snapshotEpoch: read.snapshotEpoch,
    createdMs: Number(read.createTimestamp),
    updates: 0,
  };
}

function validBatches(read: readonly WireBatch[]): readonly StateBatch[] {
  const batches = read.map(batchFromWire);
  if (!batches.every(isValidBatch)) throw new ProtocolError("an invalid state batch");
  return batches;
}

export function batchToWire({ firstOffset, lastOffset, deliveryState, deliveryCount }: StateBatch): WireBatch {
  return { firstOffset: BigInt(firstOffset), lastOffset: BigInt(lastOffset), deliveryState, deliveryCount };
}

export function batchFromWire({ firstOffset, lastOffset, deliveryState, deliveryCount }: WireBatch): StateBatch {
  return { firstOffset: Number(firstOffset), lastOffset: Number(lastOffset), deliveryState, deliveryCount };
}
