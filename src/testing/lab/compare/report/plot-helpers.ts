/**
 * Helpers for the report's plots. Each arm has its own colour, marker and line style, so plots also work in greyscale.
 */
import type { Point, Size } from "../../../../console/drawings/svg.js";
import type { Arm } from "../benchmark-result-types.js";
import { type Content, type Markup, markup } from "./markup.js";

/** @param label  a description for screen readers */
export function drawing({ width, height }: Size, label: string, content: Content): Markup {
  return markup`<div class="drawing"><svg viewBox="0 0 ${width} ${height}" role="img" aria-label="${label}">${content}</svg></div>
`;
}

/** Draws a line through the points in the arm's line style. */
export function path(points: readonly Point[], arm: Arm): Markup {
  return markup`<polyline class="path ${arm}" points="${points.map(({ x, y }) => `${round(x)},${round(y)}`).join(" ")}"/>`;
}

/** Draws the marker for one round: a circle, square or triangle with a tooltip. */
export function sign(arm: Arm, { x, y }: Point, label: string): Markup {
  return markup`<g class="sign ${arm}">${shape(arm, { x, y })}<title>${label}</title></g>`;
}

function shape(arm: Arm, { x, y }: Point): Markup {
  switch (arm) {
    case "raft":
      return markup`<circle cx="${x}" cy="${y}" r="3.5"/>`;
    case "zookeeper":
      return markup`<rect x="${x - 3.2}" y="${y - 3.2}" width="6.4" height="6.4"/>`;
    case "zookeeper-design":
      return markup`<path d="M${x} ${y - 4.2}l4.2 7.4h-8.4z"/>`;
  }
}

/** Spreads positions at least `distance` apart, preserving their order and moving them as little as possible. */
export function apart(wanted: readonly number[], distance: number): readonly number[] {
  const order = wanted.map((position, i) => ({ position, i })).sort((a, b) => a.position - b.position || a.i - b.i);
  const blocks: { positions: number[]; start: number }[] = [];
  for (const { position } of order) {
    blocks.push({ positions: [position], start: position });
    joinLast(blocks, distance);
  }
  const spread = blocks.flatMap(({ positions, start }) => positions.map((_, i) => start + i * distance));
  const result = [...wanted];
  order.forEach(({ i }, rank) => (result[i] = spread[rank] ?? 0));
  return result;
}

/** Merges overlapping blocks, centred on the wanted positions of their members. */
function joinLast(blocks: { positions: number[]; start: number }[], distance: number): void {
  for (;;) {
    const [before, last] = blocks.slice(-2);
    if (before === undefined || last === undefined || before.start + before.positions.length * distance <= last.start)
      return;
    const positions = [...before.positions, ...last.positions];
    const start = positions.reduce((sum, position, i) => sum + position - i * distance, 0) / positions.length;
    blocks.splice(-2, 2, { positions, start });
  }
}

function round(n: number): number {
  return Math.round(n * 100) / 100;
}
