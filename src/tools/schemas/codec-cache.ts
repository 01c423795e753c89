/** A bounded cache of registry lookups. Users must not share a cache, because their permissions differ. */
import type { SchemaRule } from "../../client/schemas/responses.js";
import type { RecordCodec, SchemaType } from "../../protocol/schemas/schema-format-interface.js";
import type { SchemaId } from "../../protocol/schemas/schema-id-framing.js";

export const CACHE_LIMITS = { schemas: 1_000, textBytes: 16 << 20, failures: 1_000 } as const;

export interface KnownSchema {
  readonly type: SchemaType;
  readonly codec: RecordCodec;
  /** The rules by which a deserializer would transform a record. */
  readonly transforms?: readonly SchemaRule[];
  /** The size of the schema's text, including its imports. */
  readonly textBytes: number;
}

export interface Failure {
  /** "unknown" is the usual result for unrelated binary data that happens to start like a schema id. */
  readonly cause: "no-registry" | "unknown" | "unavailable" | "denied" | "invalid-schema";
  readonly reason: string;
  /** When this cached failure expires. */
  readonly untilMs: number;
}

export class CodecCache {
  /** Evicted oldest first. Entries do not expire, because an id always refers to the same schema. */
  readonly #schemas = new Map<SchemaId, KnownSchema>();
  readonly #failures = new Map<SchemaId, Failure>();
  #textBytes = 0;
  /** A failure of the whole registry, which applies to every uncached id. */
  outage: Failure | null = null;

  get(id: SchemaId, nowMs: number): KnownSchema | Failure | null {
    const known = this.#schemas.get(id);
    if (known !== undefined) return known;
    return [this.#failures.get(id), this.outage].find((failure) => failure != null && nowMs < failure.untilMs) ?? null;
  }

  add(id: SchemaId, schema: KnownSchema): void {
    if (this.#schemas.has(id)) return;
    this.#textBytes += schema.textBytes;
    for (const [oldest, { textBytes }] of this.#schemas) {
      if (this.#schemas.size < CACHE_LIMITS.schemas && this.#textBytes <= CACHE_LIMITS.textBytes) break;
      this.#schemas.delete(oldest);
      this.#textBytes -= textBytes;
    }
    this.#schemas.set(id, schema);
  }

  addFailure(id: SchemaId, failure: Failure): void {
    this.#failures.delete(id);
    const [oldest] = this.#failures.keys();
    if (oldest !== undefined && this.#failures.size >= CACHE_LIMITS.failures) this.#failures.delete(oldest);
    this.#failures.set(id, failure);
  }
}
