import type { TopicSort, TopicsView } from "../../../protocol/reports/topics.js";
import { CreateTopic } from "../changes/create-topic.js";
import { plural } from "../kit/format.js";
import { Filter, Pager, Toggle, useList } from "../kit/list.js";
import { Loaded } from "../kit/loaded.js";
import { Command, Empty, Page } from "../kit/parts.js";
import { href, useRoute } from "../kit/route.js";
import { useSession } from "../kit/session.js";
import { useView } from "../kit/use-view.js";
import { Gaps } from "../kit/words.js";
import { TopicTable } from "./topic-table.js";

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
          <Toggle param="internal">Also internal</Toggle>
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
