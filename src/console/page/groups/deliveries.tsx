/** Of a share group: the records that are held, and those that have failed. */
import type { DeliveryRange, ShareDeliveries } from "../../../protocol/reports/groups.js";
import { count, duration } from "../kit/format.js";
import { Badge, Card } from "../kit/parts.js";
import { type Column, Table } from "../kit/table.js";
import { Amount, None, PartitionLink } from "../kit/words.js";

const COLUMNS: readonly Column<DeliveryRange>[] = [
  { title: "Partition", cell: (range) => <PartitionLink {...range} /> },
  { title: "Offsets", cell: ({ first, last }) => (first === last ? count(first) : `${count(first)}–${count(last)}`) },
  { title: "State", cell: ({ state }) => <Badge tone={state === "held" ? "accent" : "plain"}>{state}</Badge> },
  {
    title: "Failures",
    cell: ({ failures, deliveryLimit }) =>
      failures === 0 ? <None /> : <Badge tone="warn">{`${failures} of ${deliveryLimit}`}</Badge>,
  },
  { title: "Member", wide: true, cell: ({ member }) => <span class="text">{member ?? <None />}</span> },
  { title: "Held for", number: true, wide: true, cell: ({ heldMs }) => <Amount of={heldMs} as={duration} /> },
  { title: "Lock ends in", number: true, wide: true, cell: (range) => <Amount of={range.lockLeftMs} as={duration} /> },
];

export function Deliveries({ held, failed, ranges }: ShareDeliveries) {
  return (
    <Card title="Records in flight" note={`${count(held)} held by members, ${count(failed)} waiting after a failure`}>
      <Table
        label="Records in flight"
        rows={ranges}
        rowKey={({ topic, partition, first }) => `${partition} ${first} ${topic}`}
        columns={COLUMNS}
        empty={<p class="muted">No member holds a record, and none waits for another delivery.</p>}
      />
    </Card>
  );
}
