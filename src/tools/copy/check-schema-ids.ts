/** Checks, before anything is written, that the copied records' schema ids match the target's registry. */
import { listTopicOffsets } from "../../client/admin/list-offsets.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { isDenied, Retriable, UserError } from "../../client/cluster/errors.js";
import { hasRegistry } from "../../client/schemas/cluster-transport.js";
import { counted } from "../../platform/base/plurals.js";
import { someNames } from "../../platform/format/lists.js";
import { SCHEMAS_TOPIC } from "../../protocol/schemas/schemas-topic-name.js";
import { fetchRecords } from "../records/fetch-records.js";
import { emptyTailEnd, noRecordsText } from "./detect-empty-log-tail.js";
import { type Sides, wayOut } from "./partition-copy.js";
import { SchemaSummary } from "./schema-summary.js";
import type { TopicSelection } from "./topic-selection.js";

/**
 * Both clusters' topics must have been looked up.
 *
 * @returns the schema features that the target's registry does not support
 * @throws UserError
 */
export async function checkSchemas(
  { source, target, warn }: Sides,
  selection: TopicSelection,
  { topics, acceptsUnserved }: { readonly topics: ReadonlySet<string>; readonly acceptsUnserved: boolean },
): Promise<readonly string[]> {
  const isCopied = topics.has(SCHEMAS_TOPIC);
  if (!hasSchemas(source) || !(isCopied || (selection.omits(SCHEMAS_TOPIC) && hasSchemas(target)))) return [];
  const [theirs, own] = await Promise.all([summarizeSchemas(source, warn), summarizeSchemas(target, warn)]);
  const conflicts = theirs.conflicts(own, topics);
  if (conflicts.length > 0)
    throw new UserError(
      `nothing was copied: the target has different schemas under the schema ids of ${counted(conflicts.length, "subject")}: ` +
        `${someNames(conflicts)}${wayOut(SCHEMAS_TOPIC)}`,
    );
  const unserved = isCopied ? theirs.unserved() : [];
  if (unserved.length === 0) return [];
  const text = [`${SCHEMAS_TOPIC} uses features that Kontiki's registry does not implement:`, ...unserved].join("\n  ");
  // With Kontiki's registry off, the source's registry can continue to run on the copied topic.
  if (!acceptsUnserved && (await target.anyBroker((broker) => Promise.resolve(hasRegistry(broker)))))
    throw new UserError(`nothing was copied: ${text}\n  --accept-unserved-schemas copies it anyway`);
  warn(text);
  return unserved;
}

const hasSchemas = (side: ClusterClient): boolean => side.partitionCount(SCHEMAS_TOPIC) > 0;

export async function summarizeSchemas(side: ClusterClient, warn: Sides["warn"]): Promise<SchemaSummary> {
  const summary = new SchemaSummary();
  try {
    if (hasSchemas(side)) await readSchemas(side, summary);
  } catch (error) {
    if (!isDenied(error)) throw error;
    warn(`${side.name}: this user is not authorized to read ${SCHEMAS_TOPIC}, so its schemas are not checked`);
  }
  return summary;
}

async function readSchemas(side: ClusterClient, summary: SchemaSummary): Promise<void> {
  const partitionRef = { topic: SCHEMAS_TOPIC, topicId: side.topicId(SCHEMAS_TOPIC), partition: 0 };
  let [from, end] = [0, Infinity];
  const readMore = () =>
    side.atLeader(partitionRef, async (leader) => {
      const [fetched] = await fetchRecords(leader, [{ ...partitionRef, from, end }], true);
      const before = from;
      if (fetched?.error === "out-of-range")
        from = (await listTopicOffsets(leader, SCHEMAS_TOPIC, [0], "earliest")).get(0) ?? from;
      else if (fetched?.error != null) throw fetched.error;
      else end = Math.min(end, fetched?.logEnd ?? end);
      for (const { records, next } of fetched?.batches ?? []) {
        for (const { key, value } of records) summary.add(key, value);
        from = next;
      }
      if (from > before || from >= end) return;
      const tailEnd = await emptyTailEnd(leader, partitionRef, from);
      if (tailEnd === null) throw new Retriable(noRecordsText(partitionRef, from));
      from = tailEnd;
    });
  while (from < end) await side.withRetries(partitionRef, readMore);
}
