/**
 * Reads keys and values through the schemas that they name.
 *
 *   bytes, headers ─▶ id ─▶ CodecCache, or the registry ─▶ JSON text
 *
 * It never throws for a record, and asks the registry only about a record that names a schema.
 */
import { NoRegistry, RegistryRefusal, unlessMissing } from "../../client/schemas/errors.js";
import type { RegistryClient } from "../../client/schemas/registry-client.js";
import { errorMessage, isPromise } from "../../platform/base/realm.js";
import type { Clock } from "../../platform/world/clock.js";
import type { RecordHeader } from "../../protocol/records/record.js";
import { SchemaError, type SchemaType } from "../../protocol/schemas/format.js";
import { type Framed, readFramed, type RecordPart, type SchemaId } from "../../protocol/schemas/framing.js";
import { CodecCache, type Failure, type KnownSchema } from "./codec-cache.js";

/** How long a failure is remembered. */
export const FAILURE_MS = 10_000;
/**
 * Numbers and other binary data often start like an id, each like another. After so many unknown ids in the keys of a
 * decoder's records, or in their values, new ids there are not looked up for FAILURE_MS.
 */
export const UNKNOWN_IDS_MAX = 100;

export type Decoded =
  /** It is null, or names no schema, or there is no registry. */
  | { readonly kind: "plain" }
  /** The JSON is one line, in which longs keep their digits. */
  | { readonly kind: "decoded"; readonly id: SchemaId; readonly type: SchemaType; readonly json: string }
  | { readonly kind: "unread"; readonly id: SchemaId; readonly cause: UnreadCause; readonly reason: string };

export type UnreadCause = Exclude<Failure["cause"], "no-registry"> | "invalid-record";

export interface DecodedRecord {
  readonly key: Decoded;
  readonly value: Decoded;
}

export interface RawRecord {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
}

export const PLAIN: Decoded = { kind: "plain" };

export class RecordDecoder {
  readonly #loading = new Map<SchemaId, Promise<KnownSchema | Failure>>();
  readonly #unknown = { key: { count: 0, lastMs: 0 }, value: { count: 0, lastMs: 0 } };

  /** @param cache may outlive the decoder and its connections */
  constructor(
    private readonly registry: RegistryClient,
    private readonly clock: Pick<Clock, "nowMs">,
    private readonly cache = new CodecCache(),
  ) {}

  /** @returns a promise only if the registry has to be asked */
  decode(part: RecordPart, data: Uint8Array | null, headers: readonly RecordHeader[]): Decoded | Promise<Decoded> {
    const framed = data === null ? null : readFramed(part, data, headers);
    if (framed === null) return PLAIN;
    const schema = this.cache.get(framed.id, this.clock.nowMs()) ?? this.#lookUp(part, framed.id);
    return isPromise(schema) ? schema.then((loaded) => decodeBy(loaded, framed)) : decodeBy(schema, framed);
  }

  /** Key and value of each record, in their order. */
  async decodeAll(records: readonly RawRecord[]): Promise<readonly DecodedRecord[]> {
    const decoded: DecodedRecord[] = [];
    for (const record of records) {
      let key = this.decode("key", record.key, record.headers);
      if (isPromise(key)) key = await key;
      let value = this.decode("value", record.value, record.headers);
      if (isPromise(value)) value = await value;
      decoded.push({ key, value });
    }
    return decoded;
  }

  #lookUp(part: RecordPart, id: SchemaId): Failure | Promise<KnownSchema | Failure> {
    if (typeof id === "number" && id < 0) return this.#failure("unknown", `no schema has the id ${id}`);
    const unknown = this.#unknown[part];
    if (this.clock.nowMs() >= unknown.lastMs + FAILURE_MS) unknown.count = 0;
    if (unknown.count >= UNKNOWN_IDS_MAX)
      return this.#failure("unknown", `id ${id} was not looked up, after ${UNKNOWN_IDS_MAX} ids that are unknown`);
    const loading =
      this.#loading.get(id) ??
      this.#load(id).then((loaded) => {
        this.#loading.delete(id);
        this.#remember(id, loaded);
        if ("cause" in loaded && (loaded.cause === "unknown" || loaded.cause === "denied"))
          this.#unknown[part] = { count: this.#unknown[part].count + 1, lastMs: this.clock.nowMs() };
        return loaded;
      });
    this.#loading.set(id, loading);
    return loading;
  }

  async #load(id: SchemaId): Promise<KnownSchema | Failure> {
    const { registry } = this;
    try {
      const schema = await unlessMissing(typeof id === "number" ? registry.schemaById(id) : registry.schemaByGuid(id));
      if (schema === null) return this.#failure("unknown", `${registry.transport.name} has no schema ${id}`);
      const source = await registry.sourceOf(schema);
      const format = (await import("../../protocol/schemas/formats.js")).formatOf(schema.type);
      const textBytes = source.imports.reduce((sum, { text }) => sum + text.length, source.text.length);
      return { type: schema.type, codec: format.codec(format.parse(source, "lenient")), textBytes };
    } catch (error) {
      return this.#failure(causeOf(error), `schema ${id} cannot be read: ${errorMessage(error)}`);
    }
  }

  #remember(id: SchemaId, loaded: KnownSchema | Failure): void {
    if ("codec" in loaded) this.cache.add(id, loaded);
    else if (loaded.cause === "no-registry" || loaded.cause === "unavailable") this.cache.outage = loaded;
    else this.cache.addFailure(id, loaded);
  }

  #failure(cause: Failure["cause"], reason: string): Failure {
    return { cause, reason, untilMs: this.clock.nowMs() + FAILURE_MS };
  }
}

function causeOf(error: unknown): Failure["cause"] {
  if (error instanceof NoRegistry) return "no-registry";
  if (error instanceof SchemaError) return "invalid-schema";
  if (!(error instanceof RegistryRefusal)) return "unavailable";
  if (error.status === 403) return "denied";
  return error.code > 40400 && error.code < 40500 ? "invalid-schema" : "unavailable"; // a reference is missing
}

function decodeBy(schema: KnownSchema | Failure, { id, body }: Framed): Decoded {
  if ("cause" in schema) {
    const { cause, reason } = schema;
    // Ids rise from 1, and every small number of 64 bits starts like the id 0.
    const isOtherData = cause === "unknown" && typeof id === "number" && id <= 0;
    return cause === "no-registry" || isOtherData ? PLAIN : { kind: "unread", id, cause, reason };
  }
  try {
    return { kind: "decoded", id, type: schema.type, json: schema.codec.decode(body) };
  } catch (error) {
    const reason = `it does not fit schema ${id}: ${errorMessage(error)}`;
    return { kind: "unread", id, cause: "invalid-record", reason };
  }
}
