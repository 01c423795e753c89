import type { ComponentChildren } from "preact";
import type { GroupRow } from "../../../protocol/reports/group-view-types.js";
import type { LaggingGroup } from "../../../protocol/reports/cluster-overview-types.js";
import { count } from "../kit/format.js";
import { Badge } from "../kit/components.js";
import { groupHref } from "../kit/route.js";
import { type Column, type Order, Table } from "../kit/table.js";
import { marked } from "../kit/escaped-text.js";
import { Amount, GroupLink, groupName } from "../kit/links-and-labels.js";

const COLUMNS: readonly Column<GroupRow>[] = [
  { title: "Group", sort: "name", cell: ({ name }) => <GroupLink name={name} /> },
  {
    title: "State",
    sort: "state",
    cell: ({ state, givenUp }) => (
      <>
        <State state={state} /> <GivenUp givenUp={givenUp} />
      </>
    ),
  },
  { title: "Type", wide: true, cell: ({ type }) => type },
  {
    title: "Topics",
    wide: true,
    cell: ({ topics, topicCount }) => (
      <span class="text">
        {topics.join(", ")}
        {topicCount > topics.length && ` and ${count(topicCount - topics.length)} more`}
      </span>
    ),
  },
  { title: "Members", sort: "members", number: true, wide: true, cell: ({ members }) => <Amount of={members} /> },
  { title: "Lag", sort: "lag", number: true, cell: ({ lag }) => <Amount of={lag} /> },
];

interface GroupTableProps {
  rows: readonly GroupRow[];
  empty: ComponentChildren;
  order?: Order;
  /** The groups for which the cause of the lag is known. */
  lagging?: readonly LaggingGroup[];
}

export function GroupTable({ lagging = [], ...props }: GroupTableProps) {
  const why: Column<GroupRow> = {
    title: "Why",
    wide: true,
    cell: ({ name, lag, givenUp = 0 }) =>
      (lag ?? 0) + givenUp > 0 && <Why name={name} reason={lagging.find((one) => one.name === name)?.reason ?? null} />,
  };
  return <Table label="Groups" rowKey={({ name }) => name} columns={[...COLUMNS, why]} {...props} />;
}

export function Why({ name, reason }: Pick<LaggingGroup, "name" | "reason">) {
  return (
    <span class="text">
      {reason !== null && marked(`${reason}. `)}
      <a href={groupHref(name, "why")} aria-label={`Explain ${groupName(name)}`}>
        Explain
      </a>
    </span>
  );
}

export function GivenUp({ givenUp }: { givenUp: number | undefined }) {
  return givenUp === undefined ? null : <Badge tone="warn">{`${count(givenUp)} discarded`}</Badge>;
}

/** Shows `PreparingRebalance` as "preparing rebalance". `Stable` is not green, because a stable group may still lag. */
export function State({ state }: { state: string }) {
  const tone = ["Stable", "Empty", "Dead"].includes(state) ? "plain" : "warn";
  return <Badge tone={tone}>{state.replace(/(?<=[a-z])(?=[A-Z])/g, " ").toLowerCase()}</Badge>;
}
