/** The worst outcome of a fault in an arm, over all rounds. */
import type { Arm, FaultOutcome } from "../results.js";

type Course = FaultOutcome["produce"];
const WORST_FIRST: readonly Course[] = ["stops", "comes back", "goes on"];

export function worstCourse(courses: readonly Course[]): Course {
  return WORST_FIRST.find((one) => courses.includes(one)) ?? "goes on";
}

export function worstOutcome(faults: readonly FaultOutcome[], fault: string, arm: Arm): FaultOutcome | undefined {
  const all = faults.filter((one) => one.fault === fault && one.arm === arm);
  if (all.length === 0) return undefined;
  const most = (of: "believers" | "gapMs") => Math.max(...all.map((one) => one[of]));
  const total = (of: "lostAcknowledged" | "lostAcknowledgedByLeader") => all.reduce((sum, one) => sum + one[of], 0);
  return {
    fault,
    arm,
    believers: most("believers"),
    administration: worstCourse(all.map((one) => one.administration)),
    produce: worstCourse(all.map((one) => one.produce)),
    gapMs: most("gapMs"),
    healsByItself: all.every((one) => one.healsByItself),
    lostAcknowledged: total("lostAcknowledged"),
    lostAcknowledgedByLeader: total("lostAcknowledgedByLeader"),
  };
}
