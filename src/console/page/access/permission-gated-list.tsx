/** Shared components for lists that require permissions to view or change: users, ACLs, quotas and broker settings. */
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { AccessChanges, Restricted } from "../../../protocol/reports/users-acls-quotas.js";
import { ChangeOf } from "../changes/change-dialog.js";
import { Pager } from "../kit/list-filter-controls.js";
import { Command, Empty, Loaded } from "../kit/components.js";
import { useSession } from "../kit/session.js";
import type { View } from "../kit/use-polled-data.js";

export function AccessChange<Name extends keyof AccessChanges>(
  props: Parameters<typeof ChangeOf<AccessChanges, Name>>[0],
) {
  return <ChangeOf<AccessChanges, Name> {...props} />;
}

export function useMayChange({ data }: View<Restricted<unknown>>): boolean {
  return useSession().allowsAdministration && data?.lacks === null;
}

export type Open = (dialog: (close: () => void) => ComponentChildren) => void;

/** The dialog is rendered outside the table, because its row may move or disappear while it is open. */
export function useDialog(): readonly [ComponentChildren, Open] {
  const [dialog, setDialog] = useState<ComponentChildren>(null);
  const close = () => {
    setDialog(null);
    const focused = document.activeElement;
    if (focused === document.body || focused?.closest("dialog"))
      document.querySelector<HTMLElement>("main h1")?.focus();
  };
  return [dialog, (make) => setDialog(make(close))];
}

/** @param of text that identifies the row, appended to the button's label for screen readers */
export function Action({ label, of, onClick }: { label: string; of?: string; onClick: () => void }) {
  return (
    <button type="button" class={of === undefined ? "" : "quiet"} aria-haspopup="dialog" onClick={onClick}>
      {label}
      {of !== undefined && <span class="unseen"> {of}</span>}
    </button>
  );
}

interface ListProps<Row> {
  /** The name of the listed items in messages, such as `users`. */
  subject: string;
  view: View<Restricted<Row>>;
  /** Filters and buttons, above the rows. */
  tools: ComponentChildren;
  children: (rows: readonly Row[]) => ComponentChildren;
}

export function RestrictedList<Row>({ subject, view, tools, children }: ListProps<Row>) {
  const { user, allowsChanges, allowsAdministration } = useSession();
  const who = user ?? "An anonymous user";
  return (
    <div class="card">
      {view.data?.list !== null && <div class="row list-tools">{tools}</div>}
      <Loaded view={view}>
        {({ list, lacks }) => {
          const needs = `This requires the permission ${lacks?.operation.toUpperCase().replace("-", "_")} on the cluster.`;
          if (list === null)
            return (
              <Empty title={`${who} is not authorized to view ${subject}`}>
                {needs} An administrator can allow it:
                <Command text={lacks?.command ?? ""} />
              </Empty>
            );
          const why = !allowsAdministration
            ? `This console has no authentication, so ${subject} can be changed only from a browser on the console's machine.`
            : lacks !== null && `${who} is not authorized to change ${subject}. ${needs}`;
          return (
            <>
              {allowsChanges && why !== false && <p class="muted">{why}</p>}
              {children(list.rows)}
              <Pager of={list} />
            </>
          );
        }}
      </Loaded>
    </div>
  );
}
