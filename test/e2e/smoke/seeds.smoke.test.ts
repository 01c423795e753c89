/**
 * A short run of the whole cluster in the simulator. `.ci/run` runs many more seeds through test/harness/swarm/run.mjs.
 */
import { test } from "vitest";
import { expectGuaranteesUnderFaults } from "../../testing/simulator/short-run.js";

test("seed 1 on raft keeps every guarantee under faults", () => expectGuaranteesUnderFaults("1", "raft"));
