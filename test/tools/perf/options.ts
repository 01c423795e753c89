import { type PerfOptions, TESTS } from "../../../src/tools/perf/options.js";

/** The defaults of `kontiki perf` without arguments. */
export const USUAL: PerfOptions = {
  tests: TESTS,
  size: 1_024,
  warmUp: 1_000,
  acks: "all",
  batchSize: 256 * 1_024,
  compression: "none",
  connections: 1,
  inFlight: 5,
};
