/** Events in the logs of nodes that a comparison needs, found by their fields and not by their messages. */

export interface LoggedEvent {
  /** On the clock that all processes of this machine share. */
  readonly atMs: number;
  readonly node: number;
  readonly name: LoggedName;
  /** How long a controller read the metadata before it was active. */
  readonly loadMs?: number;
}

/** `no-leader`: a controller of the quorum has lost its leader; `leads`: it was elected, and may still load metadata. */
export type LoggedName = "no-leader" | "leads" | (typeof BY_NAME)[number];

const BY_NAME = [
  "controller-elected",
  "controller-resigned",
  "broker-fenced",
  "broker-unfenced",
  "leader-elected",
  "node-ready",
] as const;
/** Most lines are about topics: parsing them would distort the measurement. */
const RELEVANT = /"event":"(controller-|broker-|leader-|node-ready)|"ready":/;

/** @param machineMsOf converts wall time to that clock */
export function readEvent(line: string, node: number, machineMsOf: (wallMs: number) => number): LoggedEvent | null {
  if (!RELEVANT.test(line)) return null;
  let fields: { readonly [name: string]: unknown };
  try {
    fields = JSON.parse(line) as { readonly [name: string]: unknown };
  } catch {
    return null; // not a line of the log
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
