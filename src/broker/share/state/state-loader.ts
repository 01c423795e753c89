/**
 * Loads share partition states from the log. Consumers wait for this after a failover, so loading only groups the
 * records by key. A key's last snapshot and later updates are decoded on first access, and their batches are merged in
 * one step.
 */
import { SHARE_STATE_KEYS } from "../../../protocol/wire/internal/version-prefix.js";
import { ProtocolError } from "../../../protocol/wire/message.js";
import type { StoredRecord } from "../../shards/coordinator-shard.js";
import type { SharePartitionKey } from "../persister.js";
import { applyUpdate, type StoredState } from "./share-state.js";
import { mergeBatches } from "./merge-state-batches.js";
import { decodeSnapshot, decodeStateKey, decodeUpdate } from "./state-records.js";

const TYPE_BYTES = 2;

export interface FoundState {
  readonly key: SharePartitionKey;
  /** The size of the last snapshot record. */
  readonly bytes: number;
  /** @throws ProtocolError */
  decode(): StoredState;
}

interface History {
  readonly key: Uint8Array;
  readonly snapshot: Uint8Array;
  readonly updates: Uint8Array[];
}

export class StateLoader {
  /** The records of each share partition, indexed by the key fields that snapshots and updates have in common. */
  readonly #histories = new Map<string, History>();

  /** An update whose snapshot was pruned is ignored, because a newer snapshot or a tombstone follows it. */
  add(record: StoredRecord): void {
    const { bytes, keyAt, keyBytes, value } = record;
    if (keyBytes < TYPE_BYTES) return;
    const type = bytes.readInt16BE(keyAt);
    const name = bytes.toString("latin1", keyAt + TYPE_BYTES, keyAt + keyBytes);
    if (type === SHARE_STATE_KEYS.update && value !== null) this.#histories.get(name)?.updates.push(Buffer.from(value));
    if (type !== SHARE_STATE_KEYS.snapshot) return;
    if (value === null) this.#histories.delete(name);
    else this.#histories.set(name, { key: Buffer.from(record.key), snapshot: Buffer.from(value), updates: [] });
  }

  /** May be called only once. @returns the states, and an error message for each key that could not be decoded */
  finish(): { readonly entries: readonly FoundState[]; readonly faults: readonly string[] } {
    const faults: string[] = [];
    return { entries: [...this.drain(faults)], faults };
  }

  /** Like `finish`, but yields one state at a time. */
  *drain(faults: string[]): Iterable<FoundState> {
    for (const history of this.#histories.values()) {
      try {
        const { key, snapshot } = history;
        yield { key: decodeStateKey(key), bytes: key.length + snapshot.length, decode: () => stateOf(history) };
      } catch (error) {
        if (!(error instanceof ProtocolError)) throw error;
        faults.push(error.message);
      }
    }
    this.#histories.clear();
  }
}

function stateOf({ snapshot, updates }: History): StoredState {
  const { stateBatches: stored, ...rest } = decodeSnapshot(snapshot);
  const decoded = updates.map(decodeUpdate);
  let state: StoredState = { ...rest, stateBatches: [] };
  for (const update of decoded) state = applyUpdate(state, { ...update, stateBatches: [] });
  const { startOffset } = state;
  const added = decoded.flatMap(({ stateBatches }) => stateBatches).filter((one) => one.lastOffset >= startOffset);
  return { ...state, stateBatches: mergeBatches(stored, added, startOffset) };
}
