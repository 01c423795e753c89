/** `GET api/dead-letters?group=`: a share group's dead letters that have not been redriven. */
export interface DeadLettersView {
  /** The dead-letter topic, or null if the group has none. */
  readonly topic: string | null;
  readonly total: number;
  /** The oldest dead letters, oldest first. */
  readonly letters: readonly LetterRow[];
}

export interface LetterRow {
  /** The partition, offset and timestamp of the record in the dead-letter topic. */
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
  /** The location of the original record, whose delivery failed. */
  readonly source: { readonly topic: string; readonly partition: number; readonly offset: number };
  readonly deliveryCount: number | null;
  readonly reason: string | null;
}
