import type { Explanation } from "../../../protocol/reports/diagnosis-types.js";
import { Loaded, Page } from "../kit/components.js";
import { href, topicHref } from "../kit/route.js";
import { useView } from "../kit/use-polled-data.js";
import { Explained, EXPLAIN_EVERY_MS } from "./diagnosis-view.js";

/** @param partition the raw text from the URL, which the server validates */
export function PartitionPage({ topic, partition }: { topic: string; partition: string }) {
  const view = useView<Explanation>("explain-partition", { topic, partition }, { everyMs: EXPLAIN_EVERY_MS });
  return (
    <Page
      title={`Partition ${partition}`}
      crumbs={[
        ["Topics", href(["topics"])],
        [topic, topicHref(topic)],
      ]}
      actions={<a href={topicHref(topic, "records", { partition })}>View records</a>}
    >
      <Loaded view={view}>{(explanation) => <Explained {...explanation} />}</Loaded>
    </Page>
  );
}
