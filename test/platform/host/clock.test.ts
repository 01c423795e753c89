import { expect, onTestFinished, test } from "vitest";
import { describeClock } from "../conformance/clock.js";
import { hostWorldFactory, makeHost } from "./world-factory.js";

describeClock("Node", makeHost);

test("timers that are due together fire in one turn of the event loop", async () => {
  const host = await hostWorldFactory();
  onTestFinished(() => host.end());
  const { clock } = await host.world({});
  let turn = 0;
  const count = (): NodeJS.Immediate => setImmediate(() => (turn++, (counting = count())));
  let counting = count();
  const fired = Array.from({ length: 700 }, () => clock.sleep(0).then(() => turn));
  const turns = new Set(await Promise.all(fired));
  clearImmediate(counting);
  expect(turns.size).toBeLessThanOrEqual(2); // the counter advances between the first timer and the others
});
