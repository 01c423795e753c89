/** Certificates with an encoding that no CA produces, but that OpenSSL accepts. */
import { X509Certificate } from "node:crypto";

interface Item {
  readonly tag: number;
  readonly content: Buffer;
}

const SEQUENCE = 0x30;
const VERSION = 0xa0;

/** Re-encodes the length of the certificate's subject in `lengthBytes` bytes, which invalidates its signature. */
export function withLongSubjectLength(certificate: string, lengthBytes: number): string {
  const [whole] = itemsOf(new X509Certificate(certificate).raw);
  const [body, ...signature] = itemsOf(whole?.content);
  const fields = itemsOf(body?.content);
  const subject = fields[0]?.tag === VERSION ? 5 : 4;
  const changed = fields.map((field, i) => written(field, i === subject ? lengthBytes : 2));
  const made = [written({ tag: SEQUENCE, content: Buffer.concat(changed) }), ...signature.map((one) => written(one))];
  return new X509Certificate(written({ tag: SEQUENCE, content: Buffer.concat(made) })).toString();
}

function itemsOf(bytes: Buffer = Buffer.alloc(0)): readonly Item[] {
  const found: Item[] = [];
  for (let rest = bytes; rest.length > 0;) {
    const [tag = 0, first = 0] = rest;
    const more = first < 128 ? 0 : first - 128;
    const begin = 2 + more;
    const end = begin + (more === 0 ? first : rest.readUIntBE(2, more));
    found.push({ tag, content: rest.subarray(begin, end) });
    rest = rest.subarray(end);
  }
  return found;
}

function written({ tag, content }: Item, lengthBytes = 2): Buffer {
  const length = Buffer.alloc(lengthBytes);
  length.writeUInt16BE(content.length, lengthBytes - 2);
  return Buffer.concat([Buffer.from([tag, 128 + lengthBytes]), length, content]);
}
