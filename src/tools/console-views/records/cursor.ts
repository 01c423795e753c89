/** A position in a topic. The browser holds it between steps, so the server is stateless. */
import type { Direction } from "../../../protocol/reports/record-view-types.js";
import { UserError, UsageError } from "../../../client/cluster/errors.js";

export interface CursorPosition {
  /** A position between two records, given as the offset of the newer record. */
  readonly at: number;
  /**
   * A lower bound on the rank (see scan-batch.ts) of the unread records, which lets the merge defer fetching this
   * partition. -Infinity if unknown.
   */
  readonly bound: number;
}

export interface Cursor {
  readonly direction: Direction;
  readonly topicId: string;
  /** Indexed by partition. Null if the partition could not be read yet. */
  readonly positions: readonly (CursorPosition | null)[];
}

const RADIX = 36;
const POSITION_PATTERN = /^(?:([0-9a-z]{1,10})(?:~(-?[0-9a-z]{1,13}))?)?$/;

/** Serializes a cursor, as in `older.ID.5k~-m3x9,0,,12`. */
export function cursorText({ direction, topicId, positions }: Cursor): string {
  const textOf = ({ at, bound }: CursorPosition) =>
    at.toString(RADIX) + (Number.isFinite(bound) ? `~${bound.toString(RADIX)}` : "");
  return `${direction}.${topicId}.${positions.map((one) => (one === null ? "" : textOf(one))).join(",")}`;
}

/** @throws UsageError if the cursor is malformed, or UserError if the topic was recreated */
export function readCursor(text: string, topicId: string): Cursor {
  const wrong = () => new UsageError("cursor: must be a value returned by an earlier response");
  const [direction, id, list] = text.split(".", 3);
  if ((direction !== "older" && direction !== "newer") || list === undefined) throw wrong();
  if (id !== topicId) throw new UserError("the topic was deleted and created again: start from its newest records");
  const positions = list.split(",").map((one): CursorPosition | null => {
    const found = POSITION_PATTERN.exec(one);
    if (found === null) throw wrong();
    const [, at, bound] = found;
    if (at === undefined) return null;
    return { at: parseInt(at, RADIX), bound: bound === undefined ? -Infinity : parseInt(bound, RADIX) };
  });
  return { direction, topicId, positions };
}
