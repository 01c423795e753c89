/**
 * A response array that is encoded incrementally, so that a long list does not block the event loop or fill the heap.
 */
import { Writer } from "./writer.js";

const CHUNK_ITEMS = 512;

export class EncodedList {
  #count = 0;
  #writer = new Writer();
  readonly #parts: Uint8Array[] = [];

  /** @returns the writer to which the caller writes the next item, in the version of the response */
  add(): Writer {
    if (++this.#count % CHUNK_ITEMS === 0) this.#cut();
    return this.#writer;
  }

  /** The value for an untagged array field. The encoder writes `encoded` in place of its items. */
  static join(lists: readonly EncodedList[]): readonly never[] {
    for (const list of lists) list.#cut();
    const count = lists.reduce((sum, list) => sum + list.#count, 0);
    return Object.assign([], { encoded: { count, parts: lists.flatMap((list) => list.#parts) } });
  }

  #cut(): void {
    this.#parts.push(Buffer.concat(this.#writer.finish().parts));
    this.#writer = new Writer();
  }
}
