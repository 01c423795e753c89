/** The conditions of a measurement: machine, disk, load and versions. */
import { machineFacts, runtimeVersion } from "../../../platform/host/process/benchmark-machine-specs.js";
import { machineCpu } from "../../../platform/host/process/cpu-memory-usage.js";
import type { World } from "../../../platform/world/world.js";
import type { Conditions } from "./benchmark-result-types.js";

const APPENDS = 200;
const APPEND_BYTES = 200;

/** Measures a durable append on the disk of this World. */
export async function probeDisk(
  { disk, clock }: Pick<World, "disk" | "clock">,
  path: string,
): Promise<Conditions["disk"]> {
  const file = disk.open(path, { create: true });
  const bytes = new Uint8Array(APPEND_BYTES);
  const times: number[] = [];
  for (let i = 0; i < APPENDS; i++) {
    const beganMs = clock.nowMs();
    file.writeAt(i * APPEND_BYTES, [bytes]);
    await file.sync();
    times.push(clock.nowMs() - beganMs);
  }
  file.close();
  await disk.unlink(path);
  times.sort((a, b) => a - b);
  return { p50Ms: times[APPENDS / 2] ?? 0, p99Ms: times[Math.floor(APPENDS * 0.99)] ?? 0 };
}

/**
 * Returns a function that reports the average number of cores used by other programs since this call. Call that
 * function after all child processes have exited, because running children count as other programs.
 */
export function watchOthers(clock: World["clock"]): () => number {
  const [began, beganMs] = [machineCpu(), clock.nowMs()];
  return () => {
    const now = machineCpu();
    const others = now.allSeconds - began.allSeconds - (now.ownSeconds - began.ownSeconds);
    return Math.max(0, (others * 1000) / (clock.nowMs() - beganMs));
  };
}

/** @param others versions of other software, by name */
export function machineConditions(
  version: string,
  others: ReadonlyMap<string, string>,
): Pick<Conditions, "machine" | "versions"> {
  const versions = { kontiki: version, node: runtimeVersion(), ...Object.fromEntries(others) };
  return { machine: machineFacts(), versions };
}
