/** Tables of a group's progress: its offsets and, for a share group, its acquired and failed records. */
import type {
  GroupPartitionRow,
  GroupView,
  DeliveryRange,
  ShareDeliveries,
} from "../../../protocol/reports/group-view-types.js";
import { count, duration } from "../kit/format.js";
import { Filter, Pager } from "../kit/list-filter-controls.js";
import { Badge, Card, Empty } from "../kit/components.js";
import { useParam } from "../kit/route.js";
import { type Column, type Order, Table } from "../kit/table.js";
import { marked } from "../kit/escaped-text.js";
import { Amount, None, PartitionLink } from "../kit/links-and-labels.js";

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
      cell: ({ members }) => (members.length === 0 ? <None /> : <span class="text">{marked(members.join(", "))}</span>),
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

const COLUMNS: readonly Column<DeliveryRange>[] = [
  { title: "Partition", cell: (range) => <PartitionLink {...range} /> },
  { title: "Offsets", cell: ({ first, last }) => (first === last ? count(first) : `${count(first)}–${count(last)}`) },
  { title: "State", cell: ({ state }) => <Badge tone={state === "held" ? "accent" : "plain"}>{state}</Badge> },
  {
    title: "Failures",
    cell: ({ failures, deliveryLimit }) =>
      failures === 0 ? <None /> : <Badge tone="warn">{`${failures} of ${deliveryLimit}`}</Badge>,
  },
  { title: "Member", wide: true, cell: ({ member }) => <span class="text">{marked(member) ?? <None />}</span> },
  { title: "Held for", number: true, wide: true, cell: ({ heldMs }) => <Amount of={heldMs} as={duration} /> },
  { title: "Lock ends in", number: true, wide: true, cell: (range) => <Amount of={range.lockLeftMs} as={duration} /> },
];

/** Lists a share group's records that are acquired by a member or waiting for redelivery. */
export function Deliveries({ held, failed, ranges }: ShareDeliveries) {
  return (
    <Card title="Records in flight" note={`${count(held)} held by members, ${count(failed)} waiting after a failure`}>
      <Table
        label="Records in flight"
        rows={ranges}
        rowKey={({ topic, partition, first }) => `${partition} ${first} ${topic}`}
        columns={COLUMNS}
        empty={<p class="muted">No records are acquired by a member or waiting for redelivery.</p>}
      />
    </Card>
  );
}
