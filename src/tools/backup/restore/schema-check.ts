/** Checks, before anything is written, that the restored records' schema ids match the cluster's registry. */
import type { ClusterClient } from "../../../client/cluster/cluster-client.js";
import { UserError } from "../../../client/cluster/errors.js";
import { counted } from "../../../platform/base/plurals.js";
import { someNames } from "../../../platform/format/lists.js";
import { eachRecord } from "../../../protocol/records/record-reader.js";
import { SCHEMAS_TOPIC } from "../../../protocol/schemas/schemas-topic-name.js";
import { SchemaSummary } from "../../copy/schema-summary.js";
import { summarizeSchemas } from "../../copy/check-schema-ids.js";
import { encodeAgain } from "../../schemas/schema-id-warnings.js";
import { CorruptBackupError, type Manifest } from "../manifest.js";
import type { Store } from "../store/store.js";
import { restoreAgain } from "./suggested-commands.js";
import { committedBatches, type Cut } from "./committed-batches.js";
import type { LocatedRestoreOptions, TopicPlan } from "./types.js";

interface Context {
  readonly manifest: Manifest;
  readonly options: LocatedRestoreOptions;
  readonly there: ReadonlySet<string | null>;
  readonly warn: (text: string) => void;
}

/** @returns notes @throws UserError if a restored topic's schema id refers to a different schema in the cluster */
export async function checkSchemas(
  side: ClusterClient,
  store: Store,
  topics: readonly TopicPlan[],
  { manifest, options, there, warn }: Context,
): Promise<readonly string[]> {
  const restored = topics.find(({ name }) => name === SCHEMAS_TOPIC);
  if (restored !== undefined) {
    // Skip the scan when resuming, because a standby resumes often and should read only new data.
    const summary = await summarizeBackup(store, restored.action === "resume" ? [] : restored.cuts, warn);
    return summary.unserved().map((text) => `Kontiki's registry cannot serve all of ${SCHEMAS_TOPIC}: it has ${text}`);
  }
  const stored = manifest.topics.find(({ name }) => name === SCHEMAS_TOPIC);
  const isOther = stored !== undefined && there.has(SCHEMAS_TOPIC) && stored.id !== side.topicId(SCHEMAS_TOPIC);
  if (!isOther || topics.length === 0 || options.acceptSchemaConflicts === true) return [];

  const logs = manifest.logs.filter(({ topic }) => topic === SCHEMAS_TOPIC);
  const cuts = logs.map((log) => ({ log, untilMs: Infinity, end: log.end }));
  const [theirs, own] = [await summarizeBackup(store, cuts, warn), await summarizeSchemas(side, warn)];
  const conflicts = theirs.conflicts(own, new Set(topics.map((topic) => topic.stored.name)));
  if (conflicts.length === 0) return [];
  const lines = [
    `nothing was restored: this cluster has different schemas under the schema ids of ${counted(conflicts.length, "subject")}: ${someNames(conflicts)}`,
    `consumers would fail or read wrong values: restore the topics with ${SCHEMAS_TOPIC} into a cluster that has no schemas`,
    encodeAgain("that cluster"),
    `${restoreAgain(options, { acceptSchemaConflicts: true })} restores the records with their original schema ids anyway`,
  ];
  throw new UserError(lines.join("\n  "));
}

async function summarizeBackup(store: Store, cuts: readonly Cut[], warn: Context["warn"]): Promise<SchemaSummary> {
  const summary = new SchemaSummary();
  try {
    for (const cut of cuts)
      for await (const { batches } of committedBatches(store, cut, cut.log.start))
        for (const { bytes } of batches) for (const { key, value } of eachRecord(bytes)) summary.add(key, value);
  } catch (error) {
    // A corrupt file must not prevent the restore of other topics.
    if (!(error instanceof CorruptBackupError)) throw error;
    warn(`not all schemas of the backup are checked: ${error.message}`);
  }
  return summary;
}
