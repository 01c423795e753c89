/** Checks the keys and values of `kontiki produce` against the schema registry, and saved bytes against `decoded`. */
import { nullOnError } from "../../client/cluster/errors.js";
import type { RegistryClient } from "../../client/schemas/registry-client.js";
import type { Clock } from "../../platform/world/clock.js";
import { within } from "../../platform/world/promise-timeout.js";
import { asBuffer } from "../../protocol/records/batch.js";
import type { RecordHeader } from "../../protocol/records/record-reader.js";
import { readFramed, type RecordPart } from "../../protocol/schemas/schema-id-framing.js";
import { isJsonObject, type Json } from "../../protocol/schemas/parse-json.js";
import { type Decoded, PLAIN, RecordDecoder } from "../schemas/record-decoder.js";
import type { Difference } from "./detect-decoded-field-edits.js";
import { headersOf, isObject, savedBytes } from "./parse-json-record.js";
import type { SchemaCheck } from "./input-validator.js";
import type { Line, Saved } from "./chunk-sender.js";
import { jsonIn } from "./same-json.js";

/** A warning must not make writes depend on the registry's availability. */
const SUBJECT_TIMEOUT_MS = 5_000;
const OPTION = { key: "--key-schema", value: "--schema" } as const;
const PARTS = ["key", "value"] as const;
const SAME: ReadonlySet<Difference> = new Set();
const ROUNDED = '"decoded" has numbers that were rounded to doubles, as by JavaScript or jq 1.6';

export interface SchemaCheckOptions {
  readonly topic: string;
  /** The parts that are written as bytes. The others are encoded. */
  readonly parts: readonly RecordPart[];
  readonly note: (text: string) => void;
}

export function schemaCheck(registry: RegistryClient | null, clock: Clock, options: SchemaCheckOptions): SchemaCheck {
  const checks = PARTS.map((part) => new PartCheck(part, registry, clock, options));
  return async (lines, reject) => {
    for (const check of checks) {
      await check.warnOfUndecoded(lines);
      for (const line of lines.filter(({ saved }) => saved?.decodedParts.includes(check.part))) {
        const problem = await check.problemOf(line);
        if (problem !== null) reject(line.number, problem);
      }
    }
  };
}

class PartCheck {
  readonly #decoder: RecordDecoder | null;
  readonly #seen = new Set<string>();
  readonly #isEncoded: boolean;
  readonly #subject: string;
  #subjectExists: boolean | undefined;
  #edits: typeof import("./detect-decoded-field-edits.js") | undefined;

  constructor(
    readonly part: RecordPart,
    private readonly registry: RegistryClient | null,
    private readonly clock: Clock,
    private readonly options: SchemaCheckOptions,
  ) {
    this.#decoder = registry && new RecordDecoder(registry, clock);
    this.#isEncoded = !options.parts.includes(part);
    this.#subject = `${options.topic}-${part}`;
  }

