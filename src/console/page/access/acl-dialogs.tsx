import { useState } from "preact/hooks";
import type { AclRow, AclsView } from "../../../protocol/reports/users-acls-quotas.js";
import { useForm } from "../changes/change-dialog.js";
import { Field } from "../kit/components.js";
import { AccessChange } from "./permission-gated-list.js";

const PURPOSES = [
  { label: "Producing to a topic", role: "producer", type: "topic", field: "Topic" },
  { label: "Consuming from a topic", role: "consumer", type: "topic", field: "Topic" },
  { label: "Operations on a topic", role: "", type: "topic", field: "Topic" },
  { label: "Operations on a group", role: "", type: "group", field: "Group" },
  { label: "Operations on a transactional id", role: "", type: "transactional-id", field: "Transactional id" },
  { label: "Operations on the cluster", role: "", type: "cluster", field: null },
] as const;

interface AddProps {
  user: string;
  operations: AclsView["operations"];
  onClose: () => void;
}

export function AddAclsDialog({ user, operations, onClose }: AddProps) {
  const [{ purpose, ...typed }, control] = useForm({
    ...{ principal: user, permission: "allow", purpose: PURPOSES[0].label as string },
    ...{ name: "", pattern: "literal", group: "", host: "" },
  });
  const [chosen, setChosen] = useState<readonly string[]>([]);
  const { role, type, field } = PURPOSES.find(({ label }) => label === purpose) ?? PURPOSES[0];
  const offered = operations[type] ?? [];
  const form = { ...typed, role, type, operations: offered.filter((one) => chosen.includes(one)).join(",") };
  return (
    <AccessChange name="add-acls" form={form} title="Add ACLs" action="Add" onClose={onClose}>
      <div class="change-pair">
        <Field label="User" hint="* for all users">
          <input required {...control("principal")} />
        </Field>
        <Field label="From address">
          <input placeholder="anywhere" {...control("host")} />
        </Field>
        <Field label="Permission">
          <select {...control("permission")}>
            <option value="allow">Allow</option>
            <option value="deny">Deny</option>
          </select>
        </Field>
        <Field label="Purpose">
          <select {...control("purpose")}>
            {PURPOSES.map(({ label }) => (
              <option>{label}</option>
            ))}
          </select>
        </Field>
        {field !== null && (
          <>
            <Field label={field} hint="* for all">
              <input required {...control("name")} />
            </Field>
            <Field label="Match">
              <select {...control("pattern")}>
                <option value="literal">Whole name</option>
                <option value="prefixed">Begins with</option>
              </select>
            </Field>
          </>
        )}
        {role === "consumer" && (
          <Field label="Group" hint="Uses the same pattern type as the topic">
            <input required {...control("group")} />
          </Field>
        )}
      </div>
      {role === "" && <Operations offered={offered} chosen={chosen} onChoose={setChosen} />}
    </AccessChange>
  );
}

export function RemoveAclsDialog({ row, onClose }: { row: AclRow; onClose: () => void }) {
  const { principal, permission, type, pattern, name, host, operations, resource } = row;
  const [chosen, setChosen] = useState(operations);
  const form = { principal, permission, type, pattern, name, host, operations: chosen.join(",") };
  const fields = (
    <>
      <p class="text">
        They {permission} these operations of <strong>{principal}</strong> on <strong>{resource}</strong>.
      </p>
      <Operations offered={operations} chosen={chosen} onChoose={setChosen} />
    </>
  );
  return (
    <AccessChange name="remove-acls" form={form} title="Remove ACLs" action="Remove" danger onClose={onClose}>
      {operations.length > 1 ? fields : undefined}
    </AccessChange>
  );
}

interface OperationsProps {
  offered: readonly string[];
  chosen: readonly string[];
  onChoose: (chosen: readonly string[]) => void;
}

function Operations({ offered, chosen, onChoose }: OperationsProps) {
  const toggle = (name: string) => onChoose(offered.filter((one) => chosen.includes(one) !== (one === name)));
  return (
    <fieldset class="change-brokers row">
      <legend>Operations</legend>
      {offered.map((name) => (
        <label key={name}>
          <input type="checkbox" checked={chosen.includes(name)} onChange={() => toggle(name)} /> {name}
        </label>
      ))}
    </fieldset>
  );
}
