/**
 * Decodes keys and values with their schemas for one search or list, within time and memory limits. If the registry is
 * unavailable or a limit is reached, the raw bytes are still searched and shown.
 */
import { isPromise } from "../../../platform/base/cross-realm-type-checks.js";
import { sizeText } from "../../../platform/format/sizes.js";
import type { Clock } from "../../../platform/world/clock.js";
import { within } from "../../../platform/world/promise-timeout.js";
import type { RecordCursor } from "../../../protocol/records/record-reader.js";
import type { ShownSchema } from "../../../protocol/reports/record-view-types.js";
import { SchemaError } from "../../../protocol/schemas/schema-format-interface.js";
import { readFramed, type RecordPart } from "../../../protocol/schemas/schema-id-framing.js";
import { Retriable } from "../../../client/cluster/errors.js";
import { RegistryClient } from "../../../client/schemas/registry-client.js";
import type { RegistryTransport } from "../../../client/schemas/transport.js";
import type { CodecCache } from "../../schemas/codec-cache.js";
import { type Decoded, RecordDecoder } from "../../schemas/record-decoder.js";
import { HEADERS_MAX } from "./search-filter.js";

/** Time limits, each measured from the first record that references a schema. */
export const SCHEMA_TIMES = { pauseMs: 400, registryMs: 3_000, allMs: 4_000 } as const;
const SCHEMAS_MAX_BYTES = 32 << 20;
const LOOKUPS_AT_ONCE = 16;
const NOTES_MAX = 3;
const REASON_MAX_LENGTH = 500;
const TOO_SLOW = "decoding with schemas takes too long";

export class BoundedSchemaDecoder {
  readonly #decoder: RecordDecoder;
  readonly #lookups: Promise<unknown>[] = [];
  readonly #reasons = new Set<string>();
  #beginMs: number | null = null;
  #schemaBytes = 0;

  /** @param cache the per-user codec cache */
  constructor(
    transport: RegistryTransport,
    private readonly clock: Clock,
    cache: CodecCache,
    private readonly topic?: string,
  ) {
    this.#decoder = new RecordDecoder(new RegistryClient(this.#bounded(transport)), clock, cache);
  }

  /** Whether schema lookups are pending. If so, the search awaits `arrived` and rescans the batch. */
  get isWaiting(): boolean {
    return this.#lookups.length > 0;
  }

  /** Whether the time budget is used up, so that the search should end its step after this batch. */
  get isSpent(): boolean {
    return this.#beginMs !== null && this.#elapsedMs() >= SCHEMA_TIMES.pauseMs;
  }

  /** Notes about records that were searched without being decoded. */
  get notes(): readonly string[] {
    return [...this.#reasons].map((reason) => `Some records were searched only as bytes: ${reason}.`);
  }

  async arrived(): Promise<void> {
    await Promise.all(this.#lookups.splice(0));
  }

  /** Decodes a key or value for a search. Returns null if it has no schema or the schema is not loaded yet. */
  jsonOf(part: RecordPart, record: RecordCursor, withDefaults = false): string | null {
    if (this.#lookups.length >= LOOKUPS_AT_ONCE) return null;
    const decoded = this.#decode(part, record, withDefaults);
    if (isPromise(decoded)) this.#lookups.push(decoded);
    else if (decoded?.kind === "decoded") return decoded.json;
    else {
      const reason = problemOf(decoded)?.problem;
      if (reason !== undefined && this.#reasons.size < NOTES_MAX) this.#reasons.add(reason);
    }
    return null;
  }

  /** Decodes a key or value for display. Returns null if it does not reference an existing schema. */
  async shown(
    part: RecordPart,
    record: RecordCursor,
    maxLength: number,
    withDefaults = false,
  ): Promise<ShownSchema | null> {
    const decoded = await this.#decode(part, record, withDefaults);
    if (decoded?.kind !== "decoded") return problemOf(decoded);
    const { id, type, json, message, incomplete } = decoded;
    const warnings = [...new Set([incomplete ?? [], decoded.warnings ?? []].flat())].map((text) =>
      text.slice(0, REASON_MAX_LENGTH),
    );
    const findings = { ...(message !== undefined && { message }), ...(warnings.length > 0 && { warnings }) };
    const isCut = json.length > maxLength;
    // Copy the truncated text, because a slice would keep the whole string in memory.
    return { id, type, isCut, ...findings, json: isCut ? Buffer.from(json.slice(0, maxLength)).toString() : json };
  }

  #decode(part: RecordPart, record: RecordCursor, withDefaults: boolean): Decoded | Promise<Decoded> | null {
    const [data, headers] = [record[part](), record.headers(HEADERS_MAX)];
    const id = data === null ? undefined : readFramed(part, data, headers)?.id;
    if (id === undefined) return null;
    if (this.#elapsedMs() >= SCHEMA_TIMES.allMs) return { kind: "unread", id, cause: "unavailable", reason: TOO_SLOW };
    return this.#decoder.decode(part, data, headers, { topic: this.topic, withDefaults });
  }

  #elapsedMs(): number {
    const nowMs = this.clock.nowMs();
    return nowMs - (this.#beginMs ??= nowMs);
  }

  #bounded(transport: RegistryTransport): RegistryTransport {
    const late = () => new Retriable(`${transport.name} did not respond in time`);
    return {
      name: transport.name,
      call: async (call) => {
        const leftMs = SCHEMA_TIMES.registryMs - this.#elapsedMs();
        if (this.#schemaBytes > SCHEMAS_MAX_BYTES)
          throw new SchemaError(`the schemas of these records have more than ${sizeText(SCHEMAS_MAX_BYTES)}`);
        if (leftMs <= 0) throw late();
        const response = await within(this.clock, leftMs, transport.call(call), "late" as const);
        if (response === "late") throw late();
        this.#schemaBytes += response?.body.length ?? 0;
        return response;
      },
    };
  }
}

/** An unknown schema id is not reported, because it usually means that the data is not schema-encoded. */
function problemOf(decoded: Decoded | null): Extract<ShownSchema, { problem: string }> | null {
  if (decoded?.kind !== "unread" || decoded.cause === "unknown") return null;
  return { id: decoded.id, problem: decoded.reason.slice(0, REASON_MAX_LENGTH) };
}
