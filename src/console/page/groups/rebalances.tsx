import type { Rebalance, Rebalances } from "../../../protocol/reports/rebalance-history-types.js";
import { count, duration } from "../kit/format.js";
import { Badge, Card, Empty, Time } from "../kit/components.js";
import { type Column, Table } from "../kit/table.js";
import { marked } from "../kit/escaped-text.js";
import { AwaitedMembers } from "./members.js";

const COLUMNS: readonly Column<Rebalance>[] = [
  { title: "Began", cell: ({ startedMs }) => <Time atMs={startedMs} /> },
  { title: "Cause", cell: (rebalance) => <Causes {...rebalance} /> },
  {
    title: "Took",
    number: true,
    cell: ({ tookMs }) => (tookMs === null ? <Badge tone="warn">in progress</Badge> : duration(tookMs)),
  },
  { title: "Members", number: true, wide: true, cell: ({ members }) => count(members) },
  { title: "Generation", number: true, wide: true, cell: ({ generation }) => count(generation) },
];

export function RebalanceList({ of }: { of: Rebalances | null }) {
  if (of === null)
    return (
      <Card title="Rebalances">
        <Empty title="Rebalance history is unavailable">The coordinator runs an older build, or did not respond.</Empty>
      </Card>
    );
  const note = (
    <>
      The last twenty since <Time atMs={of.sinceMs} />, when this coordinator took over.
    </>
  );
  return (
    <Card title="Rebalances" note={note}>
      <AwaitedMembers of={of.members} />
      <Table
        label="Rebalances"
        rows={of.rebalances}
        rowKey={({ startedMs, generation }) => `${startedMs} ${generation}`}
        columns={COLUMNS}
        empty={<Empty title="No rebalance in that time" />}
      />
    </Card>
  );
}

function Causes({ causes: [first, ...later], causesLeftOut, waitedFor }: Rebalance) {
  return (
    <>
      <span class="text">{marked(first?.text)}</span>
      {causesLeftOut > 0 && <span class="below">then {count(causesLeftOut)} more</span>}
      {later.map(({ text }) => (
        <span class="below">then {marked(text)}</span>
      ))}
      {waitedFor !== null && <span class="below">waited for {marked(waitedFor)}</span>}
    </>
  );
}
