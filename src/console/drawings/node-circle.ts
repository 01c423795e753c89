/**
 * Draws a node as a disc with its name, role and term. The border also shows the role: double for a leader, dashed for
 * a node that is trying to become one, dotted for an absent node.
 */
import type { Span } from "../../protocol/reports/quorum-view-types.js";
import { circle, type Point, type Shape, shape, text } from "./svg.js";
import { ROLES } from "./caption-text.js";

export const RADIUS = 44;
/** The maximum number of nodes drawn. Further nodes appear only in the caption. */
export const DRAWN_MAX = 9;

export function nodeDisc(at: Point, role: Span["role"], lines: { name: string; role?: string; detail: string }): Shape {
  const leads = role === "leader" || role === "controller";
  return shape(
    "g",
    { class: `is-${role}` },
    leads ? circle(at, RADIUS + 4, "ring") : [],
    circle(at, RADIUS, "body"),
    text({ x: at.x, y: at.y - 12 }, "middle name", lines.name),
    text({ x: at.x, y: at.y + 5 }, role === "pre-candidate" ? "middle tiny" : "middle", lines.role ?? ROLES[role]),
    text({ x: at.x, y: at.y + 22 }, "middle", lines.detail),
  );
}

export function notDrawn(what: string, count: number): readonly string[] {
  return count > DRAWN_MAX ? [`The first ${DRAWN_MAX} of ${count} ${what} are drawn.`] : [];
}
