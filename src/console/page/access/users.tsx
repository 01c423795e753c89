import type { Restricted, UserRow } from "../../../protocol/reports/users-acls-quotas.js";
import { useForm } from "../changes/change-dialog.js";
import { Filter, useList } from "../kit/list-filter-controls.js";
import { Badge, Empty, Field } from "../kit/components.js";
import { href } from "../kit/route.js";
import { useSession } from "../kit/session.js";
import { type Column, Table } from "../kit/table.js";
import { marked } from "../kit/escaped-text.js";
import { useView } from "../kit/use-polled-data.js";
import { AccessChange, Action, RestrictedList, useDialog, useMayChange } from "./permission-gated-list.js";

export function Users() {
  const { user } = useSession();
  const { query } = useList("name", ["name"]);
  const view = useView<Restricted<UserRow>>("users", query);
  const mayChange = useMayChange(view);
  const [dialog, open] = useDialog();
  const setPassword = (name: string | null) => open((close) => <PasswordDialog name={name} onClose={close} />);
  const remove = (name: string) =>
    open((close) => (
      <AccessChange
        name="delete-user"
        form={{ name }}
        title={`Delete ${name}`}
        action="Delete"
        danger
        onClose={close}
      />
    ));
  const columns: readonly Column<UserRow>[] = [
    {
      title: "User",
      cell: ({ name }) => (
        <>
          <strong class="text">{marked(name)}</strong> {name === user && <Badge tone="accent">you</Badge>}
        </>
      ),
    },
    { title: "Logs in with", wide: true, cell: ({ mechanisms }) => mechanisms.join(", ") },
    {
      title: "Rights",
      cell: ({ name }) => (
        <a href={href(["access", "acls"], { user: `User:${name}` })}>
          ACLs<span class="unseen"> of {name}</span>
        </a>
      ),
    },
  ];
  const actions: Column<UserRow> = {
    title: "Change",
    number: true,
    cell: ({ name }) => (
      <div class="row-actions">
        <Action label="Set password" of={`of ${name}`} onClick={() => setPassword(name)} />
        <Action label="Delete" of={name} onClick={() => remove(name)} />
      </div>
    ),
  };
  const tools = (
    <>
      <Filter label="Filter by name" />
      {mayChange && <Action label="Add user" onClick={() => setPassword(null)} />}
    </>
  );
  return (
    <>
      <RestrictedList subject="users" view={view} tools={tools}>
        {(rows) => (
          <Table
            label="Users"
            rows={rows}
            rowKey={({ name }) => name}
            columns={mayChange ? [...columns, actions] : columns}
            empty={<Empty title={query["search"] ? "No user matches" : "No users yet"} />}
          />
        )}
      </RestrictedList>
      {dialog}
    </>
  );
}

/** @param name the user name, or null to create a user */
function PasswordDialog({ name, onClose }: { name: string | null; onClose: () => void }) {
  const isNew = name === null;
  const [form, control] = useForm({ name: name ?? "", user: isNew ? "new" : "known", password: "", repeated: "" });
  const [title, action] = isNew ? ["Add a user", "Add"] : [`Set the password of ${name}`, "Set password"];
  return (
    <AccessChange name="set-password" form={form} title={title} action={action} onClose={onClose}>
      {isNew && (
        <Field label="Name">
          <input required {...control("name")} />
        </Field>
      )}
      <div class="change-pair">
        <Field label="Password" hint="Brokers store only a salted hash">
          <input required type="password" {...control("password")} autocomplete="new-password" />
        </Field>
        <Field label="Repeat it">
          <input required type="password" {...control("repeated")} autocomplete="new-password" />
        </Field>
      </div>
    </AccessChange>
  );
}
