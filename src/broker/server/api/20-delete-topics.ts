/**
 * DeleteTopics, versions 1-6.
 *
 *   v3  TOPIC_DELETION_DISABLED
 *   v5  error messages, and THROTTLING_QUOTA_EXCEEDED (KIP-599)
 *   v6  topics by id (KIP-516)
 *
 * Needs DELETE on the cluster, or DELETE and DESCRIBE on each topic. Without DESCRIBE the response does not show
 * whether the topic exists.
 */
import { NO_UUID, type Uuid } from "../../../platform/base/branded-id-types.js";
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import { errorFields, type ErrorName } from "../../../protocol/wire/errors.js";
import { DENIED } from "../shared-authorization-checks.js";
import { adminDeadline, resultAt, splitDuplicates, TOPIC_NAMED_TWICE, type Outcome } from "../admin-handler-helpers.js";
import { handler } from "../api-handler-wrapper.js";
import { chargePartitions, QUOTA_EXCEEDED } from "../quotas/partition-mutation-quota.js";
import type { RequestContext } from "../request-context.js";

const DISABLED: Outcome = { error: "TOPIC_DELETION_DISABLED", message: "delete.topic.enable is false" };
const NOT_NAMED: Outcome = { error: "INVALID_REQUEST", message: "specify either a topic name or a topic id" };

export const deleteTopics = handler("DeleteTopics", async (services, request, context) => {
  const asked = context.version >= 6 ? request.topics : request.topicNames.map((name) => ({ name, topicId: NO_UUID }));
  const reject = (topics: readonly Named[], why: Outcome) => topics.map((one) => ({ ...one, ...errorFields(why) }));
  if (!services.settings.flag("delete.topic.enable")) return { body: { responses: reject(asked, DISABLED) } };
  const isValid = (one: Named) => (one.name === null) !== (one.topicId === NO_UUID);
  const { unique, duplicates } = splitDuplicates(asked.filter(isValid), (one) => one.name ?? one.topicId);
  const byNameOrId = new Map(asked.filter(isValid).map((one) => [one.name ?? one.topicId, one]));
  const { image } = services.coordination;
  const denials = new Map(unique.map((one) => [one, denial(context, image, one)]));
  const allowed = unique.filter((one) => denials.get(one) === null);
  const paid = chargePartitions(services.quotas, context, allowed, {
    strictSince: 5,
    partitions: ({ name, topicId }) =>
      (name === null ? image.topicById(topicId) : image.topic(name))?.partitionCount ?? 0,
  });
  const reply = await services.coordination.admin(
    {
      kind: "delete-topics",
      topics: paid.within.map((one) => ({ name: one.name, id: one.topicId === NO_UUID ? null : one.topicId })),
    },
    adminDeadline(request.timeoutMs),
  );
  const results = paid.within.map((one, i) => ({ one, result: resultAt(reply, i) }));
  paid.settle(results.map(({ result }) => result.error));
  const responses = [
    ...results.map(({ one, result }) => ({
      name: result.error === "UNKNOWN_TOPIC_ID" ? null : (one.name ?? result.name ?? null),
      topicId: result.topicId ?? one.topicId,
      ...errorFields(result),
    })),
    ...reject(paid.beyond, QUOTA_EXCEEDED),
    ...[...denials].flatMap(([{ topicId }, why]) =>
      why === null ? [] : { name: why.name, topicId, ...errorFields(why) },
    ),
    ...reject(
      asked.filter((one) => !isValid(one)),
      NOT_NAMED,
    ),
    ...duplicates.map((key) => ({ ...byNameOrId.get(key), ...errorFields(TOPIC_NAMED_TWICE) })),
  ];
  return { body: { responses } };
});

interface Named {
  readonly name: string | null;
  readonly topicId: Uuid;
}

/**
 * Returns null if the client may delete the topic. Otherwise returns the error, and the name if it may be disclosed.
 */
function denial(
  context: RequestContext,
  image: MetadataImage,
  asked: Named,
): { readonly name: string | null; readonly error: ErrorName; readonly message: string | null } | null {
  if (context.could("delete", "cluster")) return null;
  const name = asked.name ?? image.topicById(asked.topicId)?.name;
  if (name === undefined) return { name: null, error: "UNKNOWN_TOPIC_ID", message: null };
  const mayDescribe = context.may("describe", "topic", name);
  if (mayDescribe && context.may("delete", "topic", name)) return null;
  if (mayDescribe && image.topic(name) === null) return { name, error: "UNKNOWN_TOPIC_OR_PARTITION", message: null };
  return { name: mayDescribe ? name : asked.name, ...DENIED.topic };
}
