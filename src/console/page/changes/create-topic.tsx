import { Field } from "../kit/components.js";
import { go } from "../kit/route.js";
import { Change, Opener, useForm } from "./change-dialog.js";

export function CreateTopic() {
  return <Opener label="Create topic">{(close) => <Dialog onClose={close} />}</Opener>;
}

function Dialog({ onClose }: { onClose: () => void }) {
  const [form, control] = useForm({ name: "", partitions: "", replicas: "", settings: "" });
  const show = () => go(["topics", form.name.trim()]);
  return (
    <Change name="create-topic" form={form} title="Create a topic" action="Create" onApplied={show} onClose={onClose}>
      <Field label="Name">
        <input required {...control("name")} />
      </Field>
      <div class="change-pair">
        <Field label="Partitions">
          <input inputMode="numeric" placeholder="the cluster's default" {...control("partitions")} />
        </Field>
        <Field label="Replicas">
          <input inputMode="numeric" placeholder="the cluster's default" {...control("replicas")} />
        </Field>
      </div>
      <Field label="Settings" hint="One per line, such as cleanup.policy=compact">
        <textarea class="mono" rows={3} {...control("settings")} />
      </Field>
    </Change>
  );
}
