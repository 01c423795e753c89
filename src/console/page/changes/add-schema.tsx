/** Adds a schema to any subject, or a version to the subject that is shown. */
import type { SubjectVersion } from "../../../protocol/reports/schema-subject-view-types.js";
import { Field } from "../kit/components.js";
import { prettyLines } from "../schemas/pretty-print.js";
import { TYPE_NAMES } from "../schemas/type-names.js";
import { Change, Opener, useForm } from "./change-dialog.js";

interface AddSchemaProps {
  subject?: string;
  /** The schema version that prefills the form. */
  like?: SubjectVersion;
}

export function AddSchema(props: AddSchemaProps) {
  const label = props.like === undefined ? "Add schema" : "Add version";
  return <Opener label={label}>{(close) => <Dialog {...props} onClose={close} />}</Opener>;
}

function Dialog({ subject = "", like, onClose }: AddSchemaProps & { onClose: () => void }) {
  const [form, control] = useForm(() => ({
    subject,
    type: like?.type ?? "AVRO",
    schema: prettyLines(like?.schema ?? "").join("\n"),
    references: like?.references.map((one) => `${one.name}=${one.subject}:${one.version}`).join("\n") ?? "",
  }));
  return (
    <Change name="add-schema" form={form} title="Add a schema" action="Add" onClose={onClose}>
      <div class="change-pair">
        <Field label="Subject" hint="Usually TOPIC-value or TOPIC-key">
          <input required {...control("subject")} />
        </Field>
        <Field label="Type">
          <select {...control("type")}>
            {Object.entries(TYPE_NAMES).map(([type, title]) => (
              <option value={type}>{title}</option>
            ))}
          </select>
        </Field>
      </div>
      <Field label="Schema">
        <textarea required class="mono" rows={12} {...control("schema")} />
      </Field>
      <Field
        label="References"
        hint="One import on each line, as money.proto=money or, with a version, money.proto=money:2"
      >
        <textarea class="mono" rows={2} placeholder="none" {...control("references")} />
      </Field>
    </Change>
  );
}
