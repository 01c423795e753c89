import type { NodeRow } from "../../../protocol/reports/cluster-overview-types.js";
import { bytes } from "../kit/format.js";
import { Badge, Card } from "../kit/components.js";
import { href } from "../kit/route.js";
import { type Column, Table } from "../kit/table.js";
import { Amount, None } from "../kit/links-and-labels.js";
import { byteRate } from "./traffic.js";

const COLUMNS: readonly Column<NodeRow>[] = [
  {
    title: "Node",
    cell: ({ id, state }) =>
      state === "up" ? (
        <a class="id" href={href(["brokers", `${id}`])} aria-label={`Settings of broker ${id}`}>
          {id}
        </a>
      ) : (
        <strong>{id}</strong>
      ),
  },
  {
    title: "Broker",
    cell: ({ state }) => (state === null ? <None /> : <Badge tone={state === "up" ? "good" : "bad"}>{state}</Badge>),
  },
  { title: "Quorum", cell: (node) => <Role {...node} /> },
  {
    title: "Address",
    wide: true,
    cell: ({ address, rack }) => (
      <>
        <span class="mono">{address ?? <None />}</span>
        {rack !== null && <span class="muted"> in {rack}</span>}
      </>
    ),
  },
  { title: "Leads", number: true, wide: true, cell: ({ leaders }) => <Amount of={leaders} /> },
  { title: "Replicas", number: true, wide: true, cell: ({ replicas }) => <Amount of={replicas} /> },
  { title: "In", number: true, wide: true, cell: ({ bytesIn }) => <Amount of={bytesIn} as={byteRate} /> },
  { title: "Out", number: true, wide: true, cell: ({ bytesOut }) => <Amount of={bytesOut} as={byteRate} /> },
  { title: "Disk free", number: true, cell: (node) => <Disk {...node} /> },
];

export function Nodes({ nodes }: { nodes: readonly NodeRow[] }) {
  return (
    <Card title="Nodes" actions={<a href={href(["brokers"])}>Settings of brokers</a>}>
      <Table label="Nodes" rows={nodes} rowKey={({ id }) => id} columns={COLUMNS} />
    </Card>
  );
}

function Role({ role, activity }: NodeRow) {
  if (role === null) return <None />;
  if (role === "leader") return <Badge tone="accent">leader</Badge>;
  return (
    <>
      {role}
      {activity !== null && activity !== "votes" && <span class="below">{activity}</span>}
    </>
  );
}

function Disk({ disk }: NodeRow) {
  if (disk === null) return <None />;
  return (
    <>
      {bytes(disk.freeBytes)}
      <span class="muted wide"> of {bytes(disk.totalBytes)}</span>
    </>
  );
}
