/** The page that lists the topics, and its table. */
import type { ComponentChildren } from "preact";
import type { TopicSort, TopicsView, TopicRow } from "../../../protocol/reports/topic-view-types.js";
import { CreateTopic } from "../changes/create-topic.js";
import { byteRate } from "../cluster/traffic.js";
import { plural, bytes, count } from "../kit/format.js";
import { Filter, Pager, Toggle, useList } from "../kit/list-filter-controls.js";
import { Command, Empty, Loaded, Page, Badge } from "../kit/components.js";
import { href, useRoute } from "../kit/route.js";
import { useSession } from "../kit/session.js";
import { type Column, type Order, Table } from "../kit/table.js";
import { useView } from "../kit/use-polled-data.js";
import { Gaps, Amount, HEALTH_TONES, TopicLink } from "../kit/links-and-labels.js";

export function TopicsPage() {
  const params = useRoute().query;
  const { query, order } = useList<TopicSort>("name", ["name"]);
  const unhealthy = params.has("unhealthy");
  const view = useView<TopicsView>("topics", { ...query, unhealthy, internal: params.has("internal") });
  const empty = params.has("search") || unhealthy ? <NoMatch /> : <NoTopics />;
  return (
    <Page title="Topics" actions={<CreateTopic />}>
      <div class="card">
        <div class="row">
          <Filter label="Filter by name" />
          <Toggle param="unhealthy">Only unhealthy</Toggle>
          <Toggle param="internal">Include internal</Toggle>
          <span class="muted total" role="status">
            {view.data && plural(view.data.topics.total, "topic")}
          </span>
        </div>
        <Loaded view={view}>
          {({ topics, gaps }) => (
            <>
              <Gaps of={gaps} />
              <TopicTable rows={topics.rows} order={order} empty={empty} />
              <Pager of={topics} />
            </>
          )}
        </Loaded>
      </div>
    </Page>
  );
}

const NoMatch = () => (
  <Empty title="No topic matches">
    <a href={href(["topics"])}>Show all topics</a>
  </Empty>
);

function NoTopics() {
  const { user } = useSession();
  return (
    <Empty title={user === null ? "No topics yet" : `No topics that ${user} may describe`}>
      {user === null ? "Create one." : "Create one, or ask an administrator for access."}
      <Command text="kontiki topics create orders" />
    </Empty>
  );
}

const IN_BUCKET: Column<TopicRow> = {
  title: "In bucket",
  number: true,
  wide: true,
  cell: ({ tier }) => <Amount of={tier?.remoteBytes} as={bytes} />,
};

const COLUMNS: readonly Column<TopicRow>[] = [
  { title: "Topic", sort: "name", cell: ({ name }) => <TopicLink name={name} /> },
  {
    title: "Health",
    sort: "health",
    cell: ({ health }) => <Badge tone={HEALTH_TONES[health]}>{health}</Badge>,
  },
  { title: "Partitions", sort: "partitions", number: true, wide: true, cell: ({ partitions }) => count(partitions) },
  { title: "Replicas", number: true, wide: true, cell: ({ replicationFactor }) => replicationFactor },
  { title: "Offsets", sort: "records", number: true, wide: true, cell: ({ records }) => <Amount of={records} /> },
  { title: "Size", sort: "bytes", number: true, cell: (row) => <Amount of={row.bytes} as={bytes} /> },
  IN_BUCKET,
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
  const columns = COLUMNS.filter((column) => column !== IN_BUCKET || props.rows.some(({ tier }) => tier));
  return <Table label="Topics" rowKey={({ name }) => name} columns={columns} {...props} />;
}
