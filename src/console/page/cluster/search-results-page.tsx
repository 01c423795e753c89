/** The results of the header's search: matching topics and groups, and links to search topics for a record key. */
import type { GroupsView } from "../../../protocol/reports/group-view-types.js";
import type { Paged } from "../../../protocol/reports/common-view-types.js";
import type { TopicsView } from "../../../protocol/reports/topic-view-types.js";
import { GroupTable } from "../groups/group-table.js";
import { count } from "../kit/format.js";
import { Card, Loaded, Page } from "../kit/components.js";
import { href, topicHref, useParam } from "../kit/route.js";
import { useView } from "../kit/use-polled-data.js";
import { TopicTable } from "../topics/topics-page.js";

const SHOWN = 8;
const OFFERED = 24;

export function FindPage() {
  const [search] = useParam("q");
  const topics = useView<TopicsView>("topics", { search, limit: SHOWN, internal: search.startsWith("_") });
  const groups = useView<GroupsView>("groups", { search, limit: SHOWN });
  const largest = useView<TopicsView>("topics", { sort: "records", limit: OFFERED }, { poll: false }).data?.topics;
  const isNoName = topics.data?.topics.total === 0 && groups.data?.groups.total === 0;
  const all = (section: string, found: Paged<unknown> | undefined) =>
    found && found.total > SHOWN && <a href={href([section], { search })}>All {count(found.total)}</a>;
  return (
    <Page
      title={search === "" ? "Find" : `Find “${search}”`}
      lead={isNoName && "No topic or group name contains this text."}
    >
      {topics.data?.topics.total !== 0 && (
        <Card title="Topics" actions={all("topics", topics.data?.topics)}>
          <Loaded view={topics}>{({ topics }) => <TopicTable rows={topics.rows} empty={null} />}</Loaded>
        </Card>
      )}
      {groups.data?.groups.total !== 0 && (
        <Card title="Groups" actions={all("groups", groups.data?.groups)}>
          <Loaded view={groups}>{({ groups }) => <GroupTable rows={groups.rows} empty={null} />}</Loaded>
        </Card>
      )}
      {search !== "" && largest !== undefined && largest.total > 0 && (
        <Card
          title="Records with this key"
          note={largest.total > OFFERED ? "Choose one of the largest topics, or open any other." : "Choose a topic."}
        >
          <div class="row">
            {largest.rows.map(({ name }) => (
              <a key={name} class="chip" href={topicHref(name, "records", { key: search })}>
                {name}
              </a>
            ))}
          </div>
        </Card>
      )}
    </Page>
  );
}
