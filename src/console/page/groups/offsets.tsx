import type { GroupPartitionRow, GroupView } from "../../../protocol/reports/groups.js";
import { Filter, Pager } from "../kit/list.js";
import { Badge, Card, Empty } from "../kit/parts.js";
import { useParam } from "../kit/route.js";
import { type Column, type Order, Table } from "../kit/table.js";
import { Amount, None, PartitionLink } from "../kit/words.js";

export function Offsets({ view: { group, partitions }, order }: { view: GroupView; order: Order }) {
  const [search] = useParam("search");
  const columns: readonly Column<GroupPartitionRow>[] = [
    {
      title: "Partition",
      sort: "partition",
      cell: (row) => (
        <>
          <PartitionLink {...row} /> {row.outOfRange && <Badge tone="bad">offset not in the log</Badge>}
        </>
      ),
    },
    {
      title: "Member",
      sort: "member",
      wide: true,
      cell: ({ members }) => (members.length === 0 ? <None /> : <span class="text">{members.join(", ")}</span>),
    },
    {
      title: group.type === "share" ? "Start offset" : "Committed",
      number: true,
      cell: ({ committed }) => <Amount of={committed} />,
    },
    { title: "End", number: true, wide: true, cell: ({ end }) => <Amount of={end} /> },
    { title: "Lag", sort: "lag", number: true, cell: ({ lag }) => <Amount of={lag} /> },
  ];
  return (
    <Card title="Partitions" actions={<Filter label="Topic or member" />}>
      <Table
        label="Partitions"
        rows={partitions.rows}
        rowKey={({ topic, partition }) => `${partition} ${topic}`}
        columns={columns}
        order={order}
        empty={<Empty title={search === "" ? "This group has committed no offsets yet" : "No partition matches"} />}
      />
      <Pager of={partitions} />
    </Card>
  );
}
