/** Warns, once for each kind, where the output of `kontiki consume` hides a difference between records. */
import { partitionKey } from "../../client/cluster/topic-partition.js";
import type { RecordPart } from "../../protocol/schemas/schema-id-framing.js";
import type { Printed } from "./consume-format-string.js";

const LF = 0x0a;

export interface OutputForm {
  /** Whether the user has chosen the isolation level, and so expects uncommitted records. */
  readonly isLevelNamed: boolean;
  /** The parts that are printed after schema decoding. */
  readonly decoded: readonly RecordPart[];
  /** Set if plain lines go to a file or a pipe, from where they may be loaded again. */
  readonly lines: { readonly keySeparator?: string; readonly nullMarker?: string } | null;
}

const recordLocation = (record: Printed) => `${partitionKey(record)} at offset ${record.offset}`;

export class OutputWarnings {
  readonly #noted = new Set<string>();
  /** For each topic, the positions of the first key and value with a schema, and of the first without one. */
  readonly #firstRecords = new Map<string, Record<RecordPart, { plain?: string; decoded?: string }>>();

  constructor(
    private readonly form: OutputForm,
    private readonly note: (text: string) => void,
  ) {}

  add(record: Printed): void {
    const { transaction } = record;
    if (transaction !== undefined && !this.form.isLevelNamed && this.#isFirst(transaction)) {
      const which = transaction === "aborted" ? "aborted transactions" : "pending transactions, which may be aborted";
      this.note(
        `the output includes records of ${which}, the first in ${recordLocation(record)}: use --isolation-level read_committed to exclude them`,
      );
    }
    for (const part of this.form.decoded) this.#checkSchemas(part, record);
    const loss = this.#lossInLine(record);
    if (loss !== null && this.#isFirst(loss))
      this.note(`the record of ${recordLocation(record)} ${loss}: to load records again, save them with --json`);
  }

  #checkSchemas(part: RecordPart, record: Printed): void {
    const kind = record.decoded?.[part].kind;
    if (record[part] === null || (kind !== "plain" && kind !== "decoded")) return;
    const firstRecords = this.#firstRecords.get(record.topic) ?? { key: {}, value: {} };
    if (firstRecords[part][kind] !== undefined) return;
    firstRecords[part][kind] = recordLocation(record);
    this.#firstRecords.set(record.topic, firstRecords);
    const { plain, decoded } = firstRecords[part];
    if (plain !== undefined && decoded !== undefined)
      this.note(
        `the ${part} of ${plain} has no schema, unlike that of ${decoded}, so consumers that expect a schema will fail: with --json, such ${part}s are missing from "decoded"`,
      );
  }

  #lossInLine({ key, value, decoded }: Printed): string | null {
    const { lines } = this.form;
    if (lines === null) return null;
    if (decoded?.value.kind !== "decoded" && value?.includes(LF) === true) return "is printed as several lines";
    if (lines.keySeparator === undefined || key === null) return null;
    if (value === null && lines.nullMarker === undefined) return "is a tombstone, but is printed as an empty value";
    const isAmbiguous = key.includes(LF) || Buffer.from(key).includes(lines.keySeparator);
    return isAmbiguous && decoded?.key.kind !== "decoded" ? "has the separator or a line break in its key" : null;
  }

  #isFirst(kind: string): boolean {
    return !this.#noted.has(kind) && Boolean(this.#noted.add(kind));
  }
}
