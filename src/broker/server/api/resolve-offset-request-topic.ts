/** Resolves a topic in OffsetCommit, OffsetFetch and TxnOffsetCommit, and authorizes access to it. */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import type { Operation } from "../authorizer.js";
import type { RequestContext } from "../request-context.js";
import type { BrokerServices } from "../api-handler-dependencies.js";

export type NamedTopic =
  { readonly name: string; readonly error: null } | { readonly name: ""; readonly error: ErrorName };

/** @param byIdSince the first version of the API that identifies topics by id */
export function namedTopic(
  services: BrokerServices,
  context: RequestContext,
  operation: Operation,
  requested: { readonly name: string; readonly topicId: Uuid },
  byIdSince: number,
): NamedTopic {
  const name =
    context.version >= byIdSince
      ? (services.coordination.image.topicById(requested.topicId)?.name ?? null)
      : requested.name;
  if (name === null) return { name: "", error: "UNKNOWN_TOPIC_ID" };
  return allowedTopic(context, operation, name);
}

export function allowedTopic(context: RequestContext, operation: Operation, name: string): NamedTopic {
  return context.may(operation, "topic", name)
    ? { name, error: null }
    : { name: "", error: "TOPIC_AUTHORIZATION_FAILED" };
}
