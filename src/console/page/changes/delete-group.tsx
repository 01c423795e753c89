/** Deletes a group, or its offsets of one topic. */
import { Field } from "../kit/components.js";
import { go } from "../kit/route.js";
import { Change, Opener, useForm } from "./change-dialog.js";

export function DeleteGroup({ group }: { group: string }) {
  return (
    <Opener label="Delete group">
      {(close) => (
        <Change
          name="delete-group"
          form={{ group }}
          title={`Delete ${group}`}
          action="Delete"
          onApplied={() => go(["groups"])}
          onClose={close}
        />
      )}
    </Opener>
  );
}

interface OffsetsProps {
  group: string;
  topics: readonly string[];
}

export function DeleteOffsets(props: OffsetsProps) {
  return <Opener label="Delete offsets">{(close) => <OffsetsDialog {...props} onClose={close} />}</Opener>;
}

function OffsetsDialog({ group, topics, onClose }: OffsetsProps & { onClose: () => void }) {
  const [form, control] = useForm({ group, topic: "" });
  return (
    <Change
      name="delete-offsets"
      form={form}
      title={`Delete offsets of ${group}`}
      action="Delete"
      danger
      onClose={onClose}
    >
      <Field
        label="Topic"
        hint="A topic that no member is subscribed to, or some of its partitions, such as orders:0,2-5"
      >
        <input required list="offset-topics" {...control("topic")} />
      </Field>
      <datalist id="offset-topics">
        {topics.map((topic) => (
          <option value={topic} />
        ))}
      </datalist>
    </Change>
  );
}
