/** `kontiki consume --where`. */
import { UserError } from "../../../client/cluster/errors.js";
import type { Clock } from "../../../platform/world/clock.js";
import { filterNotes } from "../../../protocol/reports/filter-report.js";
import type { MapEntries } from "../../../protocol/schemas/schema-format-interface.js";
import type { RecordPart } from "../../../protocol/schemas/schema-id-framing.js";
import type { Decoded, RecordDecoder } from "../../schemas/record-decoder.js";
import { hasIntegerSize } from "../binary-integers.js";
import type { Select } from "../fetch-records.js";
import { Undecided } from "./expression.js";
import { RecordFilter } from "./record-filter.js";

const LIMITS = { steps: 10_000_000, partBytes: 32 << 20 };
/** A command that follows a topic never ends, so it prints each new finding this long after the record. */
const HINT_MS = 2_000;

export class ConsumeFilter {
  readonly #filter: RecordFilter;
  readonly #noted = new Set<string>();

  /** @throws UsageError */
  constructor(
    text: string,
    private readonly note: (text: string) => void,
  ) {
    this.#filter = new RecordFilter(text, LIMITS, (wallMs) => {
      if (new Date(wallMs).getTimezoneOffset() !== 0)
        this.#noteOnce(
          "--where reads a time without a zone as UTC, not as local time: append an offset such as +02:00",
        );
      return 0;
    });
  }

  select(clock: Clock, decoder: RecordDecoder | null, mapEntries?: MapEntries): Select {
    let hintTimer: unknown = null;
    return async (records) => {
      const decoded = await decoder?.decodeAll(
        records.map((record) => ({ ...record, mapEntries, withDefaults: true })),
      );
      const nowMs = clock.wallMs();
      for (const [i, record] of records.entries())
        for (const name of ["key", "value"] as const)
          this.#filter.observe(record.topic, name, record[name], decoded?.[i]?.[name].kind === "decoded");
      const selected = records.filter((record, i) => {
        const { topic, partition, offset, timestamp, headers } = record;
        return this.#filter.matches({
          topic,
          partition,
          offset,
          timestamp,
          nowMs,
          headers: () => headers,
          bytes: (name) => record[name],
          decoded: (name) => this.#jsonOf(name, record[name], decoded?.[i]?.[name]),
        });
      });
      this.#noteOnce(this.#filter.skipped);
      hintTimer ??= clock.after(HINT_MS, () => {
        hintTimer = null;
        for (const [id, text] of filterNotes(this.#filter.report))
          if (!this.#noted.has(id)) {
            this.#noteOnce(text, "so far, ");
            this.#noted.add(id);
          }
      });
      return selected;
    };
  }

  /** Prints what could not be evaluated, with the final counts. */
  report(): void {
    for (const text of filterNotes(this.#filter.report).values()) this.#noteOnce(text);
  }

  /** @throws UserError if matching records may be missing from the output */
  finish(): void {
    this.report();
    if (this.#filter.isIncomplete) throw new UserError("--where has skipped records: the output may be incomplete");
  }

  /** @throws Undecided */
  #jsonOf(name: RecordPart, bytes: Uint8Array | null, read: Decoded | undefined): string | Undecided | null {
    if (read?.kind !== "unread") return read?.kind === "decoded" ? read.json : null;
    if (read.cause === "invalid-record") return new Undecided(read.reason);
    if (read.cause !== "unknown") throw new Undecided(read.reason);
    // Binary data often looks like an unknown schema id.
    if (bytes !== null && !hasIntegerSize(bytes))
      this.#noteOnce(`--where reads ${name}s with an unknown schema id as bytes`);
    return null;
  }

  #noteOnce(text: string | null, prefix = ""): void {
    if (text === null || this.#noted.has(text)) return;
    this.#noted.add(text);
    this.note(prefix + text);
  }
}
