/** Builds each node's role history for the timeline, from a recording or from successive polls of a live cluster. */
import type { Lane, QuorumView, Span } from "../../protocol/reports/quorum-view-types.js";
import type { Frame } from "../../protocol/reports/simulation-recording.js";
import { rolesOf } from "./quorum-snapshot-helpers.js";

/** The maximum number of spans kept per node of a live cluster. */
const SPANS_MAX = 200;

export function roleHistoriesOf(frames: readonly Frame[]): readonly Lane[] {
  const lanes = new Map<number, Span[]>();
  for (const { atMs, moment } of frames)
    for (const { id, ...now } of rolesOf(moment)) {
      const spans = lanes.get(id) ?? [];
      if (!isSame(spans.at(-1), now)) spans.push({ fromMs: atMs, ...now });
      lanes.set(id, spans);
    }
  return [...lanes].map(([id, spans]) => ({ id, spans }));
}

/**
 * Merges a new poll into the role histories. A responding node reports its own history. An unresponsive node keeps its
 * earlier history, and is shown as unknown between the two polls and as absent from this poll on.
 * @param before the result for the previous poll
 */
export function withLatestView(before: Pick<QuorumView, "atMs" | "lanes"> | null, latest: QuorumView): QuorumView {
  const lanes = (latest.moment === null ? [] : rolesOf(latest.moment)).map(({ id, role }): Lane => {
    const known = before?.lanes.find((one) => one.id === id)?.spans ?? [];
    const told = latest.lanes.find((one) => one.id === id)?.spans ?? [];
    const sinceMs = told[0]?.fromMs;
    if (sinceMs !== undefined)
      return { id, spans: [...known.filter(({ fromMs }) => fromMs < sinceMs), ...told].slice(-SPANS_MAX) };
    if (known.at(-1)?.role === role) return { id, spans: known };
    const gap: Span = { fromMs: Math.max(before?.atMs ?? 0, known.at(-1)?.fromMs ?? 0), role: "unknown", term: 0 };
    const now: Span = { fromMs: Math.max(latest.atMs, gap.fromMs), role, term: 0 };
    return {
      id,
      spans: [...known, ...(known.length === 0 ? [] : [gap]), ...(role === "unknown" ? [] : [now])].slice(-SPANS_MAX),
    };
  });
  return { ...latest, lanes };
}

function isSame(a: Omit<Span, "fromMs"> | undefined, b: Omit<Span, "fromMs">): boolean {
  return a?.role === b.role && a.term === b.term;
}

/** Role changes within this interval of each other belong to the same election. */
const BURST_MS = 150;

export interface Period {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** Returns the period of each successful election, in time order. An election is a burst of role changes. */
export function electionsIn(lanes: readonly Lane[]): readonly Period[] {
  const changes = lanes
    .flatMap(({ spans }) => spans.map((span, i) => ({ ...span, endsIt: endsElection(spans[i - 1], span) })))
    .filter(({ role }) => role !== "unknown")
    .sort((a, b) => a.fromMs - b.fromMs);
  const bursts: { fromMs: number; untilMs: number; isWon: boolean }[] = [];
  for (const { fromMs, role, endsIt } of changes) {
    const last = bursts.at(-1);
    const isWon = role === "leader" || role === "controller" || role === "loading";
    if (last === undefined || (fromMs - last.untilMs > BURST_MS && !endsIt))
      bursts.push({ fromMs, untilMs: fromMs, isWon });
    else Object.assign(last, { untilMs: fromMs, isWon: last.isWon || isWon });
  }
  return bursts.filter(({ isWon }) => isWon).map(({ fromMs, untilMs }) => ({ fromMs, untilMs }));
}

/** Whether this role change completes an election, regardless of how long voting or loading the metadata took. */
function endsElection(before: Span | undefined, { role }: Span): boolean {
  return before?.role === "loading" || (before?.role === "candidate" && role === "leader");
}

/**
 * Zooms in on a period: adds a margin on both sides, and puts time zero at the period's start.
 * @param endMs the end of the recorded data, which limits the right margin
 */
export function closeUp({ fromMs, untilMs }: Period, endMs: number): Period & { readonly zeroMs: number } {
  const marginMs = Math.max(1, (untilMs - fromMs) / 5);
  return {
    fromMs: fromMs - marginMs,
    untilMs: Math.max(untilMs, Math.min(endMs, untilMs + 2 * marginMs)),
    zeroMs: fromMs,
  };
}
