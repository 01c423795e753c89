/**
 * Timeouts for silent processes. `equal` gives all arms the same lease, and their coordination services the same timeout for their own leader, so that designs are compared and not
 * defaults. `shipped` are the defaults.
 */
import type { Arm, Conditions } from "./results.js";

export type ProfileName = Conditions["profile"];

export interface Profile {
  /** Of a broker; with ZooKeeper of its session, which is also the controller's. */
  readonly leaseMs: (arm: Arm) => number;
  /** After which the members of a quorum or an ensemble elect a new leader. */
  readonly leaderMs: (arm: Arm) => number;
  /** ZooKeeper limits sessions to 2 to 20 ticks. */
  readonly tickMs: number;
  /** Of requests to ZooKeeper. */
  readonly inFlightMax: number;
}

export const PROFILES: { readonly [name in ProfileName]: Profile } = {
  equal: { leaseMs: () => 2_000, leaderMs: () => 2_000, tickMs: 500, inFlightMax: 128 },
  shipped: {
    leaseMs: (arm) => (arm === "raft" ? 3_000 : 18_000),
    leaderMs: (arm) => (arm === "raft" ? 1_000 : 10_000),
    tickMs: 2_000,
    inFlightMax: 10,
  },
};

/** For every node, on top of the settings of `kontiki dev`. */
export function leaseSettings(arm: Arm, profile: Profile): ReadonlyMap<string, string> {
  const leaseMs = profile.leaseMs(arm);
  const always: [string, string][] = [["auto.leader.rebalance.enable", "false"]]; // it would move leaders during a measurement
  if (arm === "raft")
    return new Map([
      ...always,
      ["broker.session.timeout.ms", String(leaseMs)],
      ["broker.heartbeat.interval.ms", "500"],
      ["controller.quorum.election.timeout.ms", String(profile.leaderMs(arm))],
    ]);
  return new Map([
    ...always,
    ["zookeeper.session.timeout.ms", String(leaseMs)],
    ["zookeeper.max.in.flight.requests", String(profile.inFlightMax)],
  ]);
}
