/** Collects an array of structs for a response. Once it is long, each item is encoded as it is added. */
import { assert } from "../../platform/base/assert.js";
import { MessageCodec } from "./message-codec.js";
import { EncodedList } from "./encoded-list.js";
import type { Fields } from "./field-declaration-dsl.js";

/** Below this, generating an encoder would cost more than it saves. */
const PLAIN_STEPS_MAX = 5_000;

export class LongList<Item> {
  readonly #items: Item[] = [];
  readonly #codec: MessageCodec;
  #encoded: EncodedList | null = null;
  #steps = 0;

  constructor(
    response: { readonly fields: Fields; readonly flexibleSince: number | null },
    field: string,
    version: number,
  ) {
    const kind = response.fields[field]?.kind;
    assert(kind?.is === "array" && kind.of.kind.is === "struct", "a long list is an array of structs");
    const flexible = version >= (response.flexibleSince ?? Infinity);
    this.#codec = new MessageCodec(kind.of.kind.fields, { number: version, flexible, lossy: false }, field);
  }

  /** @param steps the number of entries in the item, nested ones included */
  push(item: Item, steps = 1): void {
    this.#items.push(item);
    if ((this.#steps += steps) <= PLAIN_STEPS_MAX) return;
    this.#encoded ??= new EncodedList();
    for (const one of this.#items.splice(0)) this.#codec.write(this.#encoded.add(), one);
  }

  /** Returns the value for the response field. Only the encoder may read it, because the items may be pre-encoded. */
  finish(): readonly Item[] {
    return this.#encoded === null ? this.#items : EncodedList.join([this.#encoded]);
  }
}
