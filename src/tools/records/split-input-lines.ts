/**
 * Splits input files into lines. A record is the bytes of its line, with only these editor artifacts removed:
 *
 * - A leading byte-order mark is dropped.
 * - UTF-16, which PowerShell's `>` writes, is converted to UTF-8 so that it can be split. The user is notified.
 * - CR LF is a line ending if the first line is text and ends with it.
 * - CR alone, as in old exports, is a line ending if the text contains no LF. The user is notified.
 *
 * Everything else is preserved, including Latin-1, NUL, and a CR in a file with LF line endings.
 */
import { TextDecoder } from "node:util";
import { isError } from "../../platform/base/cross-realm-type-checks.js";
import { UserError } from "../../client/cluster/errors.js";

const TAB = 9;
const LF = 10;
const CR = 13;
/** The encoding is detected from the first line, or from this many bytes of a longer line. */
const PROBE_BYTES = 1 << 20;

type Encoding = "unchanged" | "utf-16le" | "utf-16be";

interface Form {
  readonly encoding: Encoding;
  /** Length of the byte-order mark. */
  readonly skip: 0 | 2 | 3;
}

/** @param start at least the first line, including its line ending */
function formOf(start: Uint8Array): Form {
  const [a, b, c] = start;
  if (a === 0xef && b === 0xbb && c === 0xbf) return { encoding: "unchanged", skip: 3 };
  if (a === 0xff && b === 0xfe) return { encoding: "utf-16le", skip: 2 };
  if (a === 0xfe && b === 0xff) return { encoding: "utf-16be", skip: 2 };
  const end = start.indexOf(LF);
  const line = start.subarray(0, end < 0 ? start.length : end);
  if (line.length < 4) return { encoding: "unchanged", skip: 0 };
  return { encoding: hasNulsAt(line, 1) ? "utf-16le" : hasNulsAt(line, 0) ? "utf-16be" : "unchanged", skip: 0 };
}

/** Detects Western UTF-16 text without a byte-order mark: every other byte is NUL, and the rest are printable. */
function hasNulsAt(line: Uint8Array, parity: 0 | 1): boolean {
  return line.every((byte, i) => (i % 2 === parity ? byte === 0 : byte >= 0x20 || byte === CR || byte === TAB));
}

/**
 * The input without its byte-order mark, in an encoding where LF is one byte, with LF at the ends of its lines.
 *
 * @throws UserError for invalid text, or where the input cannot be read
 */
export async function* asUtf8Lines(
  input: AsyncIterable<Uint8Array>,
  note: (text: string) => void,
): AsyncGenerator<Uint8Array, void, void> {
  let held: Uint8Array[] | null = [];
  let heldBytes = 0;
  let decode: (chunk: Uint8Array | null) => Uint8Array = (chunk) => chunk ?? new Uint8Array(0);
  let endsInCr = false;
  const begin = (chunks: readonly Uint8Array[]) => {
    const start = Buffer.concat(chunks);
    const form = formOf(start);
    if (form.encoding !== "unchanged") {
      note("the input is UTF-16: its records are sent as UTF-8");
      decode = decoderOf(form.encoding);
    }
    held = null;
    const text = decode(start.subarray(form.skip));
    endsInCr = hasCrAlone(text);
    if (endsInCr) note("the input uses CR line endings: each line becomes a record");
    return text;
  };
  const lined = (text: Uint8Array) => (endsInCr ? text.map((byte) => (byte === CR ? LF : byte)) : text);
  for await (const chunk of readable(input)) {
    if (held === null) yield lined(decode(chunk));
    else {
      held.push(chunk);
      heldBytes += chunk.length;
      if (heldBytes >= PROBE_BYTES || chunk.includes(LF)) yield lined(begin(held));
    }
  }
  if (held !== null) yield lined(begin(held));
  yield lined(decode(null));
}

/**
 * True for several lines that end in CR alone. A CR at the very end belongs to the record, since there may be only one
 * line.
 */
function hasCrAlone(text: Uint8Array): boolean {
  const first = text.indexOf(CR);
  return first >= 0 && first < text.length - 1 && !text.includes(LF) && !text.includes(0);
}

function decoderOf(encoding: "utf-16le" | "utf-16be"): (chunk: Uint8Array | null) => Uint8Array {
  const decoder = new TextDecoder(encoding, { fatal: true, ignoreBOM: true });
  return (chunk) => {
    try {
      return Buffer.from(chunk === null ? decoder.decode() : decoder.decode(chunk, { stream: true }));
    } catch {
      throw new UserError("the input begins as UTF-16 but is not valid UTF-16: save it as UTF-8");
    }
  };
}

async function* readable(input: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, void> {
  try {
    yield* input;
  } catch (error) {
    if (!isError(error) || !("code" in error)) throw error;
    throw new UserError(`the input cannot be read: ${error.message}`);
  }
}

/**
 * Detects text in a legacy code page, as spreadsheets save it. The text is sent unchanged, but a consumer that expects
 * UTF-8 will misread it.
 */
export function isLegacyEncoding(line: Uint8Array): boolean {
  let isPlain = true;
  for (const byte of line) {
    // A plain loop, because every() measured slower than all other work per line.
    if (byte >= 0x80) isPlain = false;
    else if (byte < 0x20 && byte !== TAB && byte !== CR) return false;
  }
  if (isPlain) return false;
  try {
    new TextDecoder("utf-8", { fatal: true }).decode(line);
    return false;
  } catch {
    return true;
  }
}

/** A longer line is yielded immediately, so that no yield is much larger than a chunk or one line. */
const ALONE_BYTES = 64 * 1024;

/** Thrown before the whole line is in memory. */
export class LineTooLong extends UserError {}

/**
 * Yields the complete lines of each chunk, without line endings. The last line does not need a line ending.
 *
 * @throws LineTooLong after yielding the preceding lines
 */
export async function* linesOf(
  input: AsyncIterable<Uint8Array>,
  maxBytes = Infinity,
): AsyncGenerator<readonly Uint8Array[], void, void> {
  let begun: Uint8Array[] = [];
  let begunBytes = 0;
  let dropsCr: boolean | null = null;
  const whole = (rest: Uint8Array): Uint8Array => {
    const line = begun.length === 0 ? rest : Buffer.concat([...begun, rest]);
    begun = [];
    begunBytes = 0;
    const endsInCr = line.at(-1) === CR;
    dropsCr ??= endsInCr && !line.includes(0);
    return dropsCr && endsInCr ? line.subarray(0, -1) : line;
  };
  for await (const chunk of input) {
    let lines: Uint8Array[] = [];
    let at = 0;
    for (let end = chunk.indexOf(LF); end >= 0; end = chunk.indexOf(LF, at)) {
      lines.push(whole(chunk.subarray(at, end)));
      at = end + 1;
      if ((lines[0]?.length ?? 0) > ALONE_BYTES) {
        yield lines;
        lines = [];
      }
    }
    if (at < chunk.length) begun.push(chunk.subarray(at));
    begunBytes += chunk.length - at;
    if (lines.length > 0) yield lines;
    if (begunBytes > maxBytes) throw new LineTooLong(`a line has more than ${maxBytes} bytes`);
  }
  if (begun.length === 0) return;
  dropsCr ??= false; // a CR without LF is not a line ending
  yield [whole(new Uint8Array(0))];
}
