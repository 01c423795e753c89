/**
 * The entry point of `dead-letters/`. A record that is rejected or reaches the delivery limit (a "dead record") is
 * reported in its share group's dead-letter topic (KIP-1191):
 *
 *   persist as archiving ─▶ produce the dead letter with acks=all ─▶ persist as archived
 *
 * A new leader resends all records that it loads as archiving, so dead letters are written at least once.
 */
import type { SharePartitionKey } from "../persister.js";

/** A range of dead records in one share partition. Each record gets its own dead letter. */
export interface DeadRecords {
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly deliveryCount: number;
  /** The cause is not persisted. After loading, it is "delivery-limit" if the delivery count has reached the limit. */
  readonly cause: "rejected" | "delivery-limit";
  /** The reason that the consumer supplied when it rejected the records. */
  readonly reason: string | null;
}

/**
 * - "written": all dead letters are committed, so the records may be archived.
 * - "disabled": the group no longer has a dead-letter topic, so the records may be archived.
 * - "abandoned": the caller cancelled or the broker is stopping. The records remain in the archiving state.
 */
export type SendOutcome = "written" | "disabled" | "abandoned";

export interface DeadLetters {
  /** Whether the group is configured with a dead-letter topic. */
  isEnabled(groupId: string): boolean;
  /**
   * Reads the records from the local leader replica and writes their dead letters. Retries while `isWanted` returns
   * true, and never rejects. Concurrent calls are allowed.
   */
  send(key: SharePartitionKey, records: readonly DeadRecords[], isWanted: () => boolean): Promise<SendOutcome>;
  /** Returns a message for operators that explains why the share partition's dead letters are blocked, or null. */
  obstacle(key: SharePartitionKey): string | null;
}
