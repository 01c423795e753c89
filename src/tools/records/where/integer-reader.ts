/**
 * Decides whether a key, value or header of 4 or 8 bytes is a binary integer when a filter compares it with a number.
 * The bytes alone do not tell: "rome" is also 1919905125, and 20000001 as a long begins like schema id 1. The other
 * records of the topic are evidence, and every guess is reported.
 */
import { JsonNumber } from "../../../protocol/schemas/parse-json.js";
import { hasIntegerSize, integerIn, isPrintable } from "../binary-integers.js";
import { Ambiguous, asNumber, isDate, isNumber, type Warn } from "./conversions.js";

const SOURCES_MAX = 1_000;
const ADVICE = "its 4 or 8 bytes are valid both ways";

/** What one topic's keys, values or headers of one name have been. A binary integer overrides other sizes. */
type Evidence = "integers" | "other-sizes";

/** Bytes that do not match their schema are an integer if compared with a number, and otherwise a corrupt record. */
export function integerOrCorrupt(bytes: Uint8Array, error: Error): Ambiguous {
  const fail = () => {
    throw error;
  };
  return new Ambiguous(fail, (other) => (isNumber(asNumber(other)) || isDate(other) ? integerIn(bytes) : fail()));
}

export class IntegerReader {
  readonly #evidence = new Map<string, Evidence>();

  /** @param isDecoded whether the bytes match the schema that they refer to */
  observe(source: string, bytes: Uint8Array | null, isDecoded: boolean): void {
    const known = this.#evidence.get(source);
    if (bytes === null || known === "integers" || (known === undefined && this.#evidence.size >= SOURCES_MAX)) return;
    if (!hasIntegerSize(bytes)) this.#evidence.set(source, "other-sizes");
    else if (!isDecoded && !isPrintable(bytes)) this.#evidence.set(source, "integers");
  }

  /** @param content what the bytes mean unless they are an integer */
  read(source: string, bytes: Uint8Array | null, isDecoded: boolean, content: unknown, warn: Warn): unknown {
    this.observe(source, bytes, isDecoded);
    if (bytes === null || !hasIntegerSize(bytes) || Buffer.isBuffer(content)) return content;
    return new Ambiguous(
      () => content,
      (other) => {
        if (!isNumber(asNumber(other)) && !isDate(other)) return content;
        if (!isDecoded && !isPrintable(bytes)) return integerIn(bytes);
        const [evidence, form] = [this.#evidence.get(source), isDecoded ? "with its schema" : "as text"];
        // Numeric text may well be compared with other text, so it takes evidence to guess otherwise.
        if (typeof other === "string" && evidence !== "integers") return content;
        if (content instanceof JsonNumber || isNumber(asNumber(content))) {
          if (evidence === "integers") warn(ADVICE, `was read ${form}, not as a binary integer,`);
          return content;
        }
        if (evidence === "other-sizes") return content;
        warn(ADVICE, `was read as a binary integer, not ${form},`);
        return integerIn(bytes);
      },
    );
  }
}
