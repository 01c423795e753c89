/** The lanes of a time line: from the frames of a recording, or from one look at a live cluster after another. */
import type { Lane, QuorumView, Span } from "../../protocol/reports/quorum.js";
import type { Frame } from "../../protocol/reports/recording.js";
import { rolesOf } from "./moment.js";

/** Of each lane of a live cluster. */
const SPANS_MAX = 200;

export function lanesOf(frames: readonly Frame[]): readonly Lane[] {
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
 * A node that responds tells its own history. One that does not keeps what it has told: what it did since the last look is unknown, and it is absent from this one on.
 * @param before as returned for the last look
 */
export function withLook(before: Pick<QuorumView, "atMs" | "lanes"> | null, look: QuorumView): QuorumView {
  const lanes = (look.moment === null ? [] : rolesOf(look.moment)).map(({ id, role }): Lane => {
    const known = before?.lanes.find((one) => one.id === id)?.spans ?? [];
    const told = look.lanes.find((one) => one.id === id)?.spans ?? [];
    const sinceMs = told[0]?.fromMs;
    if (sinceMs !== undefined)
      return { id, spans: [...known.filter(({ fromMs }) => fromMs < sinceMs), ...told].slice(-SPANS_MAX) };
    if (known.at(-1)?.role === role) return { id, spans: known };
    const gap: Span = { fromMs: Math.max(before?.atMs ?? 0, known.at(-1)?.fromMs ?? 0), role: "unknown", term: 0 };
    const now: Span = { fromMs: Math.max(look.atMs, gap.fromMs), role, term: 0 };
    return {
      id,
      spans: [...known, ...(known.length === 0 ? [] : [gap]), ...(role === "unknown" ? [] : [now])].slice(-SPANS_MAX),
    };
  });
  return { ...look, lanes };
}

function isSame(a: Omit<Span, "fromMs"> | undefined, b: Omit<Span, "fromMs">): boolean {
  return a?.role === b.role && a.term === b.term;
}

/** Changes that are closer than that belong to the same election. */
const BURST_MS = 150;

export interface Period {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** Around each election that was won: the changes of roles that followed each other closely. In order. */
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

/** However long it has taken to collect the votes, or to load the metadata. */
function endsElection(before: Span | undefined, { role }: Span): boolean {
  return before?.role === "loading" || (before?.role === "candidate" && role === "leader");
}

/** With room on both sides, and time counted from its start. @param endMs nothing is known beyond it */
export function closeUp({ fromMs, untilMs }: Period, endMs: number): Period & { readonly zeroMs: number } {
  const room = Math.max(1, (untilMs - fromMs) / 5);
  return { fromMs: fromMs - room, untilMs: Math.max(untilMs, Math.min(endMs, untilMs + 2 * room)), zeroMs: fromMs };
}
