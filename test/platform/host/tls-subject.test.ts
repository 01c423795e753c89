/** Names of certificates as rules and lists of principals have them: letter by letter those of Java, whose users bring them along. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { nameText } from "../../../src/platform/host/tls/certificate-subject-names.js";

/** What `X500Principal.getName()` of Java 17 makes of a name in DER: all kinds of text, of types and of characters that mean something, alone and drawn at random. */
const LINES = gunzipSync(readFileSync(join(__dirname, "../../fixtures/java-names.ndjson.gz")))
  .toString()
  .trim()
  .split("\n")
  .map((line) => JSON.parse(line) as { readonly der: string; readonly name: string }); // laid out as above

test("a name is written as Java writes it", () => {
  expect(LINES.length).toBeGreaterThan(700);
  expect(LINES.map(({ der }) => nameText(Buffer.from(der, "hex")))).toEqual(LINES.map(({ name }) => name));
});

test("whatever a value holds, it cannot pass for another name: RFC 2253 reads it back", () => {
  const letters = [" ", "#", ",", "=", "+", "<", ">", ";", '"', "\\", "\r", "a", "é"];
  for (let i = 0; i < letters.length ** 4; i += 31) {
    const value = [0, 1, 2, 3].map((at) => letters[Math.floor(i / letters.length ** at) % letters.length]).join("");
    const written = nameText(commonName(value));
    expect(written.match(/(?<!\\)(?:\\\\)*[,+]/)).toBeNull();
    expect(written.slice("CN=".length).replaceAll(/\\(.)/gs, "$1")).toBe(value);
  }
});

function commonName(value: string): Buffer {
  const item = (tag: number, content: Buffer) => Buffer.concat([Buffer.from([tag, content.length]), content]);
  const type = item(0x06, Buffer.from([0x55, 0x04, 0x03]));
  return item(0x30, item(0x31, item(0x30, Buffer.concat([type, item(0x0c, Buffer.from(value))]))));
}
