/** One monotonic clock for all processes of this machine, to compare their timestamps. */

/** Monotonic, with a fraction. */
export function machineMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}

/** Converts a wall time, as in log lines, to that clock. */
export function machineMsOf(wallMs: number): number {
  return machineMs() - (Date.now() - wallMs);
}

/** Milliseconds since 1970, for a command that has no World. */
export function wallMs(): number {
  return Date.now();
}
