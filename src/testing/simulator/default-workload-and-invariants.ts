/**
 * The standard components of a run besides nodes and faults: the client workload with its oracle, and all invariants.
 */
import { watchInvariants } from "./invariants/all.js";
import type { Parts } from "./run-plan.js";
import { Workload } from "./workload/workload.js";

export const PARTS: Parts = { workload: (run) => new Workload(run), invariants: watchInvariants };
