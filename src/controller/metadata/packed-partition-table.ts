/**
 * Compact storage for a topic's partitions: one row of int32 values per partition, in blocks of 64 rows. A change
 * copies only its block and the block list, so images share all other blocks. The ISR and ELR are bitmasks over the
 * row's replicas. At replication factor 3, a row takes 52 bytes, compared with hundreds for an object with arrays.
 *
 * Row layout, where w is the maximum replica count:
 *
 *     replica count | flags ── leader ── leader epoch ── partition epoch ── isr ── elr ── last known elr
 *     ── replica id × w ── (directory | adding | removing | unchecked) × w
 */
import { assert } from "../../platform/base/assert.js";
import { epoch, nodeId, NO_UUID, type NodeId, type Uuid } from "../../platform/base/branded-id-types.js";
import type { DirectoryTable } from "./directory-table.js";
import { uncheckedReplicas, type PartitionImage } from "./image-interfaces.js";

const BLOCK_ROWS = 64;
const FIXED = 7;

/** The number of int32 values in a row with capacity for `width` replicas. */
export function rowLength(width: number): number {
  return FIXED + 2 * width;
}

const COUNT = 0;
const LEADER = 1;
const LEADER_EPOCH = 2;
const PARTITION_EPOCH = 3;
const ISR = 4;
const ELR = 5;
const LAST_KNOWN = 6;
const RECOVERING = 1 << 8;
const REASSIGNING = 1 << 9;
const HAS_DISCARDED = 1 << 10;
/** The remaining bits are `unchecked.intact` of the first 21 replicas. Any others count as having discarded data. */
const INTACT_SHIFT = 11;
const COUNT_MASK = 0xff;
/** Flags in a replica's directory column: a reassignment in progress is adding or removing the replica. */
const ADDING = 1 << 30;
const REMOVING = 1 << 29;
/** Older builds preserve and ignore this flag and HAS_DISCARDED, so a snapshot that they wrote may have stale ones. */
const UNCHECKED = 1 << 31;
const DIRECTORY_MASK = REMOVING - 1;

/** The number of replicas that fit into an int32 bitmask. */
export const REPLICAS_MAX = 31;

/** The state of a partition that is not being reassigned. */
export type PartitionState = Omit<PartitionImage, "topicId" | "index" | "adding" | "removing">;

export class PackedPartitionTable {
  readonly count: number;
  /** The maximum number of replicas per row. */
  readonly width: number;
  readonly #blocks: readonly Int32Array[];

  private constructor(count: number, width: number, blocks: readonly Int32Array[]) {
    this.count = count;
    this.width = width;
    this.#blocks = blocks;
  }

  static readonly empty: PackedPartitionTable = new PackedPartitionTable(0, 0, []);

  /** @param rows the output of `rows()`, in native byte order */
  static fromRows(count: number, width: number, rows: Int32Array): PackedPartitionTable {
    const stride = rowLength(width);
    assert(rows.length === count * stride, "rows fill their columns");
    const blocks: Int32Array[] = [];
    for (let first = 0; first < count; first += BLOCK_ROWS)
      blocks.push(rows.slice(first * stride, Math.min(count, first + BLOCK_ROWS) * stride));
    return new PackedPartitionTable(count, width, blocks);
  }

  /** Returns a copy of the rows in [`first`, `end`). */
  rows(first: number, end: number): Int32Array {
    const stride = this.#stride;
    const out = new Int32Array((end - first) * stride);
    for (let row = first; row < end;) {
      const at = row % BLOCK_ROWS;
      const rows = Math.min(BLOCK_ROWS - at, end - row);
      out.set(this.#block(row).subarray(at * stride, (at + rows) * stride), (row - first) * stride);
      row += rows;
    }
    return out;
  }

  get #stride(): number {
    return rowLength(this.width);
  }

