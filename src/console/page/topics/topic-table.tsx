import type { ComponentChildren } from "preact";
import type { TopicRow } from "../../../protocol/reports/topics.js";
import { byteRate } from "../cluster/traffic.js";
import { bytes, count } from "../kit/format.js";
import { Badge } from "../kit/parts.js";
import { type Column, type Order, Table } from "../kit/table.js";
import { Amount, HEALTH_TONES, TopicLink } from "../kit/words.js";

const COLUMNS: readonly Column<TopicRow>[] = [
  { title: "Topic", sort: "name", cell: ({ name }) => <TopicLink name={name} /> },
  {
    title: "Health",
    sort: "health",
    cell: ({ health }) => <Badge tone={HEALTH_TONES[health]}>{health}</Badge>,
  },
  { title: "Partitions", sort: "partitions", number: true, wide: true, cell: ({ partitions }) => count(partitions) },
  { title: "Replicas", number: true, wide: true, cell: ({ replicationFactor }) => replicationFactor },
  { title: "Records", sort: "records", number: true, wide: true, cell: ({ records }) => <Amount of={records} /> },
  { title: "Size", sort: "bytes", number: true, cell: (row) => <Amount of={row.bytes} as={bytes} /> },
  {
    title: "In",
    sort: "bytesIn",
    number: true,
    wide: true,
    cell: ({ rates }) => <Amount of={rates?.bytesIn} as={byteRate} />,
  },
  {
    title: "Out",
    sort: "bytesOut",
    number: true,
    wide: true,
    cell: ({ rates }) => <Amount of={rates?.bytesOut} as={byteRate} />,
  },
];

export function TopicTable(props: { rows: readonly TopicRow[]; empty: ComponentChildren; order?: Order }) {
  return <Table label="Topics" rowKey={({ name }) => name} columns={COLUMNS} {...props} />;
}
