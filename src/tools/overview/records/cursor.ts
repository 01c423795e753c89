/** A place in a topic, which the page holds between steps, so that the server keeps nothing. */
import type { Direction } from "../../../protocol/reports/records.js";
import { UserError, UsageError } from "../../../client/cluster/errors.js";

export interface Place {
  /** Between records: this offset is the first of the newer ones. */
  readonly at: number;
  /** No record ahead has a lower rank, so the partition need not be read before its turn. -Infinity: unknown. */
  readonly bound: number;
}

export interface Cursor {
  readonly direction: Direction;
  readonly topicId: string;
  /** By partition. Null where it could not be read so far. */
  readonly places: readonly (Place | null)[];
}

const RADIX = 36;
const PLACE = /^(?:([0-9a-z]{1,10})(?:~(-?[0-9a-z]{1,13}))?)?$/;

/** `older.ID.5k~-m3x9,0,,12`. */
export function cursorText({ direction, topicId, places }: Cursor): string {
  const textOf = ({ at, bound }: Place) =>
    at.toString(RADIX) + (Number.isFinite(bound) ? `~${bound.toString(RADIX)}` : "");
  return `${direction}.${topicId}.${places.map((one) => (one === null ? "" : textOf(one))).join(",")}`;
}

/** @throws UsageError; UserError for a cursor of an earlier topic with this name */
export function readCursor(text: string, topicId: string): Cursor {
  const wrong = () => new UsageError("cursor: must be a value returned by an earlier response");
  const [direction, id, list] = text.split(".", 3);
  if ((direction !== "older" && direction !== "newer") || list === undefined) throw wrong();
  if (id !== topicId) throw new UserError("the topic was deleted and created again: start from its newest records");
  const places = list.split(",").map((one): Place | null => {
    const found = PLACE.exec(one);
    if (found === null) throw wrong();
    const [, at, bound] = found;
    if (at === undefined) return null;
    return { at: parseInt(at, RADIX), bound: bound === undefined ? -Infinity : parseInt(bound, RADIX) };
  });
  return { direction, topicId, places };
}
