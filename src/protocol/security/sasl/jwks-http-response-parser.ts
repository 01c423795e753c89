/** A minimal HTTP response parser for fetching a JWKS. It returns the status and the body, which may be chunked. */

export type HttpResponse = { readonly status: number; readonly body: Uint8Array } | { readonly wrong: string };

const HEAD_MAX_BYTES = 64 * 1024;
const BLANK_LINE = "\r\n\r\n";

/** @param hasEnded whether the connection has closed @returns null if more bytes are needed */
export function readHttpResponse(bytes: Buffer, hasEnded: boolean): HttpResponse | null {
  const headEnd = bytes.subarray(0, HEAD_MAX_BYTES).indexOf(BLANK_LINE);
  if (headEnd < 0)
    return hasEnded || bytes.length >= HEAD_MAX_BYTES ? { wrong: "the response is not valid HTTP" } : null;
  const [first = "", ...lines] = bytes.subarray(0, headEnd).toString("latin1").split("\r\n");
  const status = Number(/^HTTP\/1\.[01] (\d{3})/.exec(first)?.[1] ?? "0");
  if (status === 0) return { wrong: "the response is not valid HTTP" };
  const header = (name: string) => {
    const line = lines.find((one) => one.toLowerCase().startsWith(`${name}:`));
    return line === undefined ? null : line.slice(name.length + 1).trim();
  };
  const rest = bytes.subarray(headEnd + BLANK_LINE.length);
  const ended = (body: Uint8Array | null) =>
    body !== null ? { status, body } : hasEnded ? { wrong: "the response is incomplete" } : null;

  if (/\bchunked$/i.test(header("transfer-encoding") ?? "")) return ended(joinedChunks(rest));
  const length = header("content-length");
  if (length === null) return hasEnded ? { status, body: rest } : null;
  return ended(/^\d{1,9}$/.test(length) && rest.length >= Number(length) ? rest.subarray(0, Number(length)) : null);
}

/** Null if the last chunk is missing. */
function joinedChunks(bytes: Buffer): Buffer | null {
  const chunks: Buffer[] = [];
  for (let at = 0; ;) {
    const lineEnd = bytes.indexOf("\r\n", at);
    const size = lineEnd < 0 ? null : /^[0-9a-f]{1,7}(?=$|[\s;])/i.exec(bytes.toString("latin1", at, lineEnd));
    if (size === null) return null;
    const [from, count] = [lineEnd + 2, parseInt(size[0], 16)];
    if (count === 0) return Buffer.concat(chunks);
    if (from + count + 2 > bytes.length) return null;
    chunks.push(bytes.subarray(from, from + count));
    at = from + count + 2;
  }
}
