/** The earliest moment at which a duration may appear to have elapsed on inaccurate clocks. */
import { describe, expect, test } from "vitest";
import { ERA_MS } from "../../../src/testing/sim-host/clock.js";
import { Simulation } from "../../../src/testing/sim-host/simulation.js";
import { earliestPassedMs } from "../../../src/testing/simulator/wall-clock-expiry.js";

const clock = (...segments: readonly (readonly [sinceMs: number, aheadMs: number, rate?: number])[]) => ({
  segments: segments.map(([sinceMs, aheadMs, rate = 1]) => ({ sinceMs, aheadMs, rate })),
});

describe("a duration elapses on wall clocks", () => {
  test("after that duration, minus one millisecond of clock resolution", () => {
    expect(earliestPassedMs([clock([0, 5_000])], 10, 100)).toBe(109);
  });

  test("immediately when a clock jumps past it, unless it has already elapsed", () => {
    expect(earliestPassedMs([clock([0, 0], [50, 1_000])], 10, 100)).toBe(50);
    // measured from a timestamp taken after the clock jumped back
    expect(earliestPassedMs([clock([0, 0], [50, -1_000])], 10, 100)).toBe(149);
    expect(earliestPassedMs([clock([0, 0], [5, 1_000], [50, 0])], 10, 100)).toBe(149);
    expect(earliestPassedMs([clock([0, 0], [50, -1_000], [80, 0])], 10, 100)).toBe(80);
    expect(earliestPassedMs([clock([0, 0], [5, 1_000])], 10, 100)).toBe(109);
  });

  test("sooner if one machine compares another machine's timestamp with its own clock", () => {
    const clocks = [clock([0, 0]), clock([0, 60])];
    expect(earliestPassedMs(clocks, 10, 100)).toBe(49);
    expect(Math.min(...clocks.map((one) => earliestPassedMs([one], 10, 100)))).toBe(109);
  });

  test("never before a machine's own clock says so, however it drifts and jumps", async () => {
    const sim = new Simulation({ seed: 1 });
    const { clock: own } = sim.machine("n1", { wallAheadMs: 123, rate: 1.01 });
    sim.at(1_000, () => own.drift(0.95, () => false));
    sim.at(2_000, () => own.jump(-400));
    sim.at(3_000, () => own.drift(1.05, () => false));
    sim.at(4_000, () => own.setRight());
    const shown: number[] = [];
    for (let ms = 0; ms <= 6_000; ms += 10) sim.at(ms, () => shown.push(own.wallMs(ms)));
    await sim.run(6_001);
    expect(shown[0]).toBe(ERA_MS + 123);
    for (const spanMs of [500, 1_500, 2_500]) {
      const first = shown.findIndex((ms, i) => shown.slice(0, i).some((before) => ms - before >= spanMs)) * 10;
      const passed = earliestPassedMs([own], 0, spanMs);
      expect(passed).toBeLessThanOrEqual(first);
      expect(passed).toBeGreaterThan(first - 12);
    }
  });
});
