/**
 * Sets of partitions by topic id. Lists of partitions are sorted and without duplicates, so that two can be compared in
 * one pass.
 */
import type { Uuid } from "../../../platform/base/branded-id-types.js";

export type Partitions = ReadonlyMap<Uuid, readonly number[]>;

/**
 * Partitions of one topic that a member owns, each with the member epoch in which it was assigned: commits with that
 * epoch or a later one are accepted (KIP-1251).
 */
export interface HeldTopic {
  readonly partitions: readonly number[];
  readonly epochs: readonly number[];
}

export type Held = ReadonlyMap<Uuid, HeldTopic>;

/** Normalizes the partitions of a request or record. */
export function partitionsOf(
  topics: Iterable<{ readonly topicId: Uuid; readonly partitions: readonly number[] }>,
): Partitions {
  const found = new Map<Uuid, readonly number[]>();
  for (const { topicId, partitions } of topics) {
    const known = found.get(topicId);
    const all = ascending(known === undefined ? partitions : [...known, ...partitions]);
    if (all.length > 0) found.set(topicId, all);
  }
  return found;
}

/** Converts partitions to the list format of responses and records. */
export function listed(partitions: Partitions) {
  return [...partitions].map(([topicId, some]) => ({ topicId, partitions: some }));
}

function ascending(partitions: readonly number[]): readonly number[] {
  for (let i = 1; i < partitions.length; i++)
    if ((partitions[i] as number) <= (partitions[i - 1] as number))
      return [...new Set(partitions)].sort((a, b) => a - b);
  return partitions;
}

export function samePartitions(a: Partitions, b: Partitions): boolean {
  return sameTopics(a, b, sameNumbers);
}

export function sameHeld(a: Held, b: Held): boolean {
  return sameTopics(a, b, (x, y) => sameNumbers(x.partitions, y.partitions) && sameNumbers(x.epochs, y.epochs));
}

function sameTopics<Value>(
  a: ReadonlyMap<Uuid, Value>,
  b: ReadonlyMap<Uuid, Value>,
  same: (x: Value, y: Value) => boolean,
): boolean {
  if (a === b) return true;
  if (a.size !== b.size) return false;
  for (const [topicId, one] of a) {
    const other = b.get(topicId);
    if (other === undefined || !same(one, other)) return false;
  }
  return true;
}

function sameNumbers(a: readonly number[], b: readonly number[]): boolean {
  return a.length === b.length && a.every((n, i) => n === b[i]);
}

/** Are all of `named` in `held`? */
export function holdsAll(held: Held, named: Partitions): boolean {
  return [...named].every(([topicId, some]) => some.every((one) => givenIn(held, topicId, one) !== null));
}

/** Are none of `named` in `held`? */
export function holdsNone(held: Held, named: Partitions): boolean {
  return [...named].every(([topicId, some]) => some.every((one) => givenIn(held, topicId, one) === null));
}

/** The member epoch in which a partition was assigned to the member; null if it does not own it. */
export function givenIn(held: Held, topicId: Uuid, partition: number): number | null {
  const topic = held.get(topicId);
  if (topic === undefined) return null;
  let low = 0;
  let high = topic.partitions.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((topic.partitions[middle] as number) < partition) low = middle + 1;
    else high = middle;
  }
  return topic.partitions[low] === partition ? (topic.epochs[low] ?? null) : null;
}

/** @param epochs pairs of partition and assignment epoch */
export function heldTopic(epochs: Iterable<readonly [number, number]>): HeldTopic {
  const sorted = [...new Map(epochs)].sort(([a], [b]) => a - b);
  return { partitions: sorted.map(([partition]) => partition), epochs: sorted.map(([, epoch]) => epoch) };
}

export function epochsOf({ partitions, epochs }: HeldTopic): readonly (readonly [number, number])[] {
  return partitions.map((partition, i) => [partition, epochs[i] as number]); // both lists have the same length
}
