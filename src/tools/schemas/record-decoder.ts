/**
 * Decodes keys and values with the schemas that their ids refer to.
 *
 *   bytes, headers ─▶ id ─▶ CodecCache, or the registry ─▶ JSON text
 *
 * The decoder never throws for a bad record, and queries the registry only for records that have a schema id.
 */
import { NoRegistry, RegistryResponseError, unlessMissing } from "../../client/schemas/errors.js";
import type { RegistryClient } from "../../client/schemas/registry-client.js";
import type { Schema } from "../../client/schemas/responses.js";
import { errorMessage, isPromise } from "../../platform/base/cross-realm-type-checks.js";
import type { Clock } from "../../platform/world/clock.js";
import type { RecordHeader } from "../../protocol/records/record-reader.js";
import { type MapEntries, SchemaError, type SchemaType } from "../../protocol/schemas/schema-format-interface.js";
import { type Framed, readFramed, type RecordPart, type SchemaId } from "../../protocol/schemas/schema-id-framing.js";
import { SCHEMA_CONTEXT } from "../../platform/base/stable-error-message-phrases.js";
import { CodecCache, type Failure, type KnownSchema } from "./codec-cache.js";

/** How long a failure is remembered. */
export const FAILURE_MS = 10_000;
/**
 * Numbers and other binary data often look like many different schema ids. After this many unknown ids, new ids are not
 * looked up for `FAILURE_MS`. Keys and values are counted separately.
 */
export const UNKNOWN_IDS_MAX = 100;

const WARNINGS_MAX = 3;

interface Findings {
  /** The full name of the Protobuf message, if the schema has several. */
  message?: string;
  /** Why the JSON lacks data of the record. */
  incomplete?: string;
  warnings?: readonly string[];
}

export interface RecordOrigin {
  /** The topic tells a registry with contexts which of them an id belongs to. */
  readonly topic?: string | undefined;
  readonly mapEntries?: MapEntries | undefined;
  readonly withDefaults?: boolean;
}

export type Decoded =
  /** The data is null or has no schema id, or there is no registry. */
  | { readonly kind: "plain" }
  /** The JSON is a single line, and longs keep their full precision. */
  | ({
      readonly kind: "decoded";
      readonly id: SchemaId;
      readonly type: SchemaType;
      readonly json: string;
    } & Readonly<Findings>)
  | { readonly kind: "unread"; readonly id: SchemaId; readonly cause: UnreadCause; readonly reason: string };

export type UnreadCause = Exclude<Failure["cause"], "no-registry"> | "invalid-record";

export interface DecodedRecord {
  readonly key: Decoded;
  readonly value: Decoded;
}

export interface RawRecord extends RecordOrigin {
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

  /** @returns a promise only if a registry request is needed */
  decode(
    part: RecordPart,
    data: Uint8Array | null,
    headers: readonly RecordHeader[],
    origin: RecordOrigin = {},
  ): Decoded | Promise<Decoded> {
    const framed = data === null ? null : readFramed(part, data, headers);
    if (framed === null) return PLAIN;
    const subject = origin.topic === undefined ? undefined : `${origin.topic}-${part}`;
    const schema =
      this.cache.get(cacheKey(framed.id, subject), this.clock.nowMs()) ?? this.#lookUp(part, framed.id, subject);
    return isPromise(schema)
      ? schema.then((loaded) => decodeBy(loaded, framed, origin))
      : decodeBy(schema, framed, origin);
  }

  /** Decodes each record's key and value, preserving the order. */
  async decodeAll(records: readonly RawRecord[]): Promise<readonly DecodedRecord[]> {
    const decoded: DecodedRecord[] = [];
    for (const record of records) {
      let key = this.decode("key", record.key, record.headers, record);
      if (isPromise(key)) key = await key;
      let value = this.decode("value", record.value, record.headers, record);
      if (isPromise(value)) value = await value;
      decoded.push({ key, value });
    }
    return decoded;
  }

