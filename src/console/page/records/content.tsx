/** A key or a value. Text stays text, and characters that would act or hide are shown by their number. */
import { useMemo, useState } from "preact/hooks";
import type { ShownBytes } from "../../../protocol/reports/records.js";
import { bytes as sizeText } from "../kit/format.js";
import { bytesOf, hex, hexDump, schemaOf, textOf } from "./bytes.js";
import { layOutJson } from "./json-layout.js";

const BRIEF = { letters: 240, bytes: 24 };
/** More makes a browser slow; the download has all. */
export const DRAWN = { letters: 256 << 10, bytes: 4 << 10 };

/** Controls, and formatting such as bidi overrides. The two joiners belong to emoji and scripts. */
const UNSEEN = /((?:(?![\u200c\u200d])[\p{C}\p{Zl}\p{Zp}](?<!\p{Cn}))+)/u;
const UNSEEN_IN_LINES = /((?:(?![\u200c\u200d\t\n])[\p{C}\p{Zl}\p{Zp}](?<!\p{Cn}))+)/u;
const ESCAPES: { readonly [letter: string]: string } = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

const markOf = (letter: string) =>
  ESCAPES[letter] ?? `U+${(letter.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, "0")}`;

export function Text({ text, hasLines = false }: { text: string; hasLines?: boolean }) {
  const parts = text.split(hasLines ? UNSEEN_IN_LINES : UNSEEN);
  return (
    <bdi dir="ltr">
      {parts.map((part, i) => (i % 2 === 0 ? part : <span class="mark">{Array.from(part, markOf).join(" ")}</span>))}
    </bdi>
  );
}

const Word = ({ text }: { text: string }) => <i class="muted">{text}</i>;

/** No half of a letter is left at the end. */
const first = (text: string, most: number) => text.slice(0, most).replace(/[\ud800-\udbff]$/, "");

/** On one line. @param absent the word for null */
export function Brief(props: { part: ShownBytes | null; absent?: string; hasLines?: boolean; most?: number }) {
  const { part, absent = "null", hasLines = false, most = BRIEF.letters } = props;
  if (part === null || part.bytes === 0) return <Word text={part === null ? absent : "empty"} />;
  const text = textOf(part);
  if (text !== null)
    return <Text text={first(text, most) + (part.isCut || text.length > most ? "…" : "")} hasLines={hasLines} />;
  const bytes = bytesOf(part);
  const schema = schemaOf(bytes);
  if (schema === null && part.bytes <= BRIEF.bytes)
    return (
      <>
        0x{hex(bytes, "")} <Word text={`binary, ${sizeText(part.bytes)}`} />
      </>
    );
  const shown = bytes.subarray(0, Math.max(BRIEF.bytes, most / 10));
  return (
    <>
      <Word text={`${schema === null ? "binary" : `schema ${schema.id}`}, ${sizeText(part.bytes)} `} />
      {schema?.text ? <Text text={first(schema.text, most)} /> : hex(shown) + (shown.length < part.bytes ? "…" : "")}
    </>
  );
}

export function Content(props: { title: string; part: ShownBytes | null; absent: string; onSave: () => void }) {
  const { title, part, absent, onSave } = props;
  const [chosen, choose] = useState<string | null>(null);
  const forms = useMemo(() => (part === null || part.bytes === 0 ? null : formsOf(part)), [part]);
  const form = forms?.all.find(({ name }) => name === chosen) ?? forms?.all[0];
  return (
    <div class="record-part" role="group" aria-label={title}>
      <div class="row">
        <strong>{title}</strong>
        <span class="muted">
          {part === null ? absent : forms === null ? "empty" : `${sizeText(part.bytes)}${forms.what}`}
          {form?.isPart === true && ", only its beginning is shown"}
        </span>
        {forms !== null && (
          <span class="row record-forms">
            {forms.all.length > 1 &&
              forms.all.map(({ name }) => (
                <button type="button" class="quiet" aria-pressed={name === form?.name} onClick={() => choose(name)}>
                  {name}
                </button>
              ))}
            <button type="button" class="quiet" onClick={onSave}>
              Save<span class="unseen"> the {title.toLowerCase()}</span>
            </button>
          </span>
        )}
      </div>
      {form !== undefined && (
        <pre class={form.name === "Hex" ? "hex" : ""} tabIndex={0}>
          {form.draw()}
        </pre>
      )}
    </div>
  );
}

/** The ways to show it, the best one first. */
function formsOf(part: ShownBytes) {
  const [bytes, own] = [bytesOf(part), textOf(part)];
  const schema = own === null ? schemaOf(bytes) : null;
  const text = own ?? schema?.text ?? null;
  const isLong = part.isCut || (text?.length ?? 0) > DRAWN.letters;
  const tokens = text === null || isLong ? null : layOutJson(text);
  const json = () =>
    tokens?.map(({ kind, text: one }) =>
      kind === "layout" ? (
        one
      ) : (
        <span class={`json-${kind}`}>
          <Text text={one} />
        </span>
      ),
    );
  const all = [
    tokens !== null && { name: "JSON", isPart: false, draw: json },
    text !== null && { name: "Text", isPart: isLong, draw: () => <Text text={first(text, DRAWN.letters)} hasLines /> },
    {
      name: "Hex",
      isPart: part.isCut || part.bytes > DRAWN.bytes,
      draw: () => hexDump(bytes.subarray(0, DRAWN.bytes)),
    },
  ];
  const what =
    schema !== null ? `, begins like schema ${schema.id} of a schema registry` : own === null ? ", no text" : "";
  return { what, all: all.filter((one) => one !== false) };
}
