/** Which bytes the page treats as Latin-1 text. */
import { gzipSync } from "node:zlib";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { recordFields } from "../../../src/console/page/changes/record-form-fields.js";
import { anyTextOf, textOf } from "../../../src/console/page/records/byte-format-detection.js";
import type { ShownBytes } from "../../../src/protocol/reports/record-view-types.js";
import { textOrBase64 } from "../../../src/tools/records/consume.js";

const shown = (bytes: Uint8Array): ShownBytes => ({
  data: textOrBase64(bytes) ?? "",
  bytes: bytes.length,
  isCut: false,
});
const inLatin1 = (text: string) => shown(Buffer.from(text, "latin1"));
const FIX = "8=FIX.4.4|9=42|35=D|49=A|56=B|34=2|54=1|58=ok|10=092|".replaceAll("|", "\x01");

const TEXTS = [
  ...["Köln", "Öl", "Größe", "Grüße aus München", "café", "été", "São Paulo", "HAUPTSTRAßE 5", "müller@example.com"],
  ...[
    "21°C",
    "£12.50",
    "12 m²",
    "¿Qué tal?",
    "à la carte",
    "päättää",
    "informação",
    "kunde-müller-17",
    "Hallo Jürgen!\n",
  ],
  ...['{"name":"Müller"}', "17;Müller;Köln", "Müller|Köln|17", "<ort>Köln</ort>", "Müller\tKöln", "Müller (Köln)"],
  '{"straßeName":"Königsallee 12","token":"aB3xYz09Qq==","größe":"12 m²","preis":"£5"}',
  "2026-12-28 06:00:01 WARN Überweisung für Jürgen Weiß: 12,50 EUR (§ 675 BGB)\r\n",
  "Le garçon a déjà mangé à l'hôtel « Beau Séjour », où il a été créé.",
  ...[FIX, FIX.replace("ok", "Börse"), "35=D\x0154=1\x01"],
];

test.each(TEXTS)("%j is text", (text) => expect(textOf(inLatin1(text))).toBe(text));

/** Avro's zigzag varint. */
function long(n: number): number[] {
  const bytes: number[] = [];
  for (let rest = 2 * n; ; rest = Math.floor(rest / 128)) {
    if (rest < 128) return [...bytes, rest];
    bytes.push(128 + (rest % 128));
  }
}

test("Avro, gzip and random bytes are not mistaken for Latin-1", async () => {
  const words = fc.lorem({ maxCount: 8 });
  const string = words.map((text) => [...long(text.length), ...Buffer.from(text)]);
  const id = fc.noBias(fc.integer({ min: 0, max: 1e7 })).map(long);
  const timestamp = fc.noBias(fc.integer({ min: 1.5e12, max: 2e12 })).map(long);
  const avro = fc.tuple(id, string, timestamp, fc.array(fc.oneof(id, string), { maxLength: 3 }));
  const binary = fc.oneof(
    avro.map((fields) => Uint8Array.from(fields.flat(2))),
    words.map((text) => gzipSync(text)),
    fc.noBias(fc.uint8Array({ minLength: 12, maxLength: 32 })),
  );
  await fc.assert(
    fc.property(binary, (bytes) => textOf({ data: { base64: Buffer.from(bytes).toString("base64") } }) === null),
    { seed: 1, numRuns: 10_000 },
  );
});

test("a random 8-byte integer is rarely shown as text", async () => {
  const longs = await fc.sample(fc.noBias(fc.uint8Array({ minLength: 8, maxLength: 8 })), { seed: 1, numRuns: 20_000 });
  const words = longs.map(shown).filter((one) => typeof one.data !== "string" && textOf(one) !== null);
  expect(words.length).toBeLessThanOrEqual(4);
});

test("any bytes can be displayed as text", () =>
  expect(anyTextOf(Buffer.concat([Buffer.from("\0Köln 🙂"), Buffer.from(" Öl", "latin1")]))).toBe("\0Köln 🙂 Öl"));

test("Latin-1 and FIX are produced again from their bytes, not from the text that is shown", () => {
  const place = { partition: 0, offset: 0, timestamp: 0, isAppendTime: false, codec: "none", isTransactional: false };
  const parts = {
    key: inLatin1("Öl"),
    value: inLatin1("1=a\x012=b\x01"),
    headers: [{ key: "a", value: inLatin1("Öl") }],
  };
  expect(recordFields({ ...place, ...parts, headerCount: 1, isCut: false })).toEqual({
    key: { as: "hex", text: "d6 6c" },
    value: { as: "hex", text: "31 3d 61 01 32 3d 62 01" },
    headers: [{ name: "a", value: { as: "hex", text: "d6 6c" } }],
  });
});
