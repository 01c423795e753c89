/** Deleting records of `_schemas` makes the records of other topics unreadable, so it needs a consent of its own. */
import { counted } from "../../platform/base/counted.js";
import { someNames } from "../../platform/format/lists.js";
import { SCHEMAS_TOPIC } from "../../protocol/schemas/topic.js";
import { describeTopic } from "../../client/admin/topics.js";
import { withClusterClient } from "../../client/cluster/cluster-client.js";
import { answered, UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { clusterTransport } from "../../client/schemas/cluster-transport.js";
import { RegistryClient } from "../../client/schemas/registry-client.js";
import { countRecords, lossText } from "./loss.js";

export interface SchemaConsent {
  readonly deleteSchemas?: boolean | undefined;
}

/**
 * Says what is lost with the records of a topic. Confluent's registry and Karapace use the same topic, so this does not
 * depend on the cluster's own registry.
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
    const subjects = (hasLeader ? await answered(registry.subjects({ deleted: true })) : null) ?? [];
    const amounts = [
      loss === undefined ? "this user is not authorized to count them" : lossText([loss]),
      ...(subjects.length === 0 ? [] : [`${counted(subjects.length, "subject")}: ${someNames(subjects)}`]),
    ];
    return `topic ${topic} stores the schemas of the schema registry (${amounts.join("; ")}), and ${effect}: records that use a deleted schema can no longer be decoded`;
  });
}

/** The topic is compacted, so any record can replace a version or a setting. */
export const schemaLossByWriting = (client: KafkaClient, topic: string): Promise<string | null> =>
  schemaLoss(client, topic, "a record with an existing key replaces or deletes a schema");

export const withSchemaAdvice = (loss: string): string => `${loss}; add --delete-schemas to proceed`;

/** A dry run continues without consent, and names the option. @returns the lines to show. @throws UserError */
export function requireSchemaConsent(
  loss: string | null,
  { deleteSchemas = false, dryRun = false }: SchemaConsent & { readonly dryRun?: boolean | undefined },
): readonly string[] {
  if (loss === null) return [];
  if (deleteSchemas) return [loss];
  if (dryRun) return [withSchemaAdvice(loss)];
  throw new UserError(`${withSchemaAdvice(loss)}; nothing was changed`);
}
