/** Draws the members of a Raft quorum in a ring, with their roles, terms, votes and partitioned links. */
import type { RaftMoment, RaftNode } from "../../protocol/reports/quorum-view-types.js";
import { DRAWN_MAX, nodeDisc, notDrawn, RADIUS } from "./node-circle.js";
import {
  along,
  arrow,
  arrowHead,
  type Key,
  legend,
  line,
  type Picture,
  picture,
  plate,
  type Point,
  shape,
  type Shapes,
  text,
} from "./svg.js";
import { absences, capital, idsOf, named } from "./caption-text.js";

const MIN_WIDTH = 340;
/** Space above and below the ring for the looped arrow of a node that votes for itself. */
const MARGIN = RADIUS + 36;
/** The sideways offset of an arrow from the line between two nodes, so that opposite arrows do not overlap. */
const ASIDE = 10;

const sample = (kind: string) => (at: Point) => arrow({ ...at, x: at.x - 12 }, { ...at, x: at.x + 12 }, kind);
const KEYS: readonly Key[] = [
  [sample("vote"), "vote"],
  [sample("vote old"), "old vote"],
  [sample("entries"), "replication"],
];

export function raftNodes(moment: RaftMoment): Picture {
  const nodes = moment.nodes.slice(0, DRAWN_MAX);
  const { positions, width, height } = ring(nodes.length);
  const at = (id: number | null | undefined) => positions[nodes.findIndex((one) => one.id === id)];
  const newest = Math.max(0, ...nodes.map(({ state }) => state?.term ?? 0));
  const votes = nodes.map(({ id, state }): Shapes => {
    const [from, to] = [at(id), at(state?.votedFor)];
    if (state === null || from === undefined || to === undefined) return [];
    const kind = state.term < newest ? "vote old" : "vote";
    if (from === to) return ownVote(from, from.y > height / 2, kind);
    const label = isCut(moment, id, state.votedFor) ? [] : plate(along(from, to, RADIUS + 30, ASIDE), kind, "vote");
    return [between(from, to, kind), label];
  });
  const entries = nodes.map((node) => {
    const [from, to] = [at(node.state?.leader), at(node.id)];
    return from === undefined || to === undefined || !isFed(node, moment) ? [] : between(from, to, "entries");
  });
  const cuts = moment.cuts.map(([a, b]) => {
    const [from, to] = [at(a), at(b)];
    return from === undefined || to === undefined ? [] : cut(from, to);
  });
  const keys = legend(KEYS, height, width);
  return picture({ width, height: keys.bottom }, raftSentence(moment), [
    entries,
    votes,
    cuts,
    nodes.map((node, i) => disc(node, positions[i] ?? { x: 0, y: 0 })),
    keys.shapes,
  ]);
}

function ring(count: number): { positions: readonly Point[]; width: number; height: number } {
  const radius = count < 2 ? 0 : count === 3 ? 132 : Math.max(120, 78 / Math.sin(Math.PI / count));
  const around = Array.from({ length: count }, (_, i) => {
    const angle = (2 * Math.PI * i) / count - (count === 2 ? Math.PI / 2 : 0);
    return { x: radius * Math.sin(angle), y: -radius * Math.cos(angle) };
  });
  const width = Math.max(MIN_WIDTH, ...around.map(({ x }) => 2 * (x + RADIUS + 8)));
  const [top, bottom] = [Math.min(0, ...around.map(({ y }) => y)), Math.max(0, ...around.map(({ y }) => y))];
  const positions = around.map(({ x, y }) => ({ x: x + width / 2, y: y - top + MARGIN }));
  return { positions, width, height: bottom - top + 2 * MARGIN };
}

function disc({ id, absence, state, isVoter }: RaftNode, at: Point): Shapes {
  const role = absence ?? state?.role ?? "unknown";
  const was = absence === null ? "" : `${state?.role ?? ""} `;
  const detail = state === null ? "term ?" : absence === null ? `term ${state.term}` : `${was}${state.term}`;
  return nodeDisc(at, role, {
    name: `Node ${id}`,
    detail,
    ...(role === "follower" && !isVoter ? { role: "learner" } : {}),
  });
}

