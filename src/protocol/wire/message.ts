/**
 * Declares wire messages. A message's TypeScript type, its codecs for all versions and its ApiVersions entry are
 * derived from one declaration.
 *
 *   export const HeartbeatRequest = request(
 *     { key: 12, versions: [0, 4], flexibleSince: 4 },
 *     { groupId: string(), ... },
 *   );
 *   export type HeartbeatRequest = Infer<typeof HeartbeatRequest>;
 *   HeartbeatRequest.decode(bytes, 4).groupId
 */
import { assert } from "../../platform/base/assert.js";
import { MessageCodec } from "./message-codec.js";
import type { Fields, Struct, StructIn } from "./field-declaration-dsl.js";
import { Reader } from "./reader.js";
import { joined, Writer, type Encoded } from "./writer.js";

export {
  array,
  between,
  bool,
  bytes,
  defaults,
  float64,
  ignorable,
  int16,
  int32,
  int64,
  int8,
  nullable,
  nullableSince,
  OWN_TAGS,
  records,
  since,
  string,
  struct,
  tagged,
  taggedFrom,
  uint16,
  uint32,
  uuid,
} from "./field-declaration-dsl.js";
export { ProtocolError, Reader } from "./reader.js";
export { joined, UnsupportedError, Writer, type Encoded } from "./writer.js";

export interface Declaration {
  readonly key: number; // the API key; -1 for messages declared with `data`
  readonly versions: readonly [first: number, last: number];
  readonly flexibleSince: number | null;
}

export class Message<T, In> {
  /** Codecs by version, made on first use. */
  readonly #codecs: (MessageCodec | undefined)[] = [];

  constructor(
    readonly declaration: Declaration,
    readonly fields: Fields,
    readonly type: "request" | "response" | "data",
  ) {}

  get key(): number {
    return this.declaration.key;
  }

  /** The first version with compact types and tagged fields (KIP-482), or null. */
  get flexibleSince(): number | null {
    return this.declaration.flexibleSince;
  }

  get versions(): readonly [first: number, last: number] {
    return this.declaration.versions;
  }

  speaks(version: number): boolean {
    return version >= this.versions[0] && version <= this.versions[1];
  }

  isFlexible(version: number): boolean {
    const { flexibleSince } = this.declaration;
    return flexibleSince !== null && version >= flexibleSince;
  }

  /**
   * Byte fields are views into `bytes`, which must not change while they are used. Bytes after the message are ignored.
   * @throws ProtocolError
   */
  decode(bytes: Uint8Array, version: number): T {
    return this.read(new Reader(bytes), version);
  }

  read(reader: Reader, version: number): T {
    return this.#codec(version).read(reader) as T; // the codec is made from the declaration that T is inferred from
  }

  /**
   * Missing fields have their defaults. Large byte fields are passed by reference and must not change until they are
   * written.
   * @throws UnsupportedError for a value that this version cannot carry
   */
  encode(value: In, version: number): Encoded {
    const writer = new Writer();
    this.write(writer, value, version);
    return writer.finish();
  }

  write(writer: Writer, value: In, version: number): void {
    this.#codec(version).write(writer, value);
  }

  toBytes(value: In, version: number): Uint8Array {
    return joined(this.encode(value, version));
  }

  #codec(version: number): MessageCodec {
    const made = this.#codecs[version];
    if (made !== undefined) return made;
    assert(this.speaks(version), `${this.type} ${this.key} has no version ${version}`);
    // Handlers build one response for all versions, so old versions drop newer fields. Dropping a field from a request
    // would change its meaning.
    const lossy = this.type === "response";
    return (this.#codecs[version] = new MessageCodec(
      this.fields,
      { number: version, flexible: this.isFlexible(version), lossy },
      `${this.type} ${this.key} v${version}`,
    ));
  }
}

export type Infer<M> = M extends Message<infer T, infer _> ? T : never;
export type Input<M> = M extends Message<infer _, infer In> ? In : never;

type Declared = { readonly [name: string]: unknown };

export function request<const F extends Declared>(
  declaration: Declaration,
  fields: F,
): Message<Struct<F>, StructIn<F>> {
  return new Message(declaration, fields as unknown as Fields, "request"); // see struct(): every member is a Field
}

export function response<const F extends Declared>(
  declaration: Declaration,
  fields: F,
): Message<Struct<F>, StructIn<F>> {
  return new Message(declaration, fields as unknown as Fields, "response");
}

/** Declares an embedded message, such as a record of an internal topic or a consumer's subscription. */
export function data<const F extends Declared>(
  declaration: Omit<Declaration, "key">,
  fields: F,
): Message<Struct<F>, StructIn<F>> {
  return new Message({ ...declaration, key: -1 }, fields as unknown as Fields, "data");
}
