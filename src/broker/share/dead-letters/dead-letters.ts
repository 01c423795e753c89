/**
 * The door of `dead-letters/`: records that a share group gives up on go to the group's dead-letter topic (KIP-1191).
 *
 *   rejected, or deliveries used up ─▶ archiving, persisted ─▶ send ─▶ on all in-sync replicas ─▶ archived, persisted
 *
 * A leader that finds archiving records in the state sends them again. So each record gets at least one letter.
 */
import type { SharePartitionKey } from "../persister.js";

/** Consecutive records of one share partition. Each gets a letter of its own. */
export interface DeadRecords {
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly deliveryCount: number;
  /** It is not persisted. For records that were loaded as archiving: "delivery-limit" if the count has reached the limit. */
  readonly cause: "rejected" | "delivery-limit";
  /** What the consumer gave with its rejection. */
  readonly reason: string | null;
}

/**
 * - "written": all letters are committed, and the records may be archived;
 * - "disabled": the group no longer has a dead-letter topic, and they may be archived too;
 * - "abandoned": they are no longer wanted, or the broker stops. The records stay archiving.
 */
export type SendOutcome = "written" | "disabled" | "abandoned";

export interface DeadLetters {
  /** Does the group name a dead-letter topic? */
  isEnabled(groupId: string): boolean;
  /**
   * Reads the records from the partition, which this broker leads, and writes their letters. It retries for as long as `isWanted` returns true, and never rejects.
   * Any number of calls may be in flight.
   */
  send(key: SharePartitionKey, records: readonly DeadRecords[], isWanted: () => boolean): Promise<SendOutcome>;
  /** Why the letters of this share partition cannot be written now, in a sentence for an operator; null if nothing is in the way. */
  obstacle(key: SharePartitionKey): string | null;
}
