import type { AclRow, AclsView } from "../../../protocol/reports/users-acls-quotas.js";
import { Filter, Search, useList } from "../kit/list-filter-controls.js";
import { Badge, Empty } from "../kit/components.js";
import { href, setParams, useParam } from "../kit/route.js";
import { type Column, Table } from "../kit/table.js";
import { marked } from "../kit/escaped-text.js";
import { useView } from "../kit/use-polled-data.js";
import { AddAclsDialog, RemoveAclsDialog } from "./acl-dialogs.js";
import { Action, RestrictedList, useDialog, useMayChange } from "./permission-gated-list.js";

const COLUMNS: readonly Column<AclRow>[] = [
  {
    title: "Principal",
    cell: ({ principal, host, resource }) => (
      <>
        <strong class="text">{marked(principal)}</strong>
        {host !== "*" && <span class="below">from {host}</span>}
        <div class="narrow text">{marked(resource)}</div>
      </>
    ),
  },
  {
    title: "Operations",
    cell: ({ permission, operations }) => (
      <span class="text">
        <Badge tone={permission === "allow" ? "accent" : "bad"}>{permission}</Badge> {operations.join(", ")}
      </span>
    ),
  },
  { title: "Resource", wide: true, cell: ({ resource }) => <span class="text">{marked(resource)}</span> },
];

export function Acls() {
  const { query } = useList("name", ["name"]);
  const [user] = useParam("user");
  const view = useView<AclsView>("acls", { ...query, user: user || null });
  const mayChange = useMayChange(view);
  const [dialog, open] = useDialog();
  if (view.data?.hasAuthorizer === false)
    return (
      <div class="card">
        <Empty title="This cluster has no ACLs: every client may do everything">
          To enable ACLs, set <code>authorizer.class.name</code> on its nodes.
        </Empty>
      </div>
    );
  const remove: Column<AclRow> = {
    title: "Change",
    number: true,
    cell: (row) =>
      row.isRemovable && (
        <div class="row-actions">
          <Action
            label="Remove"
            of={`${row.permission} ${row.principal} on ${row.resource}`}
            onClick={() => open((close) => <RemoveAclsDialog row={row} onClose={close} />)}
          />
        </div>
      ),
  };
  const add = () =>
    open((close) => (
      <AddAclsDialog operations={view.data?.operations ?? {}} user={user.replace(/^User:/, "")} onClose={close} />
    ));
  const tools = (
    <>
      <Search label="Filter by user" value={user} onSearch={(text) => setParams({ user: text, offset: null })} />
      <Filter label="Filter by resource" />
      {mayChange && <Action label="Add ACLs" onClick={add} />}
    </>
  );
  const empty =
    user !== "" || query["search"] ? (
      <Empty title="No ACL matches">
        <a href={href(["access", "acls"])}>Show all ACLs</a>
      </Empty>
    ) : (
      <Empty title="No ACLs yet" />
    );
  return (
    <>
      <RestrictedList subject="ACLs" view={view} tools={tools}>
        {(rows) => (
          <Table
            label="ACLs"
            kind="acls"
            rows={rows}
            rowKey={(row) => JSON.stringify({ ...row, operations: [] })}
            columns={mayChange ? [...COLUMNS, remove] : COLUMNS}
            empty={empty}
          />
        )}
      </RestrictedList>
      {dialog}
    </>
  );
}
