/**
 * Displays a record's key, value or headers. Text is shown as text by default, and the user can select another format.
 */
import { useMemo, useState } from "preact/hooks";
import type { ShownBytes, ShownRecord } from "../../../protocol/reports/record-view-types.js";
import { count, bytes as sizeText } from "../kit/format.js";
import { Notice } from "../kit/components.js";
import { Text } from "../kit/escaped-text.js";
import { anyTextOf, bytesOf, decodedOf, first, hex, schemaOf, textOf } from "./byte-format-detection.js";
import { displayFormatsOf } from "./display-formats.js";
import { likelyNumberOf, numbersOf } from "./decode-binary-numbers.js";
import { SchemaLink } from "./schema-link.js";

const BRIEF = { letters: 240, bytes: 24 };
const HEADERS_DRAWN = 500;
const HEADER_LETTERS = 4_000;
const HEADER_FORMS: readonly string[] = ["Auto", "Text", "Hex", "Number"];

const Word = ({ text }: { text: string }) => <i class="muted">{text}</i>;

/**
 * Shows a one-line preview of a key or value.
 * @param absent the label for null
 */
export function Brief(props: { part: ShownBytes | null; absent?: string; hasLines?: boolean; max?: number }) {
  const { part, absent = "null", hasLines = false, max = BRIEF.letters } = props;
  const decoded = part === null ? null : decodedOf(part);
  if (decoded !== null)
    return (
      <>
        <Word text={typeof decoded.id === "number" ? `schema ${decoded.id} ` : "schema "} />
        <Text text={first(decoded.json, max) + (decoded.isCut || decoded.json.length > max ? "…" : "")} />
      </>
    );
  if (part === null || part.bytes === 0) return <Word text={part === null ? absent : "empty"} />;
  const text = textOf(part);
  if (text !== null)
    return <Text text={first(text, max) + (part.isCut || text.length > max ? "…" : "")} hasLines={hasLines} />;
  const bytes = bytesOf(part);
  const [schema, number] = [schemaOf(bytes), likelyNumberOf(bytes)];
  if (schema === null && part.bytes <= BRIEF.bytes)
    return (
      <>
        {number?.digits ?? `0x${hex(bytes, "")}`} <Word text={number?.type ?? `binary, ${sizeText(part.bytes)}`} />
      </>
    );
  const shown = bytes.subarray(0, Math.max(BRIEF.bytes, max / 10));
  return (
    <>
      <Word text={`${schema === null ? "binary" : `schema ${schema.id}`}, ${sizeText(part.bytes)} `} />
      {schema?.text ? <Text text={first(schema.text, max)} /> : hex(shown) + (shown.length < part.bytes ? "…" : "")}
    </>
  );
}

function Choice(props: { names: readonly string[]; chosen: string | undefined; onChoose: (name: string) => void }) {
  return (
    <>
      {props.names.map((name) => (
        <button type="button" class="quiet" aria-pressed={name === props.chosen} onClick={() => props.onChoose(name)}>
          {name}
        </button>
      ))}
    </>
  );
}

interface ContentProps {
  title: string;
  part: ShownBytes | null;
  absent: string;
  /** The subject under which the schema is usually registered. */
  subject: string;
  onSave: () => void;
}

export function Content({ title, part, absent, subject, onSave }: ContentProps) {
  const schema = part?.schema;
  const [chosen, choose] = useState<string | null>(null);
  const forms = useMemo(
    () => (part === null || (part.bytes === 0 && schema === undefined) ? null : displayFormatsOf(part)),
    [part],
  );
  const form = forms?.all.find(({ name }) => name === chosen) ?? forms?.all[0];
  const drawn = useMemo(() => form?.draw(), [form]); // memoized, because every poll renders the page again
  return (
    <div class="record-part" role="group" aria-label={title}>
      <div class="row">
        <strong>{title}</strong>
        <span class="muted">
          {part === null ? absent : forms === null ? "empty" : `${sizeText(part.bytes)}${forms.what}`}
          {form?.isPart === true && ", only its beginning is shown"}
        </span>
        {typeof schema?.id === "number" && "json" in schema && <SchemaLink id={schema.id} subject={subject} />}
        {forms !== null && (
          <span class="row record-forms">
            <Choice names={forms.all.map(({ name }) => name)} chosen={form?.name} onChoose={choose} />
            <button type="button" class="quiet" onClick={onSave}>
              Save<span class="unseen"> the {title.toLowerCase()}</span>
            </button>
          </span>
        )}
      </div>
      {schema !== undefined && "problem" in schema && <Notice tone="warn">Shown as bytes: {schema.problem}.</Notice>}
      {schema !== undefined && "json" in schema && schema.warnings && (
        <Notice tone="warn">{schema.warnings.join("\n")}</Notice>
      )}
      {form !== undefined && (
        <pre class={form.name === "Hex" ? "hex" : ""} tabIndex={0}>
          {drawn}
        </pre>
      )}
    </div>
  );
}

export function Headers({ headers, headerCount }: Pick<ShownRecord, "headers" | "headerCount">) {
  const [form, choose] = useState("Auto");
  const drawn = headers.slice(0, HEADERS_DRAWN);
  return (
    <div class="record-part" role="group" aria-label="Headers">
      <div class="row">
        <strong>Headers</strong>
        {headerCount > drawn.length && (
          <span class="muted">
            {count(drawn.length)} of {count(headerCount)}
          </span>
        )}
        <span class="row record-forms">
          <Choice names={HEADER_FORMS} chosen={form} onChoose={choose} />
        </span>
      </div>
      <dl class="record-headers mono">
        {drawn.map(({ key, value }) => (
          <div>
            <dt>
              <Text text={key.slice(0, HEADER_LETTERS)} />
            </dt>
            <dd>{headerAs(form, value) ?? <Brief part={value} max={HEADER_LETTERS} />}</dd>
          </div>
        ))}
      </dl>
    </div>
  );
}

/** Renders a header value in the selected format. Returns null if the format does not apply. */
function headerAs(form: string, part: ShownBytes | null) {
  if (form === "Auto" || part === null || part.bytes === 0) return null;
  const bytes = bytesOf(part).subarray(0, HEADER_LETTERS);
  const rest = bytes.length < part.bytes ? "…" : "";
  if (form === "Hex") return hex(bytes) + rest;
  if (form === "Text") return textOf(part) === null ? <Text text={anyTextOf(bytes) + rest} /> : null;
  const numbers = numbersOf(bytes).map(({ type, digits }) => `${type} ${digits}`);
  return numbers.join(", ") || null;
}
