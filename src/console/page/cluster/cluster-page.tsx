/** The cluster overview page. */
import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { Overview, Trouble } from "../../../protocol/reports/cluster-overview-types.js";
import { Why } from "../groups/group-table.js";
import { NoGroups } from "../groups/groups-page.js";
import { count, plural } from "../kit/format.js";
import { Card, Loaded, Page, Sign, Time, HealthSummary } from "../kit/components.js";
import { href, useParam } from "../kit/route.js";
import { Table } from "../kit/table.js";
import { useView } from "../kit/use-polled-data.js";
import { Advice, Amount, capitalized, Gaps, GroupLink, HEALTH_TONES, PartitionLink } from "../kit/links-and-labels.js";
import { Nodes } from "./nodes.js";
import { TrafficCharts } from "./traffic.js";
import { partitionHealthText } from "./partition-health-text.js";

export function ClusterPage() {
  const [span] = useParam("span");
  // Requests do not wait for the slower lag diagnosis until the page has shown a lagging group.
  const [quick, setQuick] = useState(true);
  const view = useView<Overview>("overview", { span: span || null, quick });
  const { data } = view;
  useEffect(() => setQuick(quick && (data?.lagging.length ?? 0) === 0), [data]);
  const asOf = data && (
    <small class="muted">
      <span class="mono">{data.clusterId}</span> · as of <Time atMs={data.atMs} />
    </small>
  );
  return (
    <Page title="Cluster" actions={asOf}>
      <Loaded view={view}>
        {(overview) => (
          <>
            <Health {...overview} />
            <Gaps of={overview.gaps} />
            {overview.nodes.length > 0 && (
              <>
                <Tiles {...overview} />
                <Lagging {...overview} />
                <TrafficCharts traffic={overview.traffic} />
                <Nodes nodes={overview.nodes} />
              </>
            )}
          </>
        )}
      </Loaded>
    </Page>
  );
}

function Health({ verdict, troubles, partitions, coordination, nodes, topics }: Overview) {
  const hasNoLeader = nodes.length === 0 || (coordination.kind !== "unknown" && coordination.leader === null);
  const isGrave = partitions.offline + partitions.impaired > 0 || hasNoLeader;
  return (
    <HealthSummary tone={verdict.healthy ? "good" : isGrave ? "bad" : "warn"} sentence={capitalized(verdict.sentence)}>
      {troubles.length > 0 && (
        <ul>
          {troubles.map((trouble) => (
            <TroubleLine key={trouble.reason} {...trouble} />
          ))}
        </ul>
      )}
      {verdict.notes.map((note) => (
        <Advice text={note} />
      ))}
      {verdict.healthy && topics === 0 && <Advice text={'create a topic with "kontiki topics create orders"'} />}
    </HealthSummary>
  );
}

function TroubleLine({ reason, codes, count: all, partitions }: Trouble) {
  return (
    <li>
      {capitalized(partitionHealthText({ reason, codes }))}. See why:{" "}
      {partitions.map((one, i) => (
        <span key={`${one.topic}-${one.partition}`}>
          {i > 0 && ", "}
          <PartitionLink {...one} />
        </span>
      ))}
      {all > partitions.length && (
        <>
          {" and "}
          <a href={href(["topics"], { unhealthy: true })}>{count(all - partitions.length)} more</a>
        </>
      )}
    </li>
  );
}

const HEALTHS = ["offline", "impaired", "degraded", "healthy"] as const;

function Tiles({ nodes, coordination, topics, partitions, groups, lag }: Overview) {
  const brokers = nodes.filter(({ state }) => state !== null);
  const up = brokers.filter(({ state }) => state === "up").length;
  const present = HEALTHS.filter((health) => partitions[health] > 0);
  return (
    <div class="tiles">
      <Tile name="Brokers up" value={`${up} of ${brokers.length}`} to={href(["quorum"])}>
        {capitalized(coordination.text)}
      </Tile>
      <Tile name="Topics" value={count(topics)} to={href(["topics"], { internal: true })}>
        internal ones included
      </Tile>
      <Tile
        name="Available partitions"
        value={`${count(partitions.healthy + partitions.degraded)} of ${count(partitions.total)}`}
        to={href(["topics"], { unhealthy: partitions.healthy < partitions.total })}
      >
        <span class="shares" aria-hidden="true">
          {present.map((health) => (
            <span key={health} class={HEALTH_TONES[health]} style={{ flexGrow: `${partitions[health]}` }} />
          ))}
        </span>
        {partitions.total > 0 && partitions.healthy === partitions.total && "all healthy"}
        {present
          .filter((health) => health !== "healthy")
          .map((health) => (
            <span key={health} class="share">
              <Sign tone={HEALTH_TONES[health]} /> {count(partitions[health])} {health}
            </span>
          ))}
      </Tile>
      <Tile name="Lag" value={count(lag)} to={href(["groups"])}>
        records, in {plural(groups, "group")}
      </Tile>
    </div>
  );
}

function Tile(props: { name: string; value: string; to: string; children: ComponentChildren }) {
  return (
    <a class="card tile" href={props.to}>
      <small>{props.name}</small>
      <strong>{props.value}</strong>
      <small>{props.children}</small>
    </a>
  );
}

function Lagging({ lagging, groups }: Overview) {
  const max = Math.max(1, ...lagging.map(({ lag }) => lag ?? 0));
  const empty = groups > 0 ? <p class="muted">No group lags.</p> : <NoGroups />;
  // Briefly lagging groups appear and disappear. Reserve their rows so that the layout does not shift on each poll.
  const maxRows = useRef(0);
  maxRows.current = Math.max(maxRows.current, lagging.length);
  return (
    <div class="steady" style={{ "--rows": `${maxRows.current}` }}>
      <Card title="Groups that lag most" actions={groups > 0 && <a href={href(["groups"])}>All groups</a>}>
        <Table
          kind="lagging"
          label="Groups that lag most"
          rows={lagging}
          rowKey={({ name }) => name}
          empty={empty}
          columns={[
            { title: "Group", cell: ({ name }) => <GroupLink name={name} /> },
            {
              title: "Lag",
              number: true,
              cell: ({ lag }) => (
                <span class="metered">
                  <span class="meter wide" aria-hidden="true">
                    <span style={{ width: `${(100 * (lag ?? 0)) / max}%` }} />
                  </span>
                  <Amount of={lag} />
                </span>
              ),
            },
            {
              title: "Why",
              cell: (group) => <Why {...group} />,
            },
          ]}
        />
      </Card>
    </div>
  );
}
