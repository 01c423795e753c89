/** The disk faults that randomly drawn plans include without being requested by name. */
import { expect, test } from "vitest";
import { UNDER_PRESSURE } from "../../../src/controller/metadata/setting-layers.js";
import { LOG_DIR_KINDS, DISK_SPACE_KINDS } from "../../../src/testing/simulator/faults/injector-registry.js";
import { drawPlan } from "../../../src/testing/simulator/plan/random-plan.js";

const plans = Array.from({ length: 400 }, (_, i) => drawPlan(i + 1));
const withFaults = (kinds: readonly string[]) =>
  plans.filter(({ faults }) => faults.some(({ kind }) => kinds.includes(kind)));

test.each(LOG_DIR_KINDS)("at least one seed in twenty has %s, on nodes with several log directories", (kind) => {
  const drawn = withFaults([kind]);
  expect(drawn.length).toBeGreaterThanOrEqual(plans.length / 20);
  for (const { settings } of drawn) expect(settings["log.dirs"]).toContain(",");
});

test("generated plans fill disks both with and without topics that delete records under disk pressure", () => {
  const filled = withFaults(DISK_SPACE_KINDS);
  const said = filled.flatMap(({ topics }) => topics.map(({ configs }) => configs[UNDER_PRESSURE]));
  expect(new Set(said)).toEqual(new Set(["delete", undefined]));
  expect(filled.filter(({ settings }) => UNDER_PRESSURE in settings)).toEqual([]);
});
