/**
 * A Metadata response silently omits the topics that the user may not describe, so a command that selects topics from
 * that list must first prove that the list is complete.
 */
import { describeAcls } from "../../client/admin/acls.js";
import { hasFailed } from "../../client/admin/results.js";
import { describeTopics } from "../../client/admin/topics.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { errorOf, grantAdvice, permissionOn } from "../../client/cluster/error-responses.js";
import { UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { someNames } from "../../platform/format/lists.js";
import { ANY } from "../../protocol/security/acl/acl.js";

/** Only a wildcard ACL or a super user covers this name, and only a prefixed ACL covers a name that ends with it. */
const PROBE = "kontiki-access-check";
const OR_NAME = "or name the topics with --topic";

export interface WantedTopics {
  includes(name: string): boolean;
  /** Whether a topic that begins with the prefix may be wanted. */
  mayIncludePrefix(prefix: string): boolean;
}

/** @throws UserError if an ACL may hide a wanted topic from this user */
export function requireVisibleTopics(side: ClusterClient, wanted: WantedTopics): Promise<void> {
  return side.anyBroker(async (client) => {
    if ((await deniedAmong(client, [PROBE])).length > 0)
      throw new UserError(
        `this user is not authorized to describe all topics, so some may be hidden${grantAdvice(permissionOn(side, { topic: ANY }, "describe"))}, ${OR_NAME}`,
      );
    const listed = await describeAcls(client, { type: "topic" });
    if (listed.error === "SECURITY_DISABLED") return;
    if (hasFailed(listed)) {
      const right = permissionOn(side, "cluster", "describe");
      throw errorOf("cannot check whether an ACL hides a topic", listed, right).append(`, ${OR_NAME}`);
    }
    // A wildcard does not override a Deny. With allow.everyone.if.no.acl.found, any other user's ACL hides a topic too.
    // The broker evaluates these names, because only it knows the user's principal, its address and the super users.
    const labels = new Map<string, string>();
    for (const { pattern, name } of listed.acls)
      if (pattern === "prefixed" && wanted.mayIncludePrefix(name)) labels.set(`${name}${PROBE}`, `${name}*`);
      else if (pattern === "literal" && name !== ANY && wanted.includes(name)) labels.set(name, name);
    const hidden = (await deniedAmong(client, [...labels.keys()])).map((name) => labels.get(name) ?? name);
    if (hidden.length > 0)
      throw new UserError(
        `ACLs hide topic ${someNames(hidden.sort())} from this user: allow it to describe them and delete any Deny that applies to it, ${OR_NAME}`,
      );
  });
}

/** A broker checks the permission before it checks whether a topic exists. */
async function deniedAmong(client: KafkaClient, names: readonly string[]): Promise<readonly string[]> {
  const topics = names.length === 0 ? [] : await describeTopics(client, names);
  return topics.filter(({ error }) => error === "TOPIC_AUTHORIZATION_FAILED").map(({ name }) => name);
}
