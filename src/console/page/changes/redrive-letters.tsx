import { Field } from "../kit/parts.js";
import { Change, Opener, useForm } from "./change.js";

export function RedriveLetters({ group }: { group: string }) {
  return <Opener label="Put back">{(close) => <Dialog group={group} onClose={close} />}</Opener>;
}

function Dialog({ group, onClose }: { group: string; onClose: () => void }) {
  const [form, control] = useForm({ group, to: "", max: "" });
  const title = `Put back the dead letters of ${group}`;
  return (
    <Change name="redrive-letters" form={form} title={title} action="Put back" onClose={onClose}>
      <div class="change-pair">
        <Field label="Topic" hint="Every group that reads it gets them">
          <input placeholder="where each came from" {...control("to")} />
        </Field>
        <Field label="At most" hint="Up to 10,000 at a time">
          <input inputMode="numeric" placeholder="all" {...control("max")} />
        </Field>
      </div>
    </Change>
  );
}
