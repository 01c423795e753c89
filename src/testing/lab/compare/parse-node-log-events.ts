/** Extracts benchmark events from node logs, matching structured fields instead of message text. */

export interface LoggedEvent {
  /** The event time on the monotonic clock that all processes on this machine share. */
  readonly atMs: number;
  readonly node: number;
  readonly name: LoggedName;
  /** The time that a controller spent loading metadata before it became active. */
  readonly loadMs?: number;
}

/**
 * `no-leader` means that a node noticed the loss of the controller. `leads` means that it was elected, but may still be
 * loading metadata.
 */
export type LoggedName = "no-leader" | "leads" | (typeof BY_NAME)[number];

const BY_NAME = [
  "controller-elected",
  "controller-resigned",
  "broker-fenced",
  "broker-unfenced",
  "leader-elected",
  "node-ready",
] as const;
/** A cheap filter. Most log lines concern topics, and parsing them all would distort the measurement. */
const RELEVANT = /"event":"(controller-|broker-|leader-|node-ready)|"ready":/;

/** @param machineMsOf converts wall time to the machine's shared monotonic clock */
export function readEvent(line: string, node: number, machineMsOf: (wallMs: number) => number): LoggedEvent | null {
  if (!RELEVANT.test(line)) return null;
  let fields: { readonly [name: string]: unknown };
  try {
    fields = JSON.parse(line) as { readonly [name: string]: unknown };
  } catch {
    return null; // not a JSON log line
  }
  const name = nameOf(fields);
  if (name === null) return null;
  const { loadMs } = fields;
  const event = { atMs: machineMsOf(Date.parse(String(fields["time"]))), node, name };
  return typeof loadMs === "number" ? { ...event, loadMs } : event;
}

function nameOf(fields: { readonly [name: string]: unknown }): LoggedName | null {
  const named = BY_NAME.find((one) => one === fields["event"]);
  if (named !== undefined) return named;
  if (fields["event"] === "controller-missing") return "no-leader";
  if (fields["ready"] === true && fields["self"] === true) return "leads";
  return fields["leader"] === null && fields["ready"] === false ? "no-leader" : null;
}

/** The last error of a log, or else its last line. */
export function lastWords(lines: readonly string[]): string {
  for (const line of [...lines].reverse()) {
    const message = /"level":"error".*?"message":("(?:[^"\\]|\\.)*")/.exec(line)?.[1];
    if (message !== undefined) return String(JSON.parse(message)).split("\n")[0] ?? "";
  }
  return lines.at(-1) ?? "no output";
}
