/** `GET api/dead-letters?group=`: the letters of a share group that are not put back yet. */
export interface DeadLettersView {
  /** Null: the group has no topic for them. */
  readonly topic: string | null;
  readonly total: number;
  /** The oldest ones, oldest first. */
  readonly letters: readonly LetterRow[];
}

export interface LetterRow {
  /** These three are the letter's own, in the topic of dead letters. */
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
  /** The record that was given up. */
  readonly source: { readonly topic: string; readonly partition: number; readonly offset: number };
  readonly deliveryCount: number | null;
  readonly reason: string | null;
}
