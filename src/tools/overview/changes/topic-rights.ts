/** Previews ask for the user's rights, so that nobody confirms a change that is then refused. */
import type { Operation } from "../../../protocol/security/acl/operation.js";
import type { TopicDescription } from "../../../client/admin/topics.js";
import { isAuthorized } from "../../../client/cluster/authorized-operations.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { permissionOn } from "../../../client/cluster/refusals.js";
import { existingTopic } from "../../cluster/topics.js";
import { denial } from "../forms.js";

/** @param verb is followed by the topic, such as "add partitions to". @throws UserError unless it exists, and this user may do that */
export async function permittedTopic(
  client: KafkaClient,
  name: string,
  operation: Operation,
  verb: string,
): Promise<TopicDescription> {
  const topic = await existingTopic(client, name, `cannot ${verb} topic ${name}`, "with-rights");
  if (isAuthorized(topic.rights, operation)) return topic;
  throw denial(`you are not authorized to ${verb} topic ${name}`, permissionOn(client, { topic: name }, operation));
}
