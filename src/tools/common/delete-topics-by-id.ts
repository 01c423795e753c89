/** Deletes topics by id, so that a topic that was recreated after the user's confirmation prompt is not deleted. */
import { NO_UUID, type Uuid } from "../../platform/base/branded-id-types.js";
import type { Result } from "../../client/admin/results.js";
import { canDeleteById, deleteTopics, describeTopic, type TopicOptions } from "../../client/admin/topics.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";

const RECREATED =
  "the topic was deleted and created again after its records were counted; the new topic was not deleted";

/** A topic is deleted by name if its id is unknown: Kafka before 2.8 has none, and a user may lack Describe. */
export async function deleteTopicsById(
  client: KafkaClient,
  topics: readonly { readonly name: string; readonly id: Uuid | undefined }[],
  options: Pick<TopicOptions, "timeoutMs"> = {},
): Promise<readonly Result[]> {
  const targets = topics.map(({ name, id = NO_UUID }) => (id !== NO_UUID && canDeleteById(client) ? { id } : name));
  const results = [...(await deleteTopics(client, targets, options))];
  for (const [i, { name, id }] of topics.entries()) {
    if (results[i]?.error !== "UNKNOWN_TOPIC_ID") continue;
    const now = await describeTopic(client, name);
    const isGone = now.id === NO_UUID || now.id === id; // the broker may not have learned of the deletion yet
    results[i] = isGone
      ? { error: "UNKNOWN_TOPIC_OR_PARTITION", message: null }
      : { error: "UNKNOWN_TOPIC_ID", message: RECREATED };
  }
  return results;
}
