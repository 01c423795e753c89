import { expect, onTestFinished, test } from "vitest";
import { RequestPacer } from "../../../../src/broker/server/memory/request-pacer.js";
import { Simulation } from "../../../../src/testing/sim-host/simulation.js";

test("a burst of expensive requests is spread over event loop iterations, in order of arrival", async () => {
  const sim = new Simulation({ seed: 1, guarded: false });
  onTestFinished(() => sim.end());
  const pacer = new RequestPacer(sim.machine("broker").start().world({ role: "broker" }));
  const begun: number[] = [];
  for (let id = 0; id < 7; id++) {
    const run = () => {
      if (!pacer.admits(run)) return;
      begun.push(id);
      pacer.record("Metadata requests", 6);
    };
    run();
  }
  expect(begun).toEqual([0, 1]);
  await sim.run(sim.nowMs + 100);
  expect(begun).toEqual([0, 1, 2, 3, 4, 5, 6]);
});
