/**
 * DescribeEvents, version 0 (Kontiki-specific): recent node and partition events, with their causes. This broker
 * queries all nodes, and reports which did not respond.
 *
 * Topic events need DESCRIBE on the topic, and node events DESCRIBE on the cluster. Unauthorized events are omitted,
 * and the request is denied if it asks only for those.
 */
import { errorFields } from "../../../protocol/wire/errors.js";
import { NODE } from "../../../protocol/security/principal.js";
import type { ClusterEvent, EventsView } from "../../../platform/base/cluster-event-types.js";
import { CLUSTER_DENIED, DENIED } from "../shared-authorization-checks.js";
import { handler } from "../api-handler-wrapper.js";
import type { RequestContext } from "../request-context.js";
import { merge, withDiskTimes } from "./merge.js";
import { LIMIT_MAX, type EventQuery } from "./filter-by-query.js";

export const describeEvents = handler("DescribeEvents", async ({ events, nodeId, world }, request, context) => {
  const { topic, partition, node, limit, ownOnly } = request;
  if (limit < 1 || limit > LIMIT_MAX)
    return errorResponse("INVALID_REQUEST", `the limit must be from 1 to ${LIMIT_MAX}`);
  if (partition >= 0 && topic === null) return errorResponse("INVALID_REQUEST", "a partition filter requires a topic");
  const isPeer = context.connection.principal === NODE;
  const seesNodes = isPeer || context.could("describe", "cluster");
  if (topic !== null && !context.may("describe", "topic", topic)) return { body: errorFields(DENIED.topic) };
  const seesPartitions = request.ofPartitions && (topic !== null || context.mayWithAny("describe", "topic"));
  if (!seesNodes && !seesPartitions && !context.may("describe", "cluster")) return { body: CLUSTER_DENIED };

  const sinceMs = Math.min(Math.max(0, Number(request.sinceMs)), Number.MAX_SAFE_INTEGER);
  const wanted = { ofNodes: request.ofNodes && seesNodes, ofPartitions: seesPartitions };
  const query: EventQuery = { topic, partition, node, sinceMs, limit, ...wanted };
  const reports = await (ownOnly ? events.own(query) : events.gather(query));
  if (reports === null) return errorResponse("THROTTLING_QUOTA_EXCEEDED", "too many concurrent requests: try again");

  const nowMs = world.clock.wallMs();
  const sources = reports.map(({ source }) =>
    seesNodes ? source : { node: source.node, role: source.role, reach: source.reach },
  );
  const merged = merge(reports, limit);
  const visible = merged.events.flatMap((event) => visiblePart(event, context, seesNodes));
  const view: EventsView = {
    by: nodeId,
    nowMs,
    events: withDiskTimes(ownOnly ? visible.filter((one) => !isChange(one)) : visible, sources, nowMs),
    ...(ownOnly && { changes: visible.filter(isChange) }),
    hasMore: merged.hasMore,
    seesNodes,
    sources,
  };
  return { body: { json: Buffer.from(JSON.stringify(view)) } };
});

const isChange = ({ kind }: ClusterEvent) => kind === "topic-changed";

function visiblePart(event: ClusterEvent, context: RequestContext, seesNodes: boolean): readonly ClusterEvent[] {
  if (!("topics" in event)) return seesNodes ? [event] : [];
  if (isChange(event) && !seesNodes) return []; // it names a user and an address
  const topics = event.topics.filter(({ topic }) => context.could("describe", "topic", topic));
  return topics.length === 0 ? [] : [{ ...event, topics, unlisted: seesNodes ? event.unlisted : 0 }];
}

function errorResponse(error: "INVALID_REQUEST" | "THROTTLING_QUOTA_EXCEEDED", message: string) {
  return { body: errorFields({ error, message }) };
}
