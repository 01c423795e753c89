/** What is measured, and with which timeouts. */
import type { Arm, Conditions, FaultArm } from "./results.js";
import { NOTHING } from "./summary/groups.js";

// A contender is an arm, as shipped or with one property turned off, which shows the causes of a gap.

export interface Contender {
  readonly arm: Arm;
  /** The controllers of its quorum are nodes of their own. */
  readonly isSeparate?: true;
  /** As in `Measurement.without`. */
  readonly without: string | null;
  /** Settings of each node that turn it off. */
  readonly switches: readonly (readonly [string, string])[];
}

/** Properties that can be turned off. Each is an advantage that the other arm does not have. */
const SWITCHES: readonly Contender[] = [
  { arm: "raft", without: "a standby that holds the image", switches: [["kontiki.lab.cold.standby", "true"]] },
  { arm: "raft", without: "pulling what is new alone", switches: [["kontiki.lab.full.push", "true"]] },
  { arm: "zookeeper", without: "batched transactions", switches: [["kontiki.zookeeper.batch", "false"]] },
  { arm: "zookeeper-design", without: "batched transactions", switches: [["kontiki.zookeeper.batch", "false"]] },
];

/** An arm that is named twice is compared with itself. */
export function contenders(arms: readonly FaultArm[]): readonly Contender[] {
  return arms.map((arm, i) => ({
    ...(arm === "raft-separate" ? { arm: "raft", isSeparate: true } : { arm }),
    without: arms.indexOf(arm) < i ? NOTHING : null,
    switches: [],
  }));
}

export function faultArmOf({ arm, isSeparate }: Contender): FaultArm {
  return isSeparate === true ? "raft-separate" : arm;
}

/** The first arm again, which shows the noise. Empty if an arm was named twice anyway. */
export function onceMore(arms: readonly Arm[]): readonly Contender[] {
  const [arm] = arms;
  return arm === undefined || new Set(arms).size < arms.length ? [] : [{ arm, without: NOTHING, switches: [] }];
}

export function withoutOneThing(arms: readonly Arm[]): readonly Contender[] {
  const isApache = arms.includes("zookeeper"); // one arm is enough to measure batches
  return SWITCHES.filter(({ arm }) => arms.includes(arm) && !(isApache && arm === "zookeeper-design"));
}

export function nameOf(contender: Contender): string {
  const [arm, { without }] = [faultArmOf(contender), contender];
  if (without === NOTHING) return `${arm} again`;
  return without === null ? arm : `${arm} without ${without}`;
}

// A profile sets the timeouts for silent processes. `equal` gives all arms the same lease, and their coordination
// services the same timeout for their own leader, so that designs are compared and not defaults. `shipped` are the
// defaults.

export type ProfileName = Conditions["profile"];

export interface Profile {
  /** The lease of a broker; with ZooKeeper the timeout of its session, which is also the controller's. */
  readonly leaseMs: (arm: Arm) => number;
  /** The silence after which the members of a quorum or an ensemble elect a new leader. */
  readonly leaderMs: (arm: Arm) => number;
  /** ZooKeeper limits sessions to 2 to 20 ticks. */
  readonly tickMs: number;
  /** The most requests in flight to ZooKeeper. */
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

/** The settings of every node, on top of those of `kontiki dev`. */
export function leaseSettings(arm: Arm, profile: Profile): ReadonlyMap<string, string> {
  const leaseMs = profile.leaseMs(arm);
  // A rebalance would move leaders during a measurement.
  const always: [string, string][] = [["auto.leader.rebalance.enable", "false"]];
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
