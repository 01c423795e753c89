/** The console's views of the schema registry subjects that the user may read. */
import type { ListQuery } from "../../protocol/reports/common-view-types.js";
import type {
  IdView,
  SubjectRow,
  SubjectsView,
  SubjectVersion,
  SubjectView,
} from "../../protocol/reports/schema-subject-view-types.js";
import { withClusterClient } from "../../client/cluster/cluster-client.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { clusterTransport } from "../../client/schemas/cluster-transport.js";
import { NoRegistry, unlessMissing } from "../../client/schemas/errors.js";
import { RegistryClient, type Version } from "../../client/schemas/registry-client.js";
import { matcher, pageOf } from "./paging.js";

/**
 * Each row requires a request that returns the whole schema. Once this budget is used up, the remaining rows show only
 * the subject name.
 */
const ROWS_BUDGET = { ms: 2_000, bytes: 16 << 20 };

export async function subjectsView(client: KafkaClient, query: ListQuery<"name">): Promise<SubjectsView> {
  const { clock } = client.connectOptions;
  const subjects = await withRegistry(client, async (registry) => {
    const page = pageOf((await registry.subjects()).filter(matcher(query)), (name) => name, query);
    const untilMs = clock.nowMs() + ROWS_BUDGET.ms;
    const rows: SubjectRow[] = [];
    let bytes = 0;
    for (const name of page.rows) {
      const isSpent = bytes > ROWS_BUDGET.bytes || clock.nowMs() > untilMs;
      const latest = isSpent ? null : await unlessMissing(registry.newest(name));
      bytes += latest?.text.length ?? 0;
      rows.push({ name, latest: latest && { version: latest.version, id: latest.id, type: latest.type } });
    }
    return { ...page, rows };
  });
  return { subjects };
}

/** @throws RegistryResponseError if the subject or version does not exist, or the user may not read it */
export async function subjectView(
  client: KafkaClient,
  name: string,
  wanted: { readonly version: Version; readonly against: number | null },
): Promise<SubjectView> {
  const subject = await withRegistry(client, async (registry) => {
    const read = async (which: Version): Promise<SubjectVersion> => {
      const { version, id, type, text, references } = await registry.version(name, which);
      return { version, id, type, references, schema: text };
    };
    const versions = await registry.versions(name);
    const own = await registry.levelOf(name);
    return {
      versions,
      level: own ?? (await registry.defaultLevel()),
      isOwnLevel: own !== null,
      shown: await read(wanted.version === "latest" ? (versions.at(-1) ?? "latest") : wanted.version),
      against: wanted.against === null ? null : await read(wanted.against),
    };
  });
  return { subject };
}

/**
 * Finds a subject version with this schema id, or null if all are deleted.
 * @param subject preferred if several subjects match
 */
export async function versionOfId(client: KafkaClient, id: number, subject: string): Promise<IdView> {
  const all = (await withRegistry(client, (registry) => unlessMissing(registry.versionsOfId(id)))) ?? [];
  return { found: all.find((one) => one.subject === subject) ?? all[0] ?? null };
}

export function withClusterRegistry<T>(client: KafkaClient, run: (registry: RegistryClient) => Promise<T>): Promise<T> {
  return withClusterClient(client, (cluster) => run(new RegistryClient(clusterTransport(cluster))));
}

/** @returns null if the registry is disabled */
async function withRegistry<T>(client: KafkaClient, run: (registry: RegistryClient) => Promise<T>): Promise<T | null> {
  try {
    return await withClusterRegistry(client, run);
  } catch (error) {
    if (error instanceof NoRegistry) return null;
    throw error;
  }
}