  async warnOfUndecoded(lines: readonly Line[]): Promise<void> {
    if (this.#isEncoded || this.#subjectExists === false) return;
    const { part, options } = this;
    const isFramed = ({ record }: Line) =>
      record?.[part] && readFramed(part, record[part], record.headers ?? []) !== null;
    if (lines.some((line) => isFramed(line) === false) && (await this.#hasSubject()))
      this.#noteOnce(
        "plain",
        `${options.topic} has the subject ${this.#subject}, but ${part}s are written without a schema, so consumers that expect a schema will fail: use ${OPTION[part]} to encode JSON with the subject's schema; --keep-bytes turns this warning off`,
      );
    if (
      lines.some((line) => line.saved?.decodedParts.includes(part) === false && isFramed(line)) &&
      (await this.#hasSubject())
    )
      this.#noteOnce(
        "undecoded",
        `${part}s without "decoded" keep their schema ids, which may refer to different schemas if the records were saved with another registry; --keep-bytes turns this warning off`,
      );
  }

  /** @param line has this part in `decoded` */
  async problemOf({ number, record, saved }: Line): Promise<string | null> {
    const { part } = this;
    if (saved === undefined) return null;
    if (this.#isEncoded) return this.#problemOfEncoded(number, saved);
    const [bytes, headers] = [record?.[part] ?? null, record?.headers ?? []];
    if (bytes === null || readFramed(part, bytes, headers) === null) return null;
    const { read, found } = await this.#compare(bytes, headers, saved);
    const advice = `${OPTION[part]} writes "decoded" with the schema of ${this.#subject}; --keep-bytes writes the saved bytes`;
    if (found === null) {
      const obstacle = await this.#obstacleOf(read);
      if (obstacle === null)
        return `the ${part}'s schema id is unknown in this registry, or refers to a schema that cannot decode the ${part} (--registry selects another registry). ${advice}`;
      this.#noteOnce(
        "unverified",
        `edits in "decoded" are ignored, and schema ids are not verified: ${obstacle}. ${advice}`,
      );
    } else if (found.has("edited"))
      return `"decoded" differs from the ${part}'s bytes: one of them was edited, or the schema id refers to a different schema in this registry. ${advice}`;
    else if (found.has("rounded"))
      this.#noteOnce("rounded", `${ROUNDED}: writing the saved bytes, which have all digits`);
    return null;
  }

  /**
   * A line does not show which of its forms was edited. Editing `decoded` is the usual case, so a difference only
   * warns.
   */
  async #problemOfEncoded(number: number, saved: Saved): Promise<string | null> {
    const [{ part }, { fields }] = [this, saved];
    const bytes = savedBytes(fields[part]);
    if (bytes === null) return null;
    const { found } = await this.#compare(bytes, headersOf(fields["headers"] ?? []), saved);
    if (found?.has("rounded") === true)
      return `${ROUNDED}. Edit the file with a tool that keeps all digits, or remove "${part}" from those lines to write "decoded" as it is`;
    if (found?.size !== 0)
      this.#noteOnce(
        found === null ? "unverified" : "edited",
        `"decoded" ${found === null ? "cannot be compared with" : "differs from"} the ${part}'s bytes, first in record ${number}: ${OPTION[part]} writes "decoded", and any edits of the bytes are ignored; use --keep-bytes instead to write the bytes`,
      );
    return null;
  }

  /** @returns null in `found` if the bytes cannot be decoded */
  async #compare(bytes: Uint8Array, headers: readonly RecordHeader[], saved: Saved) {
    const [{ part }, { topic }] = [this, this.options];
    let best: { read: Decoded; found: ReadonlySet<Difference> | null } = { read: PLAIN, found: null };
    // The record may have been saved with --map-entries.
    for (const mapEntries of [undefined, "counted", "skipped"] as const) {
      const read = (await this.#decoder?.decode(part, bytes, headers, { topic, mapEntries })) ?? PLAIN;
      const found = read.kind === "decoded" ? await this.#differences(saved, read) : null;
      if (found?.has("edited") === false || (read.kind === "decoded" && read.type !== "PROTOBUF"))
        return { read, found };
      if (best.found === null) best = { read, found };
    }
    return best;
  }

  async #differences({ line, fields }: Saved, read: Extract<Decoded, { kind: "decoded" }>) {
    const text = asBuffer(line).toString();
    // An untouched line needs no exact parser. JSON.parse() has rounded long numbers, so the text must match too.
    if (text.includes(read.json) && JSON.stringify(memberOf(fields["decoded"], this.part)) === read.json) return SAME;
    this.#edits ??= await import("./detect-decoded-field-edits.js");
    return this.#edits.differences(fieldOf(fieldOf(jsonIn(text), "decoded"), this.part), read);
  }

  /** Returns why the registry cannot validate the undecoded bytes, or null if they are wrong for the topic. */
  async #obstacleOf(read: Decoded): Promise<string | null> {
    if (read.kind !== "unread") return "the cluster has no schema registry, and no --registry is given";
    if (read.cause === "unavailable" || read.cause === "denied") return read.reason;
    // The topic's consumers may use another registry, or the schemas may be imported after the records.
    if (read.cause !== "unknown" || (await this.#hasSubject())) return null;
    return `${read.reason} and no subject ${this.#subject}, and may later assign that id to another schema (--registry selects another registry)`;
  }

  async #hasSubject(): Promise<boolean> {
    const { registry, clock } = this;
    return (this.#subjectExists ??=
      registry !== null &&
      (await within(clock, SUBJECT_TIMEOUT_MS, nullOnError(registry.versions(this.#subject)), null)) != null);
  }

  #noteOnce(kind: "plain" | "undecoded" | "unverified" | Difference, text: string): void {
    if (!this.#seen.has(kind)) this.options.note(text);
    this.#seen.add(kind);
  }
}

const memberOf = (object: unknown, name: string) => (isObject(object) ? object[name] : undefined);
const fieldOf = (json: Json | undefined, name: string) => (isJsonObject(json) ? json.get(name) : undefined);