  #lookUp(part: RecordPart, id: SchemaId, subject: string | undefined): Failure | Promise<KnownSchema | Failure> {
    if (typeof id === "number" && id < 0) return this.#failure("unknown", `no schema has the id ${id}`);
    const unknown = this.#unknown[part];
    if (this.clock.nowMs() >= unknown.lastMs + FAILURE_MS) unknown.count = 0;
    if (unknown.count >= UNKNOWN_IDS_MAX)
      return this.#failure(
        "unknown",
        `id ${id} was not looked up, because the previous ${UNKNOWN_IDS_MAX} schema ids were unknown`,
      );
    const key = cacheKey(id, subject);
    const loading =
      this.#loading.get(key) ??
      this.#load(id, subject).then((loaded) => {
        this.#loading.delete(key);
        this.#remember(key, loaded);
        if ("cause" in loaded && (loaded.cause === "unknown" || loaded.cause === "denied"))
          this.#unknown[part] = { count: this.#unknown[part].count + 1, lastMs: this.clock.nowMs() };
        return loaded;
      });
    this.#loading.set(key, loading);
    return loading;
  }

  async #load(id: SchemaId, subject: string | undefined): Promise<KnownSchema | Failure> {
    const { registry } = this;
    try {
      const schema = await unlessMissing(
        typeof id === "number" ? this.#schemaById(id, subject) : registry.schemaByGuid(id),
      );
      if (schema === null) return this.#failure("unknown", `${registry.transport.name} has no schema ${id}`);
      const source = await registry.sourceOf(schema);
      const format = (await import("../../protocol/schemas/schema-format-lookup.js")).formatOf(schema.type);
      const textBytes = source.imports.reduce((sum, { text }) => sum + text.length, source.text.length);
      const transforms = (schema.rules ?? []).filter(({ kind, mode }) => kind !== "CONDITION" && mode !== "WRITE");
      return { type: schema.type, transforms, codec: format.codec(format.parse(source, "lenient")), textBytes };
    } catch (error) {
      return this.#failure(causeOf(error), `schema ${id} cannot be read: ${errorMessage(error)}`);
    }
  }

  async #schemaById(id: number, subject: string | undefined): Promise<Schema> {
    try {
      return await this.registry.schemaById(id, subject);
    } catch (error) {
      if (!(error instanceof RegistryResponseError) || error.status >= 500) throw error;
      // The message may quote the subject, which may have any name.
      if (SCHEMA_CONTEXT.test(error.detail.replaceAll(subject ?? "", ""))) throw new SchemaError(error.detail);
      if (subject === undefined || (error.status !== 404 && error.status !== 403)) throw error;
      // Some registries require the id to be under that subject, which it is not for a copied topic.
      return this.registry.schemaById(id);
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

function cacheKey(id: SchemaId, subject: string | undefined): SchemaId {
  return subject === undefined || typeof id === "string" ? id : `${id} ${subject}`;
}

function causeOf(error: unknown): Failure["cause"] {
  if (error instanceof NoRegistry) return "no-registry";
  if (error instanceof SchemaError) return "invalid-schema";
  if (!(error instanceof RegistryResponseError)) return "unavailable";
  if (error.status === 403) return "denied";
  return error.code > 40400 && error.code < 40500 ? "invalid-schema" : "unavailable"; // a reference is missing
}

function decodeBy(schema: KnownSchema | Failure, { id, body }: Framed, origin: RecordOrigin): Decoded {
  if ("cause" in schema) {
    const { cause, reason } = schema;
    // Schema ids start at 1, and every small 64-bit integer looks like schema id 0.
    const isOtherData = cause === "unknown" && typeof id === "number" && id <= 0;
    return cause === "no-registry" || isOtherData ? PLAIN : { kind: "unread", id, cause, reason };
  }
  const found: Findings = {};
  const warn = (text: string) => {
    const { warnings = [] } = found;
    if (warnings.length < WARNINGS_MAX && !warnings.includes(text)) found.warnings = [...warnings, text];
  };
  for (const { name, type, isEncoding } of schema.transforms ?? []) {
    const reason = `schema ${id} has the rule ${name} (${type}), which Kontiki does not execute`;
    if (isEncoding) return { kind: "unread", id, cause: "invalid-schema", reason };
    warn(`${reason}: fields are shown as they are stored`);
  }
  try {
    const json = schema.codec.decode(body, {
      mapEntries: origin.mapEntries,
      withDefaults: origin.withDefaults,
      warn,
      onIncomplete: (reason) => (found.incomplete ??= reason),
      onMessage: (name) => (found.message = name),
    });
    return { kind: "decoded", id, type: schema.type, json, ...found };
  } catch (error) {
    const reason = `the data does not match schema ${id}: ${errorMessage(error)}`;
    return { kind: "unread", id, cause: "invalid-record", reason };
  }
}
