/**
 * Serves ConsumerGroupHeartbeat: resolves regular expressions asynchronously, and then passes the request to the
 * group's shard.
 */
import type { CoordinatorRuntime } from "../../shards/coordinator-runtime.js";
import type { GroupCoordinatorShard } from "../group-coordinator-shard.js";
import { NO_MEMORY, NO_MEMORY_DELAY_MS, NOT_HERE, NO_LONGER_HERE, reject } from "../member.js";
import type { Heartbeat, HeartbeatResponse } from "./heartbeat.js";
import { resolvePatterns, whyInvalid } from "./patterns/resolve.js";

export type ConsumerHeartbeat = Omit<Heartbeat, "resolvedPatterns" | "patternFault">;

/** @param mayDescribe  which topics the member's patterns may match */
export async function serveHeartbeat(
  runtime: CoordinatorRuntime<GroupCoordinatorShard>,
  groupId: string,
  request: ConsumerHeartbeat,
  mayDescribe: (topic: string) => boolean,
): Promise<HeartbeatResponse> {
  const found = runtime.find(groupId);
  if (!found.ok) return reject(found.error, NOT_HERE);
  const { context } = found;
  const { consumer } = context.shard;
  const patterns = consumer.patternsToResolve(groupId, request.pattern);
  const { world } = runtime;
  const resolvedPatterns =
    patterns.size === 0 ? new Map() : await resolvePatterns(patterns, runtime.coordination.image, mayDescribe, world);
  const isInvalid = request.pattern !== null && patterns.has(request.pattern) && !resolvedPatterns.has(request.pattern);
  if (!context.leading) return reject("NOT_COORDINATOR", NO_LONGER_HERE);
  const heartbeat = {
    ...request,
    memberId: request.memberId === "" ? world.random.uuidLong() : request.memberId,
    resolvedPatterns,
    patternFault: isInvalid ? whyInvalid(request.pattern) : null,
  };
  const response = await new Promise<HeartbeatResponse>((resolve) => consumer.heartbeat(groupId, heartbeat, resolve));
  if (response === NO_MEMORY) await world.clock.sleep(NO_MEMORY_DELAY_MS);
  const error = await runtime.confirmLeadership(context);
  return error === null ? response : reject(error, NO_LONGER_HERE);
}
