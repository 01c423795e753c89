/** The display formats of a key, value or header: JSON, text, hex and number. */
import type { ComponentChildren } from "preact";
import type { ShownBytes } from "../../../protocol/reports/record-view-types.js";
import { Text } from "../kit/escaped-text.js";
import { TYPE_NAMES } from "../schemas/type-names.js";
import { anyTextOf, bytesOf, decodedOf, first, hexDump, schemaOf, textOf } from "./byte-format-detection.js";
import { blocksOf, layOutJson, type Token } from "./json-pretty-print.js";
import { likelyNumberOf, numbersOf } from "./decode-binary-numbers.js";

/** Rendering limits that keep the browser responsive. Downloads contain the full data. */
export const DRAWN = { json: 2 << 20, colouredTokens: 30_000, letters: 256 << 10, bytes: 4 << 10 };

interface Form {
  readonly name: "JSON" | "Text" | "Hex" | "Number";
  /** Whether the display is truncated. */
  readonly isPart: boolean;
  readonly draw: () => ComponentChildren;
}

/** @returns a description of the data, shown after its size, and the applicable formats with the best one first */
export function displayFormatsOf(part: ShownBytes): { readonly what: string; readonly all: readonly Form[] } {
  const [bytes, own] = [bytesOf(part), textOf(part)];
  const schema = own === null ? schemaOf(bytes) : null;
  const text = own ?? schema?.text ?? null;
  const tokens = text === null || part.isCut || part.bytes > DRAWN.json ? null : layOutJson(text);
  const numbers = part.isCut ? [] : numbersOf(bytes);
  const hasMoreBytes = part.isCut || part.bytes > DRAWN.bytes;

  const asJson: Form[] = tokens === null ? [] : [{ name: "JSON", isPart: false, draw: () => json(tokens) }];
  const asText: Form = {
    name: "Text",
    isPart: text === null ? hasMoreBytes : part.isCut || text.length > DRAWN.letters,
    draw: () => <Text text={first(text ?? anyTextOf(bytes.subarray(0, DRAWN.bytes)), DRAWN.letters)} hasLines />,
  };
  const asHex: Form = { name: "Hex", isPart: hasMoreBytes, draw: () => hexDump(bytes.subarray(0, DRAWN.bytes)) };
  const lines = numbers.map(({ type, digits }) => `${type.padEnd(8)} ${digits}`);
  const asNumber: Form[] = lines.length === 0 ? [] : [{ name: "Number", isPart: false, draw: () => lines.join("\n") }];

  const decoded = decodedOf(part);
  if (decoded !== null)
    return {
      what: `, ${TYPE_NAMES[decoded.type]}, schema ${decoded.id}`,
      all: [throughSchema(decoded), asHex, asText, ...asNumber],
    };
  const what = schema === null ? "" : `, begins like schema ${schema.id} of a schema registry`;
  if (text !== null)
    return {
      what: what || (typeof part.data === "string" ? "" : ", read as Latin-1"),
      all: [...asJson, asText, asHex, ...asNumber],
    };
  const all = likelyNumberOf(bytes) === null ? [asHex, asText, ...asNumber] : [...asNumber, asHex, asText];
  return { what: what || ", binary", all };
}

function throughSchema({ json: text, isCut }: { readonly json: string; readonly isCut: boolean }): Form {
  const tokens = isCut ? null : layOutJson(text);
  return {
    name: "JSON",
    isPart: tokens === null && (isCut || text.length > DRAWN.letters),
    draw: () => (tokens === null ? <Text text={first(text, DRAWN.letters)} /> : json(tokens)),
  };
}

/** Large JSON is not highlighted, and is split into blocks that the browser lays out only when they become visible. */
function json(tokens: readonly Token[]): ComponentChildren {
  if (tokens.length > DRAWN.colouredTokens)
    return blocksOf(tokens).map((block) => (
      <span class="json-block">
        <Text text={block} hasLines />
      </span>
    ));
  return tokens.map(({ kind, text }) =>
    kind === "layout" ? (
      text
    ) : (
      <span class={`json-${kind}`}>
        <Text text={text} />
      </span>
    ),
  );
}