/** Whether the node follows a running leader in the same term, with no known network partition between them. */
function isFed({ id, absence, state }: RaftNode, moment: RaftMoment): boolean {
  const leader = moment.nodes.find((one) => one.id === state?.leader && one.id !== id);
  if (absence !== null || leader?.absence !== null || leader.state?.role !== "leader") return false;
  return leader.state.term === state?.term && !isCut(moment, id, leader.id);
}

export function isCut({ cuts }: RaftMoment, a: number, b: number | null): boolean {
  return a !== b && cuts.some((pair) => pair.includes(a) && pair.some((id) => id === b));
}

function between(from: Point, to: Point, kind: string): Shapes {
  return arrow(along(from, to, RADIUS + 5, ASIDE), along(to, from, RADIUS + 5, -ASIDE), kind);
}

function ownVote({ x, y }: Point, isBelow: boolean, kind: string): Shapes {
  const out = (distance: number) => y + (isBelow ? 1 : -1) * (RADIUS + distance);
  const d = `M${x - 12} ${out(3)}C${x - 26} ${out(38)} ${x + 24} ${out(38)} ${x + 14} ${out(10)}`;
  const head = arrowHead({ x: x + 18, y: out(22) }, { x: x + 12, y: out(3) });
  return [
    shape("g", { class: `arrow ${kind}` }, shape("path", { d, class: "shaft" }), head),
    text(
      { x: x + (x > MIN_WIDTH / 2 + 1 ? -22 : 24), y: out(22) + 4 },
      x > MIN_WIDTH / 2 + 1 ? "faint end" : "faint",
      "own vote",
    ),
  ];
}

function cut(from: Point, to: Point): Shapes {
  const middle = { x: (from.x + to.x) / 2, y: (from.y + to.y) / 2 };
  return [line(along(from, to, RADIUS), along(to, from, RADIUS), "cut"), plate(middle, "harm", "\u2715 cut")];
}

/** Returns the nodes that are known to have voted for node `id` in this term. */
export function votersFor({ nodes }: RaftMoment, id: number, term: number): readonly number[] {
  return idsOf(nodes.filter(({ state }) => state?.votedFor === id && state.term === term));
}

export function majorityOf({ nodes }: RaftMoment): number {
  return Math.floor(nodes.filter(({ isVoter }) => isVoter).length / 2) + 1;
}

export function raftSentence(moment: RaftMoment): string {
  const running = moment.nodes.flatMap(({ id, absence, state }) =>
    absence === null && state !== null ? [{ id, ...state }] : [],
  );
  const newest = Math.max(0, ...running.map(({ term }) => term));
  const having = (role: string) => running.filter((one) => one.role === role);
  const votes = (id: number, term: number) => {
    const ids = votersFor(moment, id, term);
    return `the vote${ids.length === 1 ? "" : "s"} of ${named("node", ids)}`;
  };
  const leader = having("leader").find(({ term }) => term === newest);
  const voters = moment.nodes.filter(({ isVoter }) => isVoter).length;
  const asking = idsOf(having("pre-candidate"));
  return [
    running.length === 0
      ? "No node reports its state."
      : leader === undefined
        ? `No leader is known in term ${newest}: winning requires ${majorityOf(moment)} of ${voters} votes.`
        : `Node ${leader.id} leads in term ${newest}, and has ${votes(leader.id, newest)}.`,
    ...having("leader")
      .filter((one) => one !== leader)
      .map(({ id, term }) => `Node ${id} still acts as the leader, in the old term ${term}.`),
    ...having("candidate").map(
      ({ id, term }) => `Node ${id} is a candidate in term ${term}, and has ${votes(id, term)}.`,
    ),
    ...(asking.length === 0
      ? []
      : [`${capital(named("node", asking))} ${asking.length === 1 ? "asks" : "ask"} for pre-votes.`]),
    ...absences("Node", moment.nodes),
    ...(moment.cuts.length === 0 ? [] : [`Cut links: ${moment.cuts.map((pair) => pair.join("\u2013")).join(", ")}.`]),
    ...notDrawn("nodes", moment.nodes.length),
  ].join(" ");
}
