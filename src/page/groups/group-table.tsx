import type { ComponentChildren } from "preact";
import type { GroupRow } from "../../views/groups.js";
import { count } from "../kit/format.js";
import { Badge } from "../kit/parts.js";
import { type Column, type Order, Table } from "../kit/table.js";
import { Amount, GroupLink } from "../kit/words.js";

const COLUMNS: readonly Column<GroupRow>[] = [
  { title: "Group", sort: "name", cell: ({ name }) => <GroupLink name={name} /> },
  { title: "State", sort: "state", cell: ({ state }) => <State state={state} /> },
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

export function GroupTable(props: { rows: readonly GroupRow[]; empty: ComponentChildren; order?: Order }) {
  return <Table label="Groups" rowKey={({ name }) => name} columns={COLUMNS} {...props} />;
}

/** `PreparingRebalance` as `preparing rebalance`. */
export function State({ state }: { state: string }) {
  const tone = state === "Stable" ? "good" : state === "Empty" || state === "Dead" ? "plain" : "warn";
  return <Badge tone={tone}>{state.replace(/(?<=[a-z])(?=[A-Z])/g, " ").toLowerCase()}</Badge>;
}
