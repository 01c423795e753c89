/**
 * Certificate subjects in mapping rules and principal lists must match Java's format exactly, because users migrate
 * them from Kafka.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { nameText } from "../../../src/platform/host/tls/certificate-subject-names.js";

/**
 * The output of Java 17's `X500Principal.getName()` for DER-encoded names. Covers string encodings, attribute types and
 * special characters, individually and in random combinations.
 */
const LINES = gunzipSync(readFileSync(join(__dirname, "../../fixtures/java-names.ndjson.gz")))
  .toString()
  .trim()
  .split("\n")
  .map((line) => JSON.parse(line) as { readonly der: string; readonly name: string });

test("a name is written as Java writes it", () => {
  expect(LINES.length).toBeGreaterThan(700);
  expect(LINES.map(({ der }) => nameText(Buffer.from(der, "hex")))).toEqual(LINES.map(({ name }) => name));
});

test("no attribute value can forge another name: RFC 2253 parsing recovers the original", () => {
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
