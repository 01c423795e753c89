/**
 * Compiles a message declaration into a reader and a writer for one version. The JavaScript is generated when that
 * version is first read or written. Ignoring defaults, nulls and tagged fields:
 *
 *     { throttleTimeMs: int32(), topics: array(struct({ name: string() })) }
 *       ──▶ decoder-generator.ts  (r) => ({ throttleTimeMs: r.int32(), topics: f1(r) })
 *       ──▶ encoder-generator.ts  (w, v) => { w.int32(v.throttleTimeMs); f1(w, v.topics); }
 *
 * Closures over the declaration would be megamorphic, because one call site would see the fields of all messages. V8
 * does not optimize such code: it took 10 % of a broker's CPU time, twice as much as generated code.
 */
import { readerOf } from "./decoder-generator.js";
import { writerOf } from "./encoder-generator.js";
import type { Fields } from "./field-declaration-dsl.js";
import type { Version } from "./string-bytes-codecs.js";
import type { Reader } from "./reader.js";
import type { Writer } from "./writer.js";

/**
 * The codec of one message in one version. Reader and writer are generated separately, since most processes need only
 * one of them.
 */
export class MessageCodec {
  #read: ((reader: Reader) => unknown) | null = null;
  #write: ((writer: Writer, value: unknown) => void) | null = null;

  /** @param path  the message's name, for errors */
  constructor(
    readonly fields: Fields,
    readonly version: Version,
    readonly path: string,
  ) {}

  read(reader: Reader): unknown {
    return (this.#read ??= readerOf(this.fields, this.version, this.path))(reader);
  }

  write(writer: Writer, value: unknown): void {
    (this.#write ??= writerOf(this.fields, this.version, this.path))(writer, value);
  }
}
