/** The benchmarked configurations and their timeout profiles. */
import type { Arm, Conditions, FaultArm } from "./benchmark-result-types.js";
import { NOTHING } from "./summary/measurement-groups.js";

// A contender is a coordination mode ("arm"), either unmodified or with one feature disabled to measure that feature's
// contribution to a performance gap.

export interface Configuration {
  readonly arm: Arm;
  /** Whether the Raft controllers run on dedicated nodes. */
  readonly isSeparate?: true;
  /** The disabled feature, if any: see `Measurement.without`. */
  readonly without: string | null;
  /** The node settings that disable the feature. */
  readonly switches: readonly (readonly [string, string])[];
}

/** The features that can be disabled. Each is an advantage of one arm that the other arm lacks. */
const SWITCHES: readonly Configuration[] = [
  { arm: "raft", without: "a standby that holds the image", switches: [["kontiki.lab.cold.standby", "true"]] },
  { arm: "raft", without: "pulling what is new alone", switches: [["kontiki.lab.full.push", "true"]] },
  { arm: "zookeeper", without: "batched transactions", switches: [["kontiki.zookeeper.batch", "false"]] },
  { arm: "zookeeper-design", without: "batched transactions", switches: [["kontiki.zookeeper.batch", "false"]] },
];

/** An arm that is named twice is compared with itself. */
export function configurations(arms: readonly FaultArm[]): readonly Configuration[] {
  return arms.map((arm, i) => ({
    ...(arm === "raft-separate" ? { arm: "raft", isSeparate: true } : { arm }),
    without: arms.indexOf(arm) < i ? NOTHING : null,
    switches: [],
  }));
}

export function faultArmOf({ arm, isSeparate }: Configuration): FaultArm {
  return isSeparate === true ? "raft-separate" : arm;
}

/** Repeats the first arm to measure noise. Returns nothing if an arm is already listed twice. */
export function onceMore(arms: readonly Arm[]): readonly Configuration[] {
  const [arm] = arms;
  return arm === undefined || new Set(arms).size < arms.length ? [] : [{ arm, without: NOTHING, switches: [] }];
}

export function withoutOneThing(arms: readonly Arm[]): readonly Configuration[] {
  const isApache = arms.includes("zookeeper"); // batching is measured with only one of the ZooKeeper arms
  return SWITCHES.filter(({ arm }) => arms.includes(arm) && !(isApache && arm === "zookeeper-design"));
}

export function nameOf(contender: Configuration): string {
  const [arm, { without }] = [faultArmOf(contender), contender];
  if (without === NOTHING) return `${arm} again`;
  return without === null ? arm : `${arm} without ${without}`;
}

// A profile sets the failure detection timeouts. `equal` gives all arms the same session and leader timeouts, to
// compare designs instead of defaults. `shipped` uses each design's defaults.

export type ProfileName = Conditions["profile"];

export interface Profile {
  /**
   * The broker session timeout. In ZooKeeper mode, it is the ZooKeeper session timeout and also covers the controller.
   */
  readonly leaseMs: (arm: Arm) => number;
  /** The timeout after which a quorum or an ensemble replaces an unresponsive leader. */
  readonly leaderMs: (arm: Arm) => number;
  /** `controller.quorum.election.timeout.ms`. A follower waits half as long for an unresponsive leader. */
  readonly electionMs: number;
  /** ZooKeeper limits sessions to 2 to 20 ticks. */
  readonly tickMs: number;
  /** The maximum number of in-flight ZooKeeper requests. */
  readonly inFlightMax: number;
}

export const PROFILES: { readonly [name in ProfileName]: Profile } = {
  equal: { leaseMs: () => 2_000, leaderMs: () => 2_000, electionMs: 4_000, tickMs: 500, inFlightMax: 128 },
  shipped: {
    leaseMs: (arm) => (arm === "raft" ? 3_000 : 18_000),
    leaderMs: (arm) => (arm === "raft" ? 1_000 : 10_000),
    electionMs: 1_000,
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
      ["controller.quorum.election.timeout.ms", String(profile.electionMs)],
    ]);
  return new Map([
    ...always,
    ["zookeeper.session.timeout.ms", String(leaseMs)],
    ["zookeeper.max.in.flight.requests", String(profile.inFlightMax)],
  ]);
}
