import type { QuotaField, QuotaOwner, QuotaRow, Restricted } from "../../../protocol/reports/users-acls-quotas.js";
import { useForm } from "../changes/change-dialog.js";
import { Filter, useList } from "../kit/list-filter-controls.js";
import { Empty, Field } from "../kit/components.js";
import { type Column, Table } from "../kit/table.js";
import { marked } from "../kit/escaped-text.js";
import { useView } from "../kit/use-polled-data.js";
import { AccessChange, Action, RestrictedList, useDialog, useMayChange } from "./permission-gated-list.js";

const FIELDS = [
  { field: "produce", label: "Produce", hint: "Bytes per second, such as 10MiB" },
  { field: "fetch", label: "Fetch", hint: "Bytes per second, such as 50MB" },
  { field: "requestTime", label: "Request time", hint: "Percent of a broker's time" },
  { field: "changes", label: "Changes", hint: "Partitions created or deleted per second" },
  { field: "connections", label: "Connections", hint: "New connections per second" },
] as const;

/**
 * The kinds of quota entity. An empty string stands for a name that the user enters, and null for the default entity.
 */
const OWNERS: readonly (readonly [string, QuotaOwner])[] = [
  ["A user", { user: "" }],
  ["Each user without a quota", { user: null }],
  ["A client id", { "client-id": "" }],
  ["Each client id without a quota", { "client-id": null }],
  ["A client id of a user", { user: "", "client-id": "" }],
  ["An address", { ip: "" }],
  ["Each address without a quota", { ip: null }],
];
const NAMES = [
  ["user", "User"],
  ["client-id", "Client id"],
  ["ip", "Address"],
] as const;

const COLUMNS: readonly Column<QuotaRow>[] = [
  { title: "For", cell: ({ text }) => <strong class="text">{marked(text)}</strong> },
  {
    title: "Quotas",
    cell: ({ limits }) => (
      <div class="limits">
        {FIELDS.filter(({ field }) => field in limits).map(({ field, label }) => (
          <span key={field}>
            <span class="muted">{label.toLowerCase()}</span> {limits[field]?.shown}
          </span>
        ))}
      </div>
    ),
  },
];

export function Quotas() {
  const { query } = useList("name", ["name"]);
  const view = useView<Restricted<QuotaRow>>("quotas", query);
  const mayChange = useMayChange(view);
  const [dialog, open] = useDialog();
  const set = (row: QuotaRow | null) => open((close) => <QuotasDialog row={row} onClose={close} />);
  const remove = ({ entity }: QuotaRow) =>
    open((close) => (
      <AccessChange
        name="remove-quotas"
        form={{ entity }}
        title="Remove quotas"
        action="Remove"
        danger
        onClose={close}
      />
    ));
  const actions: Column<QuotaRow> = {
    title: "Change",
    number: true,
    cell: (row) => (
      <div class="row-actions">
        <Action label="Change" of={row.text} onClick={() => set(row)} />
        <Action label="Remove" of={row.text} onClick={() => remove(row)} />
      </div>
    ),
  };
  const tools = (
    <>
      <Filter label="Filter by name" />
      {mayChange && <Action label="Set quotas" onClick={() => set(null)} />}
    </>
  );
  return (
    <>
      <RestrictedList subject="quotas" view={view} tools={tools}>
        {(rows) => (
          <Table
            label="Quotas"
            rows={rows}
            rowKey={({ entity }) => JSON.stringify(entity)}
            columns={mayChange ? [...COLUMNS, actions] : COLUMNS}
            empty={<Empty title={query["search"] ? "No quota matches" : "No quotas yet"} />}
          />
        )}
      </RestrictedList>
      {dialog}
    </>
  );
}

/** @param row the quotas to edit, or null to let the user choose the entity */
function QuotasDialog({ row, onClose }: { row: QuotaRow | null; onClose: () => void }) {
  const before = (field: QuotaField) => row?.limits[field]?.typed ?? "";
  const [amounts, amount] = useForm(byField(before));
  const [whose, control] = useForm({ owner: "0", user: "", "client-id": "", ip: "" });
  const owner = OWNERS[Number(whose.owner)]?.[1] ?? {};
  const asked = NAMES.filter(([type]) => owner[type] === "");
  const entity = row?.entity ?? { ...owner, ...Object.fromEntries(asked.map(([type]) => [type, whose[type].trim()])) };
  const fits = (field: QuotaField) => (field === "connections") === "ip" in entity;
  // A cleared field removes its quota, and an unchanged field keeps it.
  const sent = (field: QuotaField) =>
    !fits(field) || amounts[field] === before(field) ? "" : amounts[field].trim() || (before(field) && "none");
  const title = row === null ? "Set quotas" : `Change the quotas of ${row.text}`;
  return (
    <AccessChange name="set-quotas" form={{ entity, ...byField(sent) }} title={title} action="Set" onClose={onClose}>
      {row === null && (
        <div class="change-pair">
          <Field label="For">
            <select {...control("owner")}>
              {OWNERS.map(([label], i) => (
                <option value={`${i}`}>{label}</option>
              ))}
            </select>
          </Field>
          {asked.map(([type, label]) => (
            <Field key={type} label={label}>
              <input required pattern=".*\S.*" {...control(type)} />
            </Field>
          ))}
        </div>
      )}
      <div class="change-pair">
        {FIELDS.filter(({ field }) => fits(field)).map(({ field, label, hint }) => (
          <Field key={field} label={label} hint={hint}>
            <input placeholder={row === null ? "" : "none"} {...amount(field)} />
          </Field>
        ))}
      </div>
    </AccessChange>
  );
}

function byField(text: (field: QuotaField) => string): Record<QuotaField, string> {
  // The cast is safe, because `FIELDS` lists every field.
  return Object.fromEntries(FIELDS.map(({ field }) => [field, text(field)])) as Record<QuotaField, string>;
}
