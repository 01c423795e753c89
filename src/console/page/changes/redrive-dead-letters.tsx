import { Field } from "../kit/components.js";
import { Change, Opener, useForm } from "./change-dialog.js";

export function RedriveLetters({ group }: { group: string }) {
  return <Opener label="Redrive">{(close) => <Dialog group={group} onClose={close} />}</Opener>;
}

function Dialog({ group, onClose }: { group: string; onClose: () => void }) {
  const [form, control] = useForm({ group, to: "", max: "" });
  const title = `Redrive the dead letters of ${group}`;
  return (
    <Change name="redrive-letters" form={form} title={title} action="Redrive" onClose={onClose}>
      <div class="change-pair">
        <Field label="Topic" hint="Every group that reads this topic receives the records">
          <input placeholder="each record's original topic" {...control("to")} />
        </Field>
        <Field label="At most" hint="Up to 10,000 at a time">
          <input inputMode="numeric" placeholder="all" {...control("max")} />
        </Field>
      </div>
    </Change>
  );
}
