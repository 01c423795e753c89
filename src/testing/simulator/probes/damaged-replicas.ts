/**
 * The replicas whose files a fault has damaged, until they are repaired. Faults add the entries
 * (faults/replica-damage-tracker.ts). Probes use them to read past the damage, and invariants to exempt exactly the
 * affected batches.
 */
import type { FileContent } from "../../sim-host/file-content.js";
import { getOrInsert } from "../map-helpers.js";
import { EventListeners } from "./event-listeners.js";

export interface BatchIdentity {
  readonly base: number;
  readonly last: number;
  readonly epoch: number;
  readonly crc: number;
}

export interface ReplicaDamage {
  readonly node: number;
  readonly topicId: string;
  readonly topic: string;
  readonly partition: number;
  /** The batches that the faults have destroyed, as they were before. */
  readonly batches: BatchIdentity[];
  /** Batches that still have a valid checksum, as they are since a fault has changed their offset or epoch. */
  readonly altered: BatchIdentity[];
  /**
   * Recovery may mistake the damage for a torn write, and discard everything from this offset. Infinity if all damage
   * is in data that recovery knows to be synced.
   */
  tailFrom: number;
  /** Whether recovery may find a log that is shorter, but otherwise shows no sign of damage. */
  isSilent: boolean;
  /** The newest segment, if it was removed while the broker had it open. The broker keeps appending to it. */
  unlinked: { readonly base: number; readonly content: FileContent } | null;
}

export class DamagedReplicas {
  /** Emitted after a replica's files were damaged, and when they are found repaired. */
  readonly onChanged = new EventListeners<ReplicaDamage>();
  /** Emitted after a node's journal was damaged. */
  readonly onJournalDamaged = new EventListeners<number>();
  /** The partitions, as `topic-index`, of which some replica has lost a producer snapshot. */
  readonly lostSnapshots = new Set<string>();
  /** The corrupt nodes whose list of non-durable replicas was damaged, so that they may not report a power loss. */
  readonly lostNonDurableLists = new Set<number>();
  /** The log start offsets that a replica had in its checkpoint file before a fault damaged that file. */
  readonly #lostStarts = new Map<string, number>();
  readonly #current = new Map<string, ReplicaDamage>();
  /** All entries, including the repaired ones. */
  readonly #ever = new Map<string, ReplicaDamage[]>();

  get all(): readonly ReplicaDamage[] {
    return [...this.#current.values()];
  }

  get isEmpty(): boolean {
    return this.#current.size === 0;
  }

  of(node: number, topicId: string, partition: number): ReplicaDamage | null {
    return this.isEmpty ? null : (this.#current.get(keyOf(node, topicId, partition)) ?? null);
  }

  /** A broker remembers a loss across restarts, and may report it after the repair. */
  wasEverDamaged(node: number, topicId: string, partition: number): boolean {
    return this.#ever.has(keyOf(node, topicId, partition));
  }

  /** The last damage that destroyed the batch at this offset. Below the log start offset, it needs no repair. */
  lastAt(node: number, topicId: string, partition: number, base: number): ReplicaDamage | null {
    if (this.#ever.size === 0) return null;
    return this.#ever.get(keyOf(node, topicId, partition))?.findLast((one) => isDestroyed(one, { base })) ?? null;
  }

  /** Whether any damage, even a repaired one, destroyed a batch of this replica from `from` to below `end`. */
  wasDestroyed(node: number, of: Pick<ReplicaDamage, "topicId" | "partition">, from: number, end: number): boolean {
    const all = this.#ever.get(keyOf(node, of.topicId, of.partition)) ?? [];
    return all.some(({ batches }) => batches.some(({ base, last }) => base < end && last >= from));
  }

  noteLostStart(node: number, topicId: string, partition: number, start: number): void {
    const key = keyOf(node, topicId, partition);
    this.#lostStarts.set(key, Math.max(start, this.#lostStarts.get(key) ?? 0));
  }

  lostStart(node: number, topicId: string, partition: number): number {
    return this.#lostStarts.size === 0 ? 0 : (this.#lostStarts.get(keyOf(node, topicId, partition)) ?? 0);
  }

  /** @returns the replica's entry, which is created if necessary */
  add(replica: Pick<ReplicaDamage, "node" | "topicId" | "topic" | "partition">): ReplicaDamage {
    const key = keyOf(replica.node, replica.topicId, replica.partition);
    const damage = this.#current.get(key) ?? {
      ...replica,
      batches: [],
      altered: this.#ever.get(key)?.at(-1)?.altered ?? [],
      tailFrom: Infinity,
      isSilent: false,
      unlinked: null,
    };
    if (!this.#current.has(key)) getOrInsert(this.#ever, key, () => []).push(damage);
    this.#current.set(key, damage);
    return damage;
  }

  delete(damage: ReplicaDamage): void {
    this.#current.delete(keyOf(damage.node, damage.topicId, damage.partition));
    this.onChanged.emit(damage);
  }
}

/** Whether the damage explains that the replica lacks this batch. */
export function explainsLack(
  damage: ReplicaDamage | null,
  { base, last }: Pick<BatchIdentity, "base" | "last">,
): boolean {
  return damage !== null && (last >= damage.tailFrom || isDestroyed(damage, { base }));
}

export function isDestroyed(damage: ReplicaDamage | null, { base }: Pick<BatchIdentity, "base">): boolean {
  return damage?.batches.some((one) => one.base === base) ?? false;
}

function keyOf(node: number, topicId: string, partition: number): string {
  return `${node}/${topicId}/${partition}`;
}
