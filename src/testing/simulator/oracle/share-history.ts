/** The entries of a history that are about share groups (KIP-932). */
import { getOrInsert } from "../maps.js";
import type { Operation, Completion, Partition } from "./operation.js";

export const SHARE_STATE_TOPIC = "__share_group_state";

/** Kafka's numbers for the types of acknowledgements. */
export const VERDICTS = { gap: 0, accept: 1, release: 2, reject: 3, renew: 4 } as const;
export type Verdict = keyof typeof VERDICTS;

/** A group with the settings that the rules depend on. */
export interface ShareGroup {
  readonly name: string;
  readonly readCommitted: boolean;
  readonly deliveryLimit: number;
  /** "copies": its dead letters have the values of their records. */
  readonly deadLetters: "none" | "headers" | "copies";
}

export interface SharePartition {
  readonly group: ShareGroup;
  readonly partition: Partition;
}

export interface AcquiredRecord {
  readonly offset: number;
  /** Null: the response has no record at this offset. */
  readonly value: number | null;
  readonly count: number;
}

/** One partition in a ShareFetch response. */
export interface Delivery extends SharePartition {
  readonly member: string;
  readonly invokedMs: number;
  readonly records: readonly AcquiredRecord[];
  /** Description of corrupt data; null if there is none. */
  readonly damage: string | null;
}

/** Of one partition in one request. */
export interface Acknowledgement extends SharePartition, Operation {
  readonly member: string;
  readonly records: readonly { readonly offset: number; readonly verdict: Verdict }[];
}

export interface DeadLetter {
  /** Of the original record. */
  readonly offset: number;
  readonly count: number;
  /** Null if it has none. */
  readonly value: number | null;
}

/** At the end of the run, after the partition's final log, when the group has nothing left to do. */
export interface FinalShare extends SharePartition {
  /** The log start offset by then: retention may have taken records that the final log still has. */
  readonly start: number;
  readonly letters: readonly DeadLetter[];
  /** The partitions of the dead-letter topic. */
  readonly lettersIn: readonly Partition[];
}

export type ShareEntry =
  | { readonly f: "delivery"; readonly atMs: number; readonly delivery: Delivery }
  /** A ShareFetch without a response in time, or with an error, may have acquired records that no member has seen. */
  | { readonly f: "delivery-unknown"; readonly atMs: number; readonly of: SharePartition }
  | {
      readonly f: "acknowledge";
      readonly type: "invoke" | Completion;
      readonly atMs: number;
      readonly acknowledgement: Acknowledgement;
    }
  | { readonly f: "final-share"; readonly atMs: number; readonly share: FinalShare };

export function shareText({ group, partition }: SharePartition): string {
  return `${group.name} on ${partition.text}`;
}

/** A value for each share partition, made on first use. */
export function bySharePartition<T>(make: () => T): (of: SharePartition) => T {
  const values = new Map<string, T>();
  return ({ group, partition }) => getOrInsert(values, `${partition.number} ${group.name}`, make);
}
