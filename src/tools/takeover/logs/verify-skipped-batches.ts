/** Reads all batches before Kafka's files are deleted. A takeover before 0.7.0 has skipped most of them. */
import type { World } from "../../../platform/world/world.js";
import type { OnProgress } from "../types.js";
import { scanDirectory } from "./scan-directory.js";

export interface LogProblems {
  readonly topic: string;
  readonly partition: number;
  readonly problems: readonly string[];
}

/** The logs with a corrupt header, an old message format, or an index that contradicts their batches. */
export async function verifyDirectory(
  world: Pick<World, "disk">,
  from: string,
  onProgress?: OnProgress,
): Promise<readonly LogProblems[]> {
  const { logs } = await scanDirectory(world, from, onProgress, { depth: "full" });
  return logs
    .filter(({ problems }) => problems.length > 0)
    .map(({ inventory: { topic, partition }, problems }) => ({ topic, partition, problems }));
}
