/** Which view an address means. */
import type { SessionView } from "../../../protocol/reports/session.js";
import { ClusterPage } from "../cluster/cluster-page.js";
import { FindPage } from "../cluster/find-page.js";
import { PartitionPage } from "../explain/partition-page.js";
import { GroupPage } from "../groups/group-page.js";
import { GroupsPage } from "../groups/groups-page.js";
import { Empty, Page } from "../kit/parts.js";
import { PlayerPage } from "../quorum/player-page.js";
import { QuorumPage } from "../quorum/quorum-page.js";
import { TopicPage } from "../topics/topic-page.js";
import { TopicsPage } from "../topics/topics-page.js";

export function viewAt([section, name, tab, partition]: readonly string[], { hasCluster }: SessionView) {
  if (!hasCluster) return <PlayerPage />;
  if (section === undefined) return <ClusterPage />;
  if (section === "quorum") return <QuorumPage />;
  if (section === "find") return <FindPage />;
  if (section === "topics") {
    if (name === undefined || name === "") return <TopicsPage />;
    if (tab === "partitions" && partition) return <PartitionPage key={partition} topic={name} partition={partition} />;
    return <TopicPage name={name} tab={tab} />;
  }
  if (section === "groups") return name === undefined ? <GroupsPage /> : <GroupPage name={name} tab={tab} />;
  return (
    <Page title="No such page">
      <Empty title="The console has nothing at this address">
        Begin at <a href="#/">the cluster</a>.
      </Empty>
    </Page>
  );
}
