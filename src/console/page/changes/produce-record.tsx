/** Produces a record: a new one, or one like a record that is shown. */
import { useRef, useState } from "preact/hooks";
import type { ProduceRecord, TypedBytes } from "../../../protocol/reports/changes.js";
import type { ShownRecord } from "../../../protocol/reports/records.js";
import { Field } from "../kit/parts.js";
import { AS_TYPED, Change, Opener, useForm } from "./change.js";
import { NEW_RECORD, typedRecord } from "./typed-record.js";

const FORMS = { text: "Text", hex: "Hex", null: "Null", same: "Unchanged" } as const;

export function Produce({ topic, onProduced }: { topic: string; onProduced: () => void }) {
  return <Opener label="Produce">{(close) => <Dialog topic={topic} onDone={onProduced} onClose={close} />}</Opener>;
}

export function ProduceAgain({ topic, record }: { topic: string; record: ShownRecord }) {
  return <Opener label="Produce again">{(close) => <Dialog topic={topic} like={record} onClose={close} />}</Opener>;
}

function Dialog(props: { topic: string; like?: ShownRecord; onDone?: () => void; onClose: () => void }) {
  const { topic, like, onDone, onClose } = props;
  const [first] = useState(() => (like === undefined ? NEW_RECORD : typedRecord(like)));
  const [parts, setParts] = useState(first);
  const [place, control] = useForm({ topic, partition: `${like?.partition ?? ""}` });
  const source = like === undefined ? null : { topic, partition: like.partition, offset: like.offset };
  const part = (name: "key" | "value") => ({
    bytes: parts[name],
    hasSame: first[name].as === "same",
    onChange: (bytes: TypedBytes) => setParts((before) => ({ ...before, [name]: bytes })),
  });
  return (
    <Change
      name="produce-record"
      form={{ ...place, ...parts, source }}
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
  /** What an empty field of text means. */
  none: "none" | "empty";
  hasLines?: boolean;
  /** The shown record's bytes are too many to edit, so the server can take them from there. */
  hasSame?: boolean;
  onChange: (bytes: TypedBytes) => void;
}

function Bytes({ label, bytes, none, hasLines = false, hasSame = false, onChange }: BytesProps) {
  const { as, text } = bytes;
  const isTyped = as === "text" || as === "hex";
  const control = {
    ...AS_TYPED,
    class: "mono",
    value: isTyped ? text : "",
    disabled: !isTyped,
    placeholder: { text: none, hex: "empty", null: "null", same: "too large to edit" }[as],
    onInput: (event: { currentTarget: { value: string } }) => onChange({ as, text: event.currentTarget.value }),
  };
  const forms = Object.entries(FORMS).filter(([name]) => hasSame || name !== "same");
  return (
    <div class="change-bytes">
      <Field label={label}>
        {hasLines ? <textarea rows={isTyped ? 6 : 1} {...control} /> : <input {...control} />}
      </Field>
      <select
        aria-label={`${label} as`}
        value={as}
        onInput={(event) => onChange({ text, as: event.currentTarget.value as TypedBytes["as"] })} // one of FORMS
      >
        {forms.map(([name, title]) => (
          <option value={name}>{title}</option>
        ))}
      </select>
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
    queueMicrotask(() => focusLast(".change-header > .field input")); // the row is drawn by then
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
