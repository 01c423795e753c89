/** Creates a broker's controller session in Raft mode from the node's settings. */
import { boundedDelayMs } from "../platform/base/clamp-timer-delay.js";
import { quorumSession, type QuorumMembership } from "../controller/quorum/quorum-membership.js";
import type { BrokerSessionClient } from "../controller/coordination/broker-session-client.js";
import type { World } from "../platform/world/world.js";
import type { NodeConfig } from "./config.js";

/**
 * Kafka accepts a heartbeat interval of 0 or less, which without this minimum would send heartbeats in a tight loop.
 */
const HEARTBEAT_MIN_MS = 10;

/** The returned session is inactive until it is started. */
export function quorumCoordination(
  world: World,
  { nodeId, voters, settings }: NodeConfig,
): BrokerSessionClient<QuorumMembership> {
  return quorumSession(world, {
    nodeId,
    controllers: voters,
    heartbeatMs: boundedDelayMs(settings.number("broker.heartbeat.interval.ms"), HEARTBEAT_MIN_MS),
    leaseMs: settings.number("broker.session.timeout.ms"),
  });
}
