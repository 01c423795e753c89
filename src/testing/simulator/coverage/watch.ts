/** Detects the coverage points that are visible on disks and wires; clients and the oracle report the others. */
import type { Probes } from "../probes/probes.js";
import type { Run } from "../run.js";
import { watchMetadata } from "./metadata.js";
import { watchPartitions } from "./partitions.js";
import { watchQuorum } from "./quorum.js";

export function watchCoverage(run: Run, probes: Probes): void {
  watchQuorum(run, probes);
  watchMetadata(run, probes);
  watchPartitions(run, probes);
}
