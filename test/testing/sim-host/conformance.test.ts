/** Runs the conformance suites of the Node World against the simulated World, each with a few seeds. */
import { describeClock } from "../../platform/conformance/clock.js";
import { describeDisk } from "../../platform/conformance/disk.js";
import { describeLogger } from "../../platform/conformance/logger.js";
import { describeNetwork } from "../../platform/conformance/network.js";
import { describeRandom } from "../../platform/conformance/random.js";
import { describeRpc } from "../../platform/conformance/rpc.js";
import { makeSim, simWorldFactory, simRpcWorldFactory } from "./world-factory.js";

for (const seed of [1, 2, 3]) {
  describeClock(`simulated, seed ${seed}`, makeSim(seed));
  describeRandom(`simulated, seed ${seed}`, makeSim(seed));
  describeDisk(`simulated, seed ${seed}`, makeSim(seed));
  describeNetwork(`simulated, seed ${seed}`, makeSim(seed));
  for (const where of ["another machine", "another process", "the same process"] as const)
    describeRpc(`simulated, client on ${where}, seed ${seed}`, simRpcWorldFactory(seed, where));
}

describeLogger("simulated", () => {
  const worlds = simWorldFactory({ seed: 1, text: true, logLevel: "debug" });
  const lines = () =>
    worlds.sim.trace.lines().flatMap(({ text }) => {
      const [, level, msg, fields = "{}"] = /^(\w+) (.*?) (\{.*\})$/.exec(text) ?? [];
      return level === undefined
        ? []
        : [{ ...(JSON.parse(fields) as { readonly [field: string]: unknown }), level, msg }];
    });
  return Promise.resolve({ worlds, lines });
});
