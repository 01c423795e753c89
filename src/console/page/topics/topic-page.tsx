/** The page for one topic: partitions, traffic, records and settings. */
import type { PartitionSort, TopicRow, TopicView } from "../../../protocol/reports/topic-view-types.js";
import { MoveTopic } from "../changes/move-replicas.js";
import { AddPartitions, DeleteTopic, EmptyTopic } from "../changes/topic-edit-dialogs.js";
import { TrafficCharts } from "../cluster/traffic.js";
import { GroupTable } from "../groups/group-table.js";
import { ago, bytes, count, plural } from "../kit/format.js";
import { useList } from "../kit/list-filter-controls.js";
import { Card, Empty, Loaded, Notice, Page, Tabs } from "../kit/components.js";
import { href, topicHref, useParam } from "../kit/route.js";
import { useView } from "../kit/use-polled-data.js";
import { Advice, Gaps } from "../kit/links-and-labels.js";
import { RecordsTab } from "../records/records-tab.js";
import { Partitions } from "./partitions.js";
import { Settings } from "./settings.js";

const TABS = [
  ["Overview", undefined],
  ["Records", "records"],
  ["Settings", "settings"],
] as const;

export function TopicPage({ name, tab }: { name: string; tab: string | undefined }) {
  const shown = TABS.find(([, one]) => one === tab)?.[1];
  const { query, order } = useList<PartitionSort>("health", ["partition", "leader"]);
  const [span] = useParam("span");
  const view = useView<TopicView>("topic", { name, ...(shown === undefined && { ...query, span: span || null }) });
  return (
    <Page
      title={name}
      crumbs={[["Topics", href(["topics"])]]}
      actions={view.data && <Actions {...view.data.topic} />}
      lead={view.data ? summary(view.data) : "\u00a0"}
    >
      <Tabs label="Topic" tabs={TABS} shown={shown} hrefOf={(one) => topicHref(name, one)} />
      <Loaded view={view}>
        {(data) => {
          if (shown === "records") return <RecordsTab topic={name} partitions={data.topic.partitions} />;
          if (shown === "settings") return <Settings topic={name} settings={data.settings} />;
          const traffic = <TrafficCharts key="traffic" traffic={data.traffic} />;
          const partitions = <Partitions key="partitions" view={data} order={order} />;
          return (
            <>
              <Gaps of={data.gaps} />
              {data.notes.map((note) => (
                <Notice>
                  <Advice text={note} />
                </Notice>
              ))}
              {data.topic.unhealthy > 0 ? [partitions, traffic] : [traffic, partitions]}
              <Readers {...data} />
              {data.lastChange && (
                <Card title="Last change" note={ago(data.atMs - data.lastChange.atMs)}>
                  <p>{data.lastChange.text}</p>
                </Card>
              )}
            </>
          );
        }}
      </Loaded>
    </Page>
  );
}

/** The only action offered for internal topics is replica reassignment. */
function Actions({ name, partitions, isInternal }: TopicRow) {
  if (isInternal) return <MoveTopic topic={name} />;
  return (
    <>
      <AddPartitions topic={name} partitions={partitions} />
      <MoveTopic topic={name} />
      <EmptyTopic topic={name} />
      <DeleteTopic topic={name} />
    </>
  );
}

function summary({ topic }: TopicView): string {
  return [
    `${plural(topic.partitions, "partition")} with ${plural(topic.replicationFactor, "replica")}`,
    topic.unhealthy > 0 && `${count(topic.unhealthy)} not healthy`,
    topic.records !== null && plural(topic.records, "offset"),
    topic.bytes !== null && `${bytes(topic.bytes)}${topic.tier ? " local" : ""}`,
    topic.tier !== undefined && `${bytes(topic.tier.remoteBytes)} in the bucket`,
  ]
    .filter((part) => part !== false)
    .join(" · ");
}

function Readers({ groups }: TopicView) {
  const empty = (
    <Empty title="No group has committed offsets in this topic">
      Start a consumer with a <code>group.id</code>: its group appears here, with its lag.
    </Empty>
  );
  return (
    <Card title="Groups" note={groups.length > 0 && "with their lag in this topic"}>
      <GroupTable rows={groups} empty={empty} />
    </Card>
  );
}
