/** `kontiki consume --where`. */
import { UserError } from "../../../client/cluster/errors.js";
import type { Clock } from "../../../platform/world/clock.js";
import type { MapEntries } from "../../../protocol/schemas/schema-format-interface.js";
import type { RecordPart } from "../../../protocol/schemas/schema-id-framing.js";
import type { RecordDecoder } from "../../schemas/record-decoder.js";
import type { Select } from "../fetch-records.js";
import { Undecided } from "./expression.js";
import { RecordFilter } from "./record-filter.js";

const LIMITS = { steps: 10_000_000, partBytes: 32 << 20 };
/** A command that follows a topic never ends, so it prints its hint this long after the first record. */
const HINT_MS = 2_000;

export class ConsumeFilter {
  readonly #filter: RecordFilter;
  readonly #noted = new Set<string>();

  /** @throws UsageError */
  constructor(
    text: string,
    private readonly note: (text: string) => void,
  ) {
    this.#filter = new RecordFilter(text, LIMITS);
  }

  select(clock: Clock, decoder: RecordDecoder | null, mapEntries?: MapEntries): Select {
    let hintTimer: unknown;
    return async (records) => {
      const decoded = await decoder?.decodeAll(
        records.map((record) => ({ ...record, mapEntries, withDefaults: true })),
      );
      const nowMs = clock.wallMs();
      const selected = records.filter((record, i) => {
        const part = (name: RecordPart) => {
          const read = decoded?.[i]?.[name];
          // Binary data often looks like an unknown schema id.
          if (read?.kind === "unread" && read.cause !== "unknown") throw new Undecided(read.reason);
          if (read?.kind === "unread") this.#noteOnce(`--where reads ${name}s with an unknown schema id as bytes`);
          return read?.kind === "decoded" ? read.json : record[name];
        };
        const { topic, partition, offset, timestamp, headers } = record;
        return this.#filter.matches({ topic, partition, offset, timestamp, nowMs, part, headers: () => headers });
      });
      this.#noteOnce(this.#filter.skipped);
      if (records.length > 0) hintTimer ??= clock.after(HINT_MS, () => this.#noteOnce(this.#filter.hint, "so far, "));
      return selected;
    };
  }

  /** @throws UserError if matching records may be missing from the output */
  finish(): void {
    this.#noteOnce(this.#filter.hint);
    if (this.#filter.skipped !== null) throw new UserError("--where has skipped records: the output may be incomplete");
  }

  #noteOnce(text: string | null, prefix = ""): void {
    if (text === null || this.#noted.has(text)) return;
    this.#noted.add(text);
    this.note(prefix + text);
  }
}
