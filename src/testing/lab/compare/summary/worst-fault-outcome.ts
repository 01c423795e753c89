/** The outcomes of a fault in an arm over all rounds: the worst of them, and the median gap. */
import { measuredDurationText } from "../../../../platform/format/durations.js";
import { FAULT_ARMS, type FaultArm, type FaultOutcome } from "../benchmark-result-types.js";
import { median } from "./statistics.js";

type Course = FaultOutcome["produce"];
const WORST_FIRST: readonly Course[] = ["stops", "comes back", "goes on"];

export function worstCourse(courses: readonly Course[]): Course {
  return WORST_FIRST.find((one) => courses.includes(one)) ?? "goes on";
}

export function worstOutcome(faults: readonly FaultOutcome[], fault: string, arm: FaultArm): FaultOutcome | undefined {
  const all = faults.filter((one) => one.fault === fault && one.arm === arm);
  if (all.length === 0) return undefined;
  const maxOf = (of: "believers" | "gapMs") => Math.max(...all.map((one) => one[of]));
  const total = (of: "lostAcknowledged" | "lostAcknowledgedByLeader") => all.reduce((sum, one) => sum + one[of], 0);
  return {
    fault,
    arm,
    believers: maxOf("believers"),
    administration: worstCourse(all.map((one) => one.administration)),
    produce: worstCourse(all.map((one) => one.produce)),
    gapMs: maxOf("gapMs"),
    healsByItself: all.every((one) => one.healsByItself),
    lostAcknowledged: total("lostAcknowledged"),
    lostAcknowledgedByLeader: total("lostAcknowledgedByLeader"),
  };
}

/** Returns the arms that ran at least one fault experiment. */
export function faultArms(faults: readonly FaultOutcome[]): readonly FaultArm[] {
  return FAULT_ARMS.filter((arm) => faults.some((one) => one.arm === arm));
}

export function gapsMs(faults: readonly FaultOutcome[], fault: string, arm: FaultArm): readonly number[] {
  return faults.filter((one) => one.fault === fault && one.arm === arm).map(({ gapMs }) => gapMs);
}

/** The median, and the worst if there are several: "1.2 s", "worst of 5: 2 s". @param gaps at least one */
export function gapTexts(gaps: readonly number[]): readonly string[] {
  const worst = `worst of ${gaps.length}: ${measuredDurationText(Math.max(...gaps))}`;
  return [measuredDurationText(median(gaps)), ...(gaps.length > 1 ? [worst] : [])];
}
