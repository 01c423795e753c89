import type { GroupView, MemberRow } from "../../../protocol/reports/group-view-types.js";
import type { Awaited, MemberActivity, Rebalances } from "../../../protocol/reports/rebalance-history-types.js";
import { recordRate } from "../cluster/traffic.js";
import { ago, count, duration } from "../kit/format.js";
import { Badge, Card, Empty, Notice } from "../kit/components.js";
import { type Column, Table } from "../kit/table.js";
import { marked } from "../kit/escaped-text.js";
import { Amount, None, ranges, TopicLink } from "../kit/links-and-labels.js";

const AWAITED: { readonly [what in Awaited]: string } = {
  join: "to rejoin",
  assign: "to send the assignment",
  revoke: "to revoke partitions",
  heartbeat: "to fetch its new partitions",
  return: "to reconnect",
};
const MAX_AWAITED = 10;

export function Members({ group, members, rebalances }: GroupView & { rebalances: Rebalances | null }) {
  const activities = new Map(rebalances?.members.map((one) => [one.memberId, one]));
  const since = (id: string, field: "lastHeartbeatMs" | "lastCommitMs") => {
    const atMs = activities.get(id)?.[field] ?? null;
    return atMs === null || rebalances === null ? <None /> : ago(rebalances.nowMs - atMs);
  };
  const activity: readonly Column<MemberRow>[] = [
    {
      title: "Records",
      number: true,
      wide: true,
      cell: ({ id }) => <Amount of={activities.get(id)?.recordsPerSecond} as={recordRate} />,
    },
    { title: "Last commit", number: true, wide: true, cell: ({ id }) => since(id, "lastCommitMs") },
    { title: "Last heartbeat", number: true, wide: true, cell: ({ id }) => since(id, "lastHeartbeatMs") },
  ];
  const columns: readonly Column<MemberRow>[] = [
    {
      title: "Member",
      cell: ({ id, name }) => (
        <>
          <strong class="text" title={id}>
            {marked(name)}
          </strong>{" "}
          {activities.get(id)?.awaited && <Badge tone="warn">awaited</Badge>}
        </>
      ),
    },
    { title: "Holds", cell: (member) => <Holdings {...member} /> },
    ...(rebalances === null || group.type === "share" ? [] : activity),
    { title: "Lag", number: true, cell: ({ lag }) => <Amount of={lag} /> },
  ];
  return (
    <Card title="Members" note={group.members > members.length && `the ${members.length} that lag most`}>
      <AwaitedMembers of={rebalances?.members ?? []} />
      <Table
        label="Members"
        rows={members}
        rowKey={({ id }) => id}
        columns={columns}
        empty={<Empty title="No members">Start a consumer with this group id: it resumes at the offsets below.</Empty>}
      />
    </Card>
  );
}

export function AwaitedMembers({ of }: { of: readonly MemberActivity[] }) {
  const lines = of.flatMap(({ member, awaited, removedInMs }) => {
    if (awaited === null) return [];
    const removal = removedInMs === null ? "" : `; the member will be removed in ${duration(removedInMs)}`;
    return `The rebalance waits for ${member} ${AWAITED[awaited]}${removal}.`;
  });
  if (lines.length === 0) return null;
  const more =
    lines.length > MAX_AWAITED ? [`The rebalance also waits for ${count(lines.length - MAX_AWAITED)} more.`] : [];
  return <Notice tone="warn">{[...lines.slice(0, MAX_AWAITED), ...more].join("\n")}</Notice>;
}

function Holdings({ holds, partitionCount, tasks }: MemberRow) {
  const more = partitionCount - holds.reduce((sum, { partitions }) => sum + partitions.length, 0);
  return (
    <>
      {holds.length === 0 && <span class="muted">nothing</span>}
      {holds.map(({ topic, partitions }) => (
        <div key={topic}>
          <TopicLink name={topic} /> {ranges(partitions)}
        </div>
      ))}
      {more > 0 && <span class="below">and {count(more)} more</span>}
      {tasks !== null && <span class="below">active tasks: {tasks.active.join(", ") || "none"}</span>}
      {tasks !== null && tasks.standby.length > 0 && <span class="below">standby: {tasks.standby.join(", ")}</span>}
    </>
  );
}
