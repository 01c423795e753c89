/** `kontiki copy` and `kontiki restore` clear a batch's producer id, and store an origin mark as its base sequence. */
import type { BatchHeader } from "./batch.js";

/** The highest set bit of every mark. */
export const MARKED = 2 ** 30;

export const hasOriginMark = ({ producerId, baseSequence }: BatchHeader): boolean =>
  producerId === -1n && baseSequence >= MARKED;
