/** Rewrites indented JSON objects, and arrays of objects, as one object per line, without buffering the document. */
import { UserError } from "../../client/cluster/errors.js";
import { asBuffer } from "../../protocol/records/batch.js";

const LF = 0x0a;
const SPACE = 0x20;
/** An array, or an object whose first line ends where JSON cannot end. */
const DOCUMENT_START = /^(\[|\{([^\n]*[{[,:])?[ \t\r]*\n)/;
/** A longer first line is not indented JSON. */
const START_MAX_BYTES = 1 << 16;

/**
 * JSON Lines pass unchanged, so their line numbers stay valid.
 *
 * @param onDocument is called before the first chunk if the input is rewritten
 * @throws UserError after the complete objects, if the document is malformed or truncated
 */
export async function* asJsonLines(
  input: AsyncIterable<Uint8Array>,
  onDocument: () => void,
): AsyncGenerator<Uint8Array, void, void> {
  let start: Uint8Array | null = new Uint8Array(0);
  let splitter: Splitter | null = null;
  for await (let chunk of input) {
    if (start !== null) {
      chunk = start = Buffer.concat([start, chunk]);
      const text = asBuffer(chunk).toString("latin1", 0, START_MAX_BYTES).trimStart();
      if (DOCUMENT_START.test(text)) {
        splitter = new Splitter();
        onDocument();
      } else if (!text.includes("\n") && chunk.length < START_MAX_BYTES) continue;
      start = null;
    }
    yield splitter?.split(chunk) ?? chunk;
    if (splitter?.error != null) throw new UserError(splitter.error);
  }
  if (start !== null) yield start;
  if (splitter?.isOpen === true) throw new UserError("the input is truncated: it ends inside a JSON object or array");
}

/** Finds the ends of objects. The JSON parser validates their contents later. */
class Splitter {
  error: string | null = null;
  #isInArray = false;
  /** Open braces of the current object. */
  #depth = 0;
  #within: "structure" | "string" | "escape" = "structure";
  #line = 1;

  get isOpen(): boolean {
    return this.#isInArray || this.#depth > 0;
  }

  split(chunk: Uint8Array): Uint8Array {
    const lines = new Uint8Array(2 * chunk.length);
    let length = 0;
    for (const byte of chunk) {
      const character = String.fromCharCode(byte);
      const isInObject = this.#depth > 0 || character === "{";
      if (!(isInObject ? this.#inObject(character) : this.#betweenObjects(character))) {
        this.error = `line ${this.#line} has an unexpected ${JSON.stringify(character)}: the input must be JSON objects, or an array of them`;
        break;
      }
      if (byte === LF) this.#line++;
      if (isInObject) lines[length++] = byte === LF ? SPACE : byte;
      if (isInObject && this.#depth === 0) lines[length++] = LF;
    }
    return lines.subarray(0, length);
  }

  /** @returns whether the character is allowed */
  #inObject(character: string): boolean {
    if (this.#within === "escape") this.#within = "string";
    else if (character === '"') this.#within = this.#within === "string" ? "structure" : "string";
    else if (this.#within === "string") this.#within = character === "\\" ? "escape" : "string";
    else if (character === "{") this.#depth++;
    else if (character === "}") this.#depth--;
    return character !== "\n" || this.#within === "structure";
  }

  /** @returns whether the character is allowed */
  #betweenObjects(character: string): boolean {
    if (character !== (this.#isInArray ? "]" : "[")) return " \t\r\n,".includes(character);
    this.#isInArray = !this.#isInArray;
    return true;
  }
}