  #block(row: number): Int32Array {
    const block = this.#blocks[Math.floor(row / BLOCK_ROWS)];
    assert(block !== undefined, `row ${row} is below ${this.count}`);
    return block;
  }

  get(topicId: Uuid, index: number, directories: DirectoryTable): PartitionImage {
    const block = this.#block(index);
    const at = (index % BLOCK_ROWS) * this.#stride;
    const int = (column: number): number => block[at + column] as number; // blocks hold only complete rows
    const count = int(COUNT) & COUNT_MASK;
    const replicas: NodeId[] = [];
    const dirs: Uuid[] = [];
    let [adding, removing, unchecked] = [0, 0, 0];
    for (let i = 0; i < count; i++) {
      replicas.push(int(FIXED + i) as NodeId); // validated when the row was written
      const directory = int(FIXED + this.width + i);
      dirs.push(directories.id(directory & DIRECTORY_MASK));
      if ((directory & ADDING) !== 0) adding |= 1 << i;
      if ((directory & REMOVING) !== 0) removing |= 1 << i;
      if ((directory & UNCHECKED) !== 0) unchecked |= 1 << i;
    }
    const leader = int(LEADER);
    const row = {
      topicId,
      index,
      replicas,
      directories: dirs,
      isr: members(replicas, int(ISR)),
      elr: members(replicas, int(ELR)),
      lastKnownElr: members(replicas, int(LAST_KNOWN)),
      leader: leader < 0 ? null : nodeId(leader),
      leaderEpoch: epoch(int(LEADER_EPOCH)),
      partitionEpoch: int(PARTITION_EPOCH),
      recovering: (int(COUNT) & RECOVERING) !== 0,
      adding: adding === 0 ? NONE : members(replicas, adding),
      removing: removing === 0 ? NONE : members(replicas, removing),
    };
    if (unchecked === 0) return row;
    const intact = members(replicas, int(COUNT) >>> INTACT_SHIFT);
    return { ...row, ...uncheckedReplicas(members(replicas, unchecked), (int(COUNT) & HAS_DISCARDED) !== 0, intact) };
  }

  /** Returns up to `limit` indexes of rows that match `wanted`, ascending from `first`. Allocates nothing per row. */
  scan(broker: NodeId | null, wanted: (row: RowFacts) => boolean, limit: number, first = 0): number[] {
    const found: number[] = [];
    const stride = this.#stride;
    const facts = {
      leader: -1,
      holds: false,
      inIsr: false,
      inElr: false,
      isrBits: 0,
      elrBits: 0,
      preferred: -1,
      reassigning: false,
    };
    for (let index = first; index < this.count;) {
      const block = this.#block(index);
      for (let at = (index % BLOCK_ROWS) * stride; at < block.length; at += stride, index++) {
        const count = (block[at] as number) & COUNT_MASK;
        facts.leader = block[at + LEADER] as number;
        facts.isrBits = block[at + ISR] as number;
        facts.elrBits = block[at + ELR] as number;
        facts.preferred = block[at + FIXED] as number;
        facts.reassigning = ((block[at] as number) & REASSIGNING) !== 0;
        facts.holds = facts.inIsr = facts.inElr = false;
        if (broker !== null) {
          for (let i = 0; i < count; i++) {
            if (block[at + FIXED + i] !== broker) continue;
            facts.holds = true;
            facts.inIsr = (facts.isrBits & (1 << i)) !== 0;
            facts.inElr = (facts.elrBits & (1 << i)) !== 0;
            break;
          }
        }
        if (!wanted(facts)) continue;
        found.push(index);
        if (found.length >= limit) return found;
      }
    }
    return found;
  }

  /** Adds rows at the end. */
  append(states: readonly PartitionState[], directories: DirectoryTable): PackedPartitionTable {
    const width = widest(states, this.width);
    const count = this.count + states.length;
    const base = width === this.width ? this : this.#widened(width);
    const blocks = base.#blocks.slice();
    const stride = rowLength(width);
    const open = base.count % BLOCK_ROWS;
    const tail = open === 0 ? undefined : blocks.pop();
    let row = base.count - open;
    while (row < count) {
      const rows = Math.min(BLOCK_ROWS, count - row);
      const block = new Int32Array(rows * stride);
      let at = 0;
      if (tail !== undefined && row < base.count) {
        block.set(tail);
        at = open;
      }
      for (; at < rows; at++) {
        const state = states[row + at - base.count];
        assert(state !== undefined, "each new row has its state");
        writeRow(block, at * stride, width, state, directories);
      }
      blocks.push(block);
      row += rows;
    }
    return new PackedPartitionTable(count, width, blocks);
  }

  /**
   * Returns a copy with the changes applied, copying each affected block once. Asserts that leader epochs never
   * decrease, and that partition epochs increase by one.
   */
  change(changes: readonly RowChange[], directories: DirectoryTable): PackedPartitionTable {
    const blocks = this.#blocks.slice();
    const fresh = new Set<number>();
    const stride = this.#stride;
    for (const change of changes) {
      const { index, leader } = change;
      assert(Number.isInteger(index) && index >= 0 && index < this.count, `partition ${index} exists`);
      const number = Math.floor(index / BLOCK_ROWS);
      if (!fresh.has(number)) {
        fresh.add(number);
        blocks[number] = this.#block(index).slice();
      }
      const block = blocks[number];
      assert(block !== undefined, "the block was just copied");
      const at = (index % BLOCK_ROWS) * stride;
      const oldLeader = block[at + LEADER] as number; // blocks hold only complete rows
      const oldEpoch = block[at + LEADER_EPOCH] as number;
      assert(
        change.partitionEpoch === (block[at + PARTITION_EPOCH] as number) + 1,
        "the partition epoch rises by one with every change",
      );
      assert(change.leaderEpoch >= oldEpoch, "leader epochs never fall");
      assert(
        (leader ?? -1) === oldLeader || change.leaderEpoch > oldEpoch,
        "the leader epoch rises with every change of leader",
      );
      writeState(block, at, this.width, change);
      if (change.directories === null) continue;
      const count = (block[at + COUNT] as number) & COUNT_MASK;
      assert(change.directories.length === count, "a partition names a directory per replica");
      for (let i = 0; i < count; i++) {
        const column = at + FIXED + this.width + i;
        block[column] =
          ((block[column] as number) & ~DIRECTORY_MASK) | directories.number(change.directories[i] as Uuid);
      }
    }
    return new PackedPartitionTable(this.count, this.width, blocks);
  }

  /**
   * Replaces the replica assignments of rows. Each needs a new leader epoch, so that the leader and followers reset
   * their replication state.
   */
  reassign(rows: readonly ReassignedRow[], directories: DirectoryTable): PackedPartitionTable {
    const width = widest(rows, this.width);
    const base = width === this.width ? this : this.#widened(width);
    const blocks = base.#blocks.slice();
    for (const row of rows) {
      assert(Number.isInteger(row.index) && row.index >= 0 && row.index < this.count, `partition ${row.index} exists`);
      const before = base.get(NO_UUID, row.index, directories);
      assert(row.partitionEpoch === before.partitionEpoch + 1, "the partition epoch rises by one with every change");
      assert(row.leaderEpoch > before.leaderEpoch, "the leader epoch rises with every change of replicas");
      const number = Math.floor(row.index / BLOCK_ROWS);
      const block = (blocks[number] as Int32Array).slice(); // the row exists, and so does its block
      const at = (row.index % BLOCK_ROWS) * base.#stride;
      block.fill(0, at, at + base.#stride); // clear unused columns, so that equal images have equal bytes
      writeRow(block, at, width, row, directories);
      for (const [ids, flag] of [
        [row.adding, ADDING],
        [row.removing, REMOVING],
      ] as const) {
        for (const id of ids) {
          const i = row.replicas.indexOf(id);
          assert(i >= 0, `broker ${id} is a replica of the partition`);
          block[at + COUNT] = (block[at + COUNT] as number) | REASSIGNING;
          block[at + FIXED + width + i] = (block[at + FIXED + width + i] as number) | flag;
        }
      }
      blocks[number] = block;
    }
    return new PackedPartitionTable(this.count, width, blocks);
  }

  #widened(width: number): PackedPartitionTable {
    const from = this.#stride;
    const to = rowLength(width);
    const rows = this.rows(0, this.count);
    const out = new Int32Array(this.count * to);
    for (let row = 0; row < this.count; row++) {
      const old = rows.subarray(row * from, (row + 1) * from);
      out.set(old.subarray(0, FIXED + this.width), row * to);
      out.set(old.subarray(FIXED + this.width), row * to + FIXED + width);
    }
    return PackedPartitionTable.fromRows(this.count, width, out);
  }

  /** Whether row `index` is equal in both objects. @param tables the two directory tables, if they differ */
  sameRow(
    other: PackedPartitionTable,
    index: number,
    tables: { readonly mine: DirectoryTable; readonly theirs: DirectoryTable } | null = null,
  ): boolean {
    if (this.width !== other.width) return false;
    const mine = this.#block(index);
    const theirs = other.#block(index);
    if (mine === theirs && tables === null) return true;
    const at = (index % BLOCK_ROWS) * this.#stride;
    const numbered = tables === null ? this.#stride : FIXED + this.width;
    for (let i = 0; i < numbered; i++) if (mine[at + i] !== theirs[at + i]) return false;
    if (tables === null) return true;
    const count = (mine[at + COUNT] as number) & COUNT_MASK; // the row is within the block
    for (let i = at + numbered; i < at + numbered + count; i++) {
      const [a, b] = [mine[i] as number, theirs[i] as number];
      if ((a & ~DIRECTORY_MASK) !== (b & ~DIRECTORY_MASK)) return false;
      if (tables.mine.id(a & DIRECTORY_MASK) !== tables.theirs.id(b & DIRECTORY_MASK)) return false;
    }
    return true;
  }
}

