/**
 * Makes the states of share partitions from their log. Consumers wait for that after a failover, so it does little: records are only sorted by key while the log is read,
 * and the last snapshot of a key and the updates since are decoded only when that share partition is asked for. Their batches are merged in one go.
 */
import { SHARE_STATE_KEYS } from "../../../protocol/wire/internal/prefix.js";
import { ProtocolError } from "../../../protocol/wire/schema.js";
import type { StoredRecord } from "../../shards/shard.js";
import type { SharePartitionKey } from "../persister.js";
import { applyUpdate, type StoredState } from "./share-state.js";
import { mergeBatches } from "./state-batches.js";
import { decodeSnapshot, decodeStateKey, decodeUpdate } from "./state-records.js";

const TYPE_BYTES = 2;

export interface FoundState {
  readonly key: SharePartitionKey;
  /** Of its last snapshot. */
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
  /** By the fields of the key, which both types of record share. */
  readonly #histories = new Map<string, History>();

  /** An update whose snapshot was pruned is followed by a newer snapshot, or by the deletion. */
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

  /** Once. @returns the states, and why the keys of others could not be decoded */
  finish(): { readonly entries: readonly FoundState[]; readonly faults: readonly string[] } {
    const faults: string[] = [];
    return { entries: [...this.drain(faults)], faults };
  }

  /** The same, one state at a time. */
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
