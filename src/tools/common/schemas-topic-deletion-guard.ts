/**
 * Deleting records of `_schemas` makes other topics' records undecodable, so it requires the separate
 * `--delete-schemas` option.
 */
import { counted } from "../../platform/base/plurals.js";
import { someNames } from "../../platform/format/lists.js";
import { SCHEMAS_TOPIC } from "../../protocol/schemas/schemas-topic-name.js";
import { describeTopic } from "../../client/admin/topics.js";
import { withClusterClient } from "../../client/cluster/cluster-client.js";
import { nullOnError, UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { clusterTransport } from "../../client/schemas/cluster-transport.js";
import { RegistryClient } from "../../client/schemas/registry-client.js";
import { countRecords, lossText } from "./topic-deletion-record-counts.js";

export interface SchemaConsent {
  readonly deleteSchemas?: boolean | undefined;
}

/**
 * Describes the schemas that would be lost with a topic's records. Confluent's registry and Karapace use the same
 * topic, so the check does not depend on the built-in registry.
 *
 * @param effect what happens to the schemas, such as "this deletes them"
 * @returns null unless the topic is `_schemas` and may have records
 */
export async function schemaLoss(
  client: KafkaClient,
  topic: string,
  effect = "this deletes them",
): Promise<string | null> {
  if (topic !== SCHEMAS_TOPIC) return null;
  if ((await describeTopic(client, topic)).error === "UNKNOWN_TOPIC_OR_PARTITION") return null;
  return withClusterClient(client, async (cluster) => {
    const [loss] = await countRecords(cluster, [topic]);
    const hasLeader = loss?.uncountedPartitions === 0;
    if (hasLeader && loss.records === 0) return null;
    const registry = new RegistryClient(clusterTransport(cluster));
    // Soft-deleted subjects count, because their ids are still served.
    const subjects = (hasLeader ? await nullOnError(registry.subjects({ deleted: true })) : null) ?? [];
    const amounts = [
      loss === undefined ? "this user is not authorized to count them" : lossText([loss]),
      ...(subjects.length === 0 ? [] : [`${counted(subjects.length, "subject")}: ${someNames(subjects)}`]),
    ];
    return `topic ${topic} stores the schemas of the schema registry (${amounts.join("; ")}), and ${effect}: records that use a deleted schema can no longer be decoded`;
  });
}

/** `_schemas` is compacted, so a produced record can overwrite a schema version or a registry setting. */
export const schemaLossByWriting = (client: KafkaClient, topic: string): Promise<string | null> =>
  schemaLoss(client, topic, "a record with an existing key replaces or deletes a schema");

export const withSchemaAdvice = (loss: string): string => `${loss}; add --delete-schemas to proceed`;

/**
 * Requires `--delete-schemas` if schemas would be lost. A dry run only mentions the option.
 * @returns the warnings to show
 * @throws UserError
 */
export function requireSchemaConsent(
  loss: string | null,
  { deleteSchemas = false, dryRun = false }: SchemaConsent & { readonly dryRun?: boolean | undefined },
): readonly string[] {
  if (loss === null) return [];
  if (deleteSchemas) return [loss];
  if (dryRun) return [withSchemaAdvice(loss)];
  throw new UserError(`${withSchemaAdvice(loss)}; nothing was changed`);
}