type RowState = Omit<PartitionState, "replicas" | "directories">;

/** The partition fields that can change without a reassignment. */
export type RowChange = RowState & {
  readonly index: number;
  /** One directory id per replica, or null if no directory changes. */
  readonly directories: readonly Uuid[] | null;
};

/** A partition's full state after a reassignment starts, changes or completes. */
export type ReassignedRow = Omit<PartitionImage, "topicId">;

export interface RowFacts {
  readonly leader: number; // -1: none
  readonly preferred: number;
  readonly reassigning: boolean;
  /** Whether the broker passed to `scan` is a replica. `inIsr` and `inElr` also refer to that broker. */
  readonly holds: boolean;
  readonly inIsr: boolean;
  readonly inElr: boolean;
  readonly isrBits: number;
  readonly elrBits: number;
}

const NONE: readonly NodeId[] = [];

function widest(rows: readonly Pick<PartitionState, "replicas">[], minWidth: number): number {
  const width = rows.reduce((max, { replicas }) => Math.max(max, replicas.length), minWidth);
  assert(width <= REPLICAS_MAX, `a partition has at most ${REPLICAS_MAX} replicas`);
  return width;
}

function members(replicas: readonly NodeId[], bits: number): NodeId[] {
  return replicas.filter((_, i) => (bits & (1 << i)) !== 0);
}

