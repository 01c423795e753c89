/** The page for one group: diagnosis, lag, members, partitions and rebalances. */
import { useRef } from "preact/hooks";
import type { Explanation } from "../../../protocol/reports/diagnosis-types.js";
import type { GroupPartitionSort, GroupRow, GroupView } from "../../../protocol/reports/group-view-types.js";
import type { Rebalances } from "../../../protocol/reports/rebalance-history-types.js";
import { DeleteGroup, DeleteOffsets } from "../changes/delete-group.js";
import { ResetOffsets } from "../changes/reset-offsets.js";
import { Explained, EXPLAIN_EVERY_MS, toneOf } from "../explain/diagnosis-view.js";
import { Chart, SpanSwitch } from "../kit/chart.js";
import { brief, count, plural } from "../kit/format.js";
import { useList } from "../kit/list-filter-controls.js";
import { Card, Loaded, Page, Tabs, HealthSummary } from "../kit/components.js";
import { groupHref, href, useParam } from "../kit/route.js";
import { useView } from "../kit/use-polled-data.js";
import { Gaps, groupName } from "../kit/links-and-labels.js";
import { DeadLetters } from "./dead-letters.js";
import { Deliveries, Offsets } from "./offset-and-delivery-tables.js";
import { GivenUp, State } from "./group-table.js";
import { Members } from "./members.js";
import { RebalanceList } from "./rebalances.js";

const TABS = [
  ["Overview", undefined],
  ["Why", "why"],
  ["Rebalances", "rebalances"],
  ["Dead letters", "dead-letters"],
] as const;

export function GroupPage({ name, tab }: { name: string; tab: string | undefined }) {
  const shown = TABS.find(([, one]) => one === tab)?.[1];
  const { query, order } = useList<GroupPartitionSort>("lag", ["partition", "member"]);
  const [span] = useParam("span");
  const view = useView<GroupView>("group", { name, ...query, span: span || null });
  const everyMs = view.data?.nextMs ?? EXPLAIN_EVERY_MS;
  const why = useView<Explanation>(
    "explain-group",
    { group: name },
    { everyMs: 2 * Math.max(everyMs, EXPLAIN_EVERY_MS) },
  );
  const history = useView<{ rebalances: Rebalances | null }>(
    shown === "why" ? null : "rebalances",
    { group: name },
    { everyMs },
  );
  const group = view.data?.group;
  const tabs = TABS.filter(([, one]) => one !== "dead-letters" || one === shown || group?.type === "share");
  return (
    <Page
      title={groupName(name)}
      crumbs={[["Groups", href(["groups"])]]}
      actions={<Actions key={name} group={name} view={view.data} />}
      lead={group ? <Summary {...group} /> : "\u00a0"}
    >
      <Tabs label="Group" tabs={tabs} shown={shown} hrefOf={(one) => groupHref(name, one)} />
      {shown === undefined && why.data !== undefined && (
        <HealthSummary tone={toneOf(why.data)} sentence={why.data.summary}>
          {why.data.cause !== "healthy" && (
            <p>
              <a href={groupHref(name, "why")}>See why, and what to do</a>
            </p>
          )}
        </HealthSummary>
      )}
      {shown === "why" && <Loaded view={why}>{(data) => <Explained {...data} />}</Loaded>}
      {shown === "rebalances" && <Loaded view={history}>{(data) => <RebalanceList of={data.rebalances} />}</Loaded>}
      {shown === "dead-letters" && <DeadLetters group={name} />}
      {shown === undefined && (
        <Loaded view={view}>
          {(data) => (
            <>
              <Gaps of={data.gaps} />
              <Card title="Lag" actions={<SpanSwitch shown={data.lagHistory} />}>
                <Chart
                  label="Lag"
                  lines={[{ name: "records", series: data.lagHistory, now: data.group.lag }]}
                  format={count}
                  short={brief}
                />
              </Card>
              {data.share !== null && <Deliveries {...data.share} />}
              <Members {...data} rebalances={history.data?.rebalances ?? null} />
              <Offsets view={data} order={order} />
            </>
          )}
        </Loaded>
      )}
    </Page>
  );
}

/**
 * Deleting a group's last offset deletes the group. The buttons stay mounted so that the open dialog can still offer
 * its undo file.
 */
function Actions({ group, view }: { group: string; view: GroupView | undefined }) {
  const last = useRef(view);
  last.current = view ?? last.current;
  if (last.current === undefined) return null;
  const topics = topicsOf(last.current);
  return (
    <>
      <ResetOffsets group={group} topics={topics} />
      <DeleteOffsets group={group} topics={topics} />
      <DeleteGroup group={group} />
    </>
  );
}

const topicsOf = ({ group, partitions }: GroupView) => [
  ...new Set([...group.topics, ...partitions.rows.map(({ topic }) => topic)]),
];

function Summary({ state, type, members, coordinator, givenUp }: GroupRow) {
  return (
    <>
      <State state={state} /> <GivenUp givenUp={givenUp} /> {type} group · {plural(members, "member")} · coordinated by
      broker {coordinator}
    </>
  );
}
