/** Checks topic permissions during a preview, so that users do not confirm a change that would be denied. */
import type { Operation } from "../../../protocol/security/acl/operation-and-resource-codes.js";
import type { TopicDescription } from "../../../client/admin/topics.js";
import { isAuthorized } from "../../../client/cluster/authorized-operations.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { permissionOn } from "../../../client/cluster/error-responses.js";
import { existingTopic } from "../../cluster/topics.js";
import { denial } from "../form-parsing-helpers.js";

/**
 * @param verb precedes the topic in error messages, such as "add partitions to"
 * @throws UserError if the topic does not exist or the user is not authorized
 */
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
