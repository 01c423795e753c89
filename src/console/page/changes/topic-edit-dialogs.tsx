/** Dialogs that change a topic's setting, add partitions, delete records, or delete the topic. */
import { useState } from "preact/hooks";
import { amountText, unitOf } from "../../../platform/format/setting-values-with-units.js";
import type { SettingRow } from "../../../protocol/reports/topic-view-types.js";
import { count } from "../kit/format.js";
import { Field } from "../kit/components.js";
import { go } from "../kit/route.js";
import { withZone } from "../records/append-utc-offset.js";
import { Change, Opener, useForm } from "./change-dialog.js";

interface DialogProps {
  topic: string;
  onClose: () => void;
}

export function SettingDialog({ topic, setting, onClose }: DialogProps & { setting: SettingRow }) {
  const { name, source } = setting;
  const [typed, control] = useForm({ value: amountText(name, setting.value ?? "") });
  const [isReset, setReset] = useState(false);
  const unit = unitOf(name);
  const example = unit === "bytes" ? "512KiB, 10MiB or 1GB" : "30s, 12h or 7d";
  const form = { topic, name, value: isReset ? null : typed.value };
  return (
    <Change name="configure-topic" form={form} title={`Change a setting of ${topic}`} action="Change" onClose={onClose}>
      <Field label={name} hint={unit !== null && `In ${unit}, or with a unit: ${example}`}>
        <input class="mono" disabled={isReset} {...control("value")} />
      </Field>
      {source === "topic" && (
        <label>
          <input type="checkbox" checked={isReset} onChange={() => setReset(!isReset)} /> Reset to the cluster's default
        </label>
      )}
    </Change>
  );
}

export function AddPartitions({ topic, partitions }: { topic: string; partitions: number }) {
  return (
    <Opener label="Add partitions">
      {(close) => <PartitionsDialog topic={topic} partitions={partitions} onClose={close} />}
    </Opener>
  );
}

function PartitionsDialog({ topic, partitions, onClose }: DialogProps & { partitions: number }) {
  const [form, control] = useForm({ topic, partitions: "" });
  return (
    <Change name="add-partitions" form={form} title={`Add partitions to ${topic}`} action="Add" onClose={onClose}>
      <Field label="Total partitions" hint={`Currently ${count(partitions)}`}>
        <input required inputMode="numeric" {...control("partitions")} />
      </Field>
    </Change>
  );
}

export function EmptyTopic({ topic }: { topic: string }) {
  return <Opener label="Empty topic">{(close) => <EmptyDialog topic={topic} onClose={close} />}</Opener>;
}

function EmptyDialog({ topic, onClose }: DialogProps) {
  const [typed, control] = useForm({ partitions: "", before: "" });
  const form = { ...typed, topic, before: withZone(typed.before) };
  return (
    <Change name="empty-topic" form={form} title={`Empty ${topic}`} action="Delete records" danger onClose={onClose}>
      <div class="change-pair">
        <Field label="Partitions" hint="Such as 0 or 0,3-5">
          <input placeholder="all" {...control("partitions")} />
        </Field>
        <Field label="Only records before" hint="An offset, or a time such as -7d or 14:05">
          <input placeholder="the end" {...control("before")} />
        </Field>
      </div>
    </Change>
  );
}

export function DeleteTopic({ topic }: { topic: string }) {
  return (
    <Opener label="Delete topic">
      {(close) => (
        <Change
          name="delete-topic"
          form={{ topic }}
          title={`Delete ${topic}`}
          action="Delete"
          onApplied={() => go(["topics"])}
          onClose={close}
        />
      )}
    </Opener>
  );
}
