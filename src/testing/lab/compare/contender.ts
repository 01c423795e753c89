/** What is measured: an arm, as shipped or with one property turned off, which shows the causes of a gap. */
import type { Arm } from "./results.js";
import { NOTHING } from "./summary/groups.js";

export interface Contender {
  readonly arm: Arm;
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
export function contenders(arms: readonly Arm[]): readonly Contender[] {
  return arms.map((arm, i) => ({ arm, without: arms.indexOf(arm) < i ? NOTHING : null, switches: [] }));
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

export function nameOf({ arm, without }: Contender): string {
  if (without === NOTHING) return `${arm} again`;
  return without === null ? arm : `${arm} without ${without}`;
}
