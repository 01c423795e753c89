/** The dialog that produces a new record, or an edited copy of an existing record. */
import { useRef, useState } from "preact/hooks";
import type { ProduceRecord, TypedBytes } from "../../../protocol/reports/console-change-forms.js";
import type { ShownRecord } from "../../../protocol/reports/record-view-types.js";
import { Field } from "../kit/components.js";
import { AS_TYPED, Change, Opener, useForm } from "./change-dialog.js";
import { inForm, NEW_RECORD, jsonField, recordFields } from "./record-form-fields.js";

const FORMS = { text: "Text", schema: "Schema", hex: "Hex", null: "Null", same: "Unchanged" } as const;

export function Produce({ topic, onProduced }: { topic: string; onProduced: () => void }) {
  return <Opener label="Produce">{(close) => <Dialog topic={topic} onDone={onProduced} onClose={close} />}</Opener>;
}

export function ProduceAgain({ topic, record }: { topic: string; record: ShownRecord }) {
  return <Opener label="Produce again">{(close) => <Dialog topic={topic} like={record} onClose={close} />}</Opener>;
}

function Dialog(props: { topic: string; like?: ShownRecord; onDone?: () => void; onClose: () => void }) {
  const { topic, like, onDone, onClose } = props;
  const [first] = useState(() => (like === undefined ? NEW_RECORD : recordFields(like)));
  const [json] = useState(() => ({ key: like && jsonField(like, "key"), value: like && jsonField(like, "value") }));
  const [parts, setParts] = useState({ ...first, key: json.key ?? first.key, value: json.value ?? first.value });
  const [location, control] = useForm({ topic, partition: `${like?.partition ?? ""}` });
  const source = like === undefined ? null : { topic, partition: like.partition, offset: like.offset };
  const part = (name: "key" | "value") => ({
    bytes: parts[name],
    originals: [first[name], json[name] ?? []].flat(),
    defaultSchema: json[name] ? "as in the record" : `${location.topic}-${name}`,
    onChange: (bytes: TypedBytes) => setParts((before) => ({ ...before, [name]: bytes })),
  });
  return (
    <Change
      name="produce-record"
      form={{ ...location, ...parts, source }}
      title={like === undefined ? `Produce a record to ${topic}` : `Produce the record at offset ${like.offset} again`}
      action="Produce"
      onDone={onDone}
      onClose={onClose}
    >
      <Bytes label="Key" none="none" {...part("key")} />
      <Bytes label="Value" none="empty" hasLines {...part("value")} />
      {parts.headers === null ? (
        <p class="muted">Its headers cannot be edited here, and will be unchanged.</p>
      ) : (
        <Headers headers={parts.headers} onChange={(headers) => setParts((before) => ({ ...before, headers }))} />
      )}
      <div class="change-pair">
        {like !== undefined && (
          <Field label="Topic">
            <input required {...control("topic")} />
          </Field>
        )}
        <Field label="Partition">
          <input inputMode="numeric" placeholder="by its key, or any" {...control("partition")} />
        </Field>
      </div>
    </Change>
  );
}

interface BytesProps {
  label: string;
  bytes: TypedBytes;
  /** The meaning of an empty text field. */
  none: "none" | "empty";
  hasLines?: boolean;
  /** The original record's key or value, in each available format. */
  originals?: readonly TypedBytes[];
  /** The schema used if the subject is left empty. Omitted for headers, which cannot have a schema. */
  defaultSchema?: string;
  onChange: (bytes: TypedBytes) => void;
}

function Bytes({ label, bytes, none, hasLines = false, originals = [], defaultSchema, onChange }: BytesProps) {
  const { as, text } = bytes;
  const isTyped = as !== "null" && as !== "same";
  const control = {
    ...AS_TYPED,
    class: "mono",
    value: isTyped ? text : "",
    disabled: !isTyped,
    placeholder: { text: none, schema: "JSON", hex: "empty", null: "null", same: "too large to edit" }[as],
    onInput: (event: { currentTarget: { value: string } }) => onChange({ ...bytes, text: event.currentTarget.value }),
  };
  const hasSame = originals.some((original) => original.as === "same");
  const forms = Object.entries(FORMS).filter(
    ([name]) => (name !== "same" || hasSame) && (name !== "schema" || defaultSchema !== undefined),
  );
  const choice = (name: "subject" | "message") => ({
    ...AS_TYPED,
    value: bytes[name] ?? "",
    onInput: (event: { currentTarget: { value: string } }) => onChange({ ...bytes, [name]: event.currentTarget.value }),
  });
  return (
    <div class="change-bytes">
      <Field label={label}>
        {hasLines ? <textarea rows={isTyped ? 6 : 1} {...control} /> : <input {...control} />}
      </Field>
      <select
        aria-label={`${label} as`}
        value={as}
        // The cast is safe, because every option is a key of `FORMS`.
        onInput={(event) => onChange(inForm(bytes, event.currentTarget.value as TypedBytes["as"], originals))}
      >
        {forms.map(([name, title]) => (
          <option value={name}>{title}</option>
        ))}
      </select>
      {as === "schema" && (
        <div class="change-pair">
          <Field label={`${label} subject`} hint="SUBJECT or SUBJECT:VERSION">
            <input placeholder={defaultSchema} {...choice("subject")} />
          </Field>
          <Field label={`${label} message`} hint="Only for Protobuf">
            <input placeholder="the first" {...choice("message")} />
          </Field>
        </div>
      )}
    </div>
  );
}

type TypedHeaders = NonNullable<ProduceRecord["headers"]>;

function Headers({ headers, onChange }: { headers: TypedHeaders; onChange: (headers: TypedHeaders) => void }) {
  const all = useRef<HTMLDivElement>(null);
  const focusLast = (selector: string) =>
    [...(all.current?.querySelectorAll<HTMLElement>(selector) ?? [])].at(-1)?.focus();
  const add = () => {
    onChange([...headers, { name: "", value: { as: "text", text: "" } }]);
    queueMicrotask(() => focusLast(".change-header > .field input")); // runs after the new row is rendered
  };
  const remove = (i: number) => {
    focusLast("button");
    onChange(headers.toSpliced(i, 1));
  };
  return (
    <div class="stack" ref={all}>
      {headers.map(({ name, value }, i) => (
        <div class="change-header" role="group" aria-label={`Header ${i + 1}`}>
          <Field label="Header">
            <input
              {...AS_TYPED}
              class="mono"
              value={name}
              onInput={(event) => onChange(headers.with(i, { name: event.currentTarget.value, value }))}
            />
          </Field>
          <Bytes
            label="Its value"
            none="empty"
            bytes={value}
            onChange={(next) => onChange(headers.with(i, { name, value: next }))}
          />
          <button type="button" class="quiet" onClick={() => remove(i)}>
            Remove
          </button>
        </div>
      ))}
      <div>
        <button type="button" class="quiet" onClick={add}>
          Add a header
        </button>
      </div>
    </div>
  );
}
