/** The entries of a history that are about share groups (KIP-932). */
import { getOrInsert } from "../map-helpers.js";
import type { Operation, Completion, Partition } from "./client-operation-types.js";

export const SHARE_STATE_TOPIC = "__share_group_state";

/** Kafka's numbers for the types of acknowledgements. */
export const ACKNOWLEDGE_TYPES = { gap: 0, accept: 1, release: 2, reject: 3, renew: 4 } as const;
export type AcknowledgeType = keyof typeof ACKNOWLEDGE_TYPES;

/** A group with the settings that the rules depend on. */
export interface ShareGroup {
  readonly name: string;
  readonly readCommitted: boolean;
  readonly deliveryLimit: number;
  /** With "copies", dead letters include the values of the original records. */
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

/** The acknowledgements for one partition in one request. */
export interface Acknowledgement extends SharePartition, Operation {
  readonly member: string;
  readonly records: readonly { readonly offset: number; readonly acknowledgeType: AcknowledgeType }[];
}

export interface DeadLetter {
  /** The offset of the original record. */
  readonly offset: number;
  readonly count: number;
  /** The copied value, or null if the dead letter has none. */
  readonly value: number | null;
}

/** A share partition's final state, recorded after the partition's final log, once the group has no lag. */
export interface FinalShare extends SharePartition {
  /** The log start offset at that time. Retention may have deleted records since the final log was read. */
  readonly start: number;
  readonly letters: readonly DeadLetter[];
  /** The partitions of the dead-letter topic. */
  readonly lettersIn: readonly Partition[];
}

export type ShareEntry =
  | { readonly f: "delivery"; readonly atMs: number; readonly delivery: Delivery }
  /** A ShareFetch that timed out or failed may have acquired records that no member received. */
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