/** Returns `chosen` as a bitmask over the row's replicas. */
function bitsOf(block: Int32Array, at: number, chosen: readonly NodeId[]): number {
  const first = at + FIXED;
  const end = first + ((block[at + COUNT] as number) & COUNT_MASK); // blocks hold only complete rows
  let bits = 0;
  for (const id of chosen) {
    let column = first;
    while (column < end && block[column] !== id) column++;
    assert(column < end, `broker ${id} is a replica of the partition`);
    bits |= 1 << (column - first);
  }
  return bits;
}

function writeRow(
  block: Int32Array,
  at: number,
  width: number,
  state: PartitionState,
  directories: DirectoryTable,
): void {
  const { replicas } = state;
  assert(state.directories.length === replicas.length, "a partition names a directory per replica");
  block[at + COUNT] = replicas.length;
  for (let i = 0; i < replicas.length; i++) {
    block[at + FIXED + i] = replicas[i] as number; // i is in range for both arrays
    block[at + FIXED + width + i] = directories.number(state.directories[i] as Uuid);
  }
  writeState(block, at, width, state);
}

/** The row's replicas must already have been written. */
function writeState(block: Int32Array, at: number, width: number, state: RowState): void {
  const flags = (state.recovering ? RECOVERING : 0) | (state.unchecked?.hasDiscarded === true ? HAS_DISCARDED : 0);
  const intact = bitsOf(block, at, state.unchecked?.intact ?? NONE) << INTACT_SHIFT;
  block[at + COUNT] = ((block[at + COUNT] as number) & (COUNT_MASK | REASSIGNING)) | flags | intact;
  const unchecked = bitsOf(block, at, state.unchecked?.replicas ?? NONE);
  for (let i = 0, column = at + FIXED + width; i < width; i++, column++)
    block[column] = ((block[column] as number) & ~UNCHECKED) | ((unchecked & (1 << i)) === 0 ? 0 : UNCHECKED);
  block[at + LEADER] = state.leader ?? -1;
  block[at + LEADER_EPOCH] = state.leaderEpoch;
  block[at + PARTITION_EPOCH] = state.partitionEpoch;
  block[at + ISR] = bitsOf(block, at, state.isr);
  block[at + ELR] = bitsOf(block, at, state.elr);
  block[at + LAST_KNOWN] = bitsOf(block, at, state.lastKnownElr);
}
