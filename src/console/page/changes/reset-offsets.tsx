import { Field } from "../kit/components.js";
import { withZone } from "../records/append-utc-offset.js";
import { Change, Opener, useForm } from "./change-dialog.js";

interface Group {
  group: string;
  /** The topics for which the group has committed offsets. */
  topics?: readonly string[];
}

const GOALS = [
  { name: "earliest", label: "The first record" },
  { name: "latest", label: "The end" },
  { name: "time", label: "A time", field: "Time", hint: "Such as -1h, 14:05 or 2026-12-31 23:59" },
  { name: "offset", label: "An offset", field: "Offset", hint: "The same in each partition" },
  {
    name: "shift",
    label: "Back or ahead by a count",
    field: "Records",
    hint: "100 skips 100 records, -100 rewinds by 100",
  },
] as const;

export function ResetOffsets(props: Group) {
  return <Opener label="Reset offsets">{(close) => <Dialog {...props} onClose={close} />}</Opener>;
}

function Dialog({ group, topics = [], onClose }: Group & { onClose: () => void }) {
  const [typed, control] = useForm({ goal: "earliest", value: "", topic: "" });
  const goal = GOALS.find(({ name }) => name === typed.goal) ?? GOALS[0];
  const isShift = goal.name === "shift";
  const to = isShift ? "" : "field" in goal ? withZone(typed.value) : goal.name;
  const form = { group, topic: typed.topic, to, shiftBy: isShift ? typed.value : "" };
  return (
    <Change
      name="reset-offsets"
      form={form}
      title={`Reset the offsets of ${group}`}
      action="Reset"
      danger
      onClose={onClose}
    >
      <div class="change-pair">
        <Field label="Continue at">
          <select {...control("goal")}>
            {GOALS.map(({ name, label }) => (
              <option value={name}>{label}</option>
            ))}
          </select>
        </Field>
        {"field" in goal && (
          <Field label={goal.field} hint={goal.hint}>
            <input required {...control("value")} />
          </Field>
        )}
      </div>
      <Field label="Topic" hint="A topic or some of its partitions, such as orders:0,2-5">
        <input placeholder="all topics of the group" list="reset-topics" {...control("topic")} />
      </Field>
      <datalist id="reset-topics">
        {topics.map((topic) => (
          <option value={topic} />
        ))}
      </datalist>
    </Change>
  );
}
