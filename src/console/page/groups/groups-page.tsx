import type { GroupSort, GroupsView } from "../../../protocol/reports/group-view-types.js";
import type { Overview } from "../../../protocol/reports/cluster-overview-types.js";
import { plural } from "../kit/format.js";
import { Filter, Pager, useList } from "../kit/list-filter-controls.js";
import { Empty, Loaded, Page } from "../kit/components.js";
import { href } from "../kit/route.js";
import { useSession } from "../kit/session.js";
import { useView } from "../kit/use-polled-data.js";
import { Gaps } from "../kit/links-and-labels.js";
import { GroupTable } from "./group-table.js";

const REASONS_EVERY_MS = 20_000;

export function GroupsPage() {
  const { query, order } = useList<GroupSort>("lag", ["name", "state"]);
  const view = useView<GroupsView>("groups", query);
  const lags = view.data?.groups.rows.some(({ lag }) => (lag ?? 0) > 0) === true;
  const lagging = useView<Overview>(lags ? "overview" : null, {}, { everyMs: REASONS_EVERY_MS }).data?.lagging ?? [];
  return (
    <Page title="Groups">
      <div class="card">
        <div class="row">
          <Filter label="Filter by name" />
          <span class="muted total" role="status">
            {view.data && plural(view.data.groups.total, "group")}
          </span>
        </div>
        <Loaded view={view}>
          {({ groups, gaps }) => (
            <>
              <Gaps of={gaps} />
              <GroupTable
                rows={groups.rows}
                lagging={lagging}
                order={order}
                empty={query["search"] ? <NoMatch /> : <NoGroups />}
              />
              <Pager of={groups} />
            </>
          )}
        </Loaded>
      </div>
    </Page>
  );
}

const NoMatch = () => (
  <Empty title="No group matches">
    <a href={href(["groups"])}>Show all groups</a>
  </Empty>
);

export function NoGroups() {
  const { user } = useSession();
  return (
    <Empty title={user === null ? "No groups yet" : `No groups that ${user} may describe`}>
      Start a consumer with a <code>group.id</code>: its group appears here, with its lag.
    </Empty>
  );
}
