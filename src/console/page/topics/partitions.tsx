import type { PartitionRow, TopicView } from "../../../protocol/reports/topic-view-types.js";
import { MovePartition } from "../changes/move-replicas.js";
import { bytes, count } from "../kit/format.js";
import { Pager } from "../kit/list-filter-controls.js";
import { Badge, Card } from "../kit/components.js";
import { partitionHref, topicHref } from "../kit/route.js";
import { useSession } from "../kit/session.js";
import { type Column, type Order, Table } from "../kit/table.js";
import { Amount, HEALTH_TONES, None } from "../kit/links-and-labels.js";

const TIER_COLUMNS: readonly Column<PartitionRow>[] = [
  { title: "In bucket", number: true, wide: true, cell: ({ tier }) => <Amount of={tier?.remoteBytes} as={bytes} /> },
  { title: "Upload lag", number: true, wide: true, cell: ({ tier }) => <Amount of={tier?.lagBytes} as={bytes} /> },
];

export function Partitions({ view: { topic, partitions, may }, order }: { view: TopicView; order: Order }) {
  const move: Column<PartitionRow> = {
    title: "Change",
    number: true,
    wide: true,
    cell: ({ partition, replicas }) => <MovePartition topic={topic.name} partition={partition} replicas={replicas} />,
  };
  const columns: readonly Column<PartitionRow>[] = [
    {
      title: "Partition",
      sort: "partition",
      cell: ({ partition }) => (
        <a class="id" href={partitionHref(topic.name, partition)} aria-label={`Partition ${partition}`}>
          {partition}
        </a>
      ),
    },
    { title: "Health", sort: "health", cell: (row) => <Health topic={topic.name} {...row} /> },
    { title: "Leader", sort: "leader", cell: ({ leader }) => leader ?? "none" },
    { title: "Replicas", cell: (row) => <Replicas {...row} /> },
    { title: "Start", number: true, wide: true, cell: ({ start }) => <Amount of={start} /> },
    { title: "End", number: true, wide: true, cell: ({ end }) => <Amount of={end} /> },
    {
      title: "Offsets",
      sort: "records",
      number: true,
      wide: true,
      cell: ({ partition, start, end }) => {
        if (start === null || end === null) return <None />;
        if (!may.read || start === end) return <Amount of={end - start} />;
        return <a href={topicHref(topic.name, "records", { partition })}>{count(end - start)}</a>;
      },
    },
    {
      title: topic.tier ? "Local" : "Size",
      sort: "bytes",
      number: true,
      wide: true,
      cell: (row) => <Amount of={row.bytes} as={bytes} />,
    },
    ...(topic.tier ? TIER_COLUMNS : []),
    ...(useSession().allowsChanges ? [move] : []),
  ];
  return (
    <Card title="Partitions" note="A replica that is not in sync is struck out.">
      <Table
        label="Partitions"
        rows={partitions.rows}
        rowKey={(row) => row.partition}
        columns={columns}
        order={order}
      />
      <Pager of={partitions} />
    </Card>
  );
}

function Health({ topic, partition, health, reason }: PartitionRow & { topic: string }) {
  return (
    <>
      <Badge tone={HEALTH_TONES[health]}>{health}</Badge>{" "}
      {health !== "healthy" && (
        <span class="text reason">
          <span class="wide">{reason}. </span>
          <a href={partitionHref(topic, partition)} aria-label={`Why? Partition ${partition}`}>
            Why?
          </a>
        </span>
      )}
    </>
  );
}

function Replicas({ replicas, isr }: Pick<PartitionRow, "replicas" | "isr">) {
  return (
    <span class="replicas">
      {replicas.map((id) => (
        <span key={id} class={isr.includes(id) ? "" : "behind"}>
          {id}
          <span class="unseen">{isr.includes(id) ? " in sync " : " not in sync "}</span>
        </span>
      ))}
    </span>
  );
}
