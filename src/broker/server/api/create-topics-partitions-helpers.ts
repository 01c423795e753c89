/**
 * Shared by CreateTopics and CreatePartitions: sends the permitted changes to the controller, and lists the topics that
 * were rejected locally.
 */
import type { AdminCommand } from "../../../controller/coordination/admin-command-types.js";
import { errorFields } from "../../../protocol/wire/errors.js";
import { DENIED } from "../shared-authorization-checks.js";
import { adminDeadline, resultAt, splitDuplicates, TOPIC_NAMED_TWICE } from "../admin-handler-helpers.js";
import { chargePartitions, QUOTA_EXCEEDED } from "../quotas/partition-mutation-quota.js";
import type { RequestContext } from "../request-context.js";
import type { BrokerServices } from "../api-handler-dependencies.js";

export async function alterTopics<Topic extends { readonly name: string }>(
  { coordination, quotas }: BrokerServices,
  context: RequestContext,
  { topics, timeoutMs }: { readonly topics: readonly Topic[]; readonly timeoutMs: number },
  alteration: {
    readonly isAllowed: (name: string) => boolean;
    /** The first version with THROTTLING_QUOTA_EXCEEDED. */
    readonly strictSince: number;
    /** The number of partitions that the request creates for the topic. */
    readonly partitions: (topic: Topic) => number;
    readonly command: (topics: readonly Topic[]) => AdminCommand;
  },
) {
  const { unique, duplicates } = splitDuplicates(topics, ({ name }) => name);
  const denied = new Set(unique.filter(({ name }) => !alteration.isAllowed(name)));
  const allowed = unique.filter((topic) => !denied.has(topic));
  const paid = chargePartitions(quotas, context, allowed, alteration);
  const reply = await coordination.admin(alteration.command(paid.within), adminDeadline(timeoutMs));
  const results = paid.within.map(({ name }, i) => ({ ...resultAt(reply, i), name }));
  paid.settle(results.map(({ error }) => error));
  const rejected = [
    ...paid.beyond.map(({ name }) => ({ name, ...errorFields(QUOTA_EXCEEDED) })),
    ...Array.from(denied, ({ name }) => ({ name, ...errorFields(DENIED.topic) })),
    ...duplicates.map((name) => ({ name, ...errorFields(TOPIC_NAMED_TWICE) })),
  ];
  return { results, rejected, sharedConfigs: reply.sharedConfigs };
}
