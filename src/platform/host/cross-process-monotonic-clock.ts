/** One monotonic clock for all processes of this machine, to compare their timestamps. */

/** Monotonic time in fractional milliseconds. */
export function machineMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}

/** Converts a wall time, as in log lines, to the clock of `machineMs`. */
export function machineMsOf(wallMs: number): number {
  return machineMs() - (Date.now() - wallMs);
}

/** Milliseconds since 1970, for a command that has no World. */
export function wallMs(): number {
  return Date.now();
}
