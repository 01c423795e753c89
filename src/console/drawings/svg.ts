/**
 * Drawings are pure functions from data to a tree of SVG elements. The console renders the tree with Preact, and the report of `kontiki compare` as text. Elements have classes
 * and no styles of their own, which the console's Content-Security-Policy forbids: style.ts has the rules.
 *
 *     Moment ──▶ raft-nodes, raft-logs, zookeeper ──▶ Picture          two moments ──▶ raft-captions, zookeeper-captions
 *     Lanes  ──▶ time-line ─────────────────────────▶ Picture          Recording ────▶ story
 */

export interface Shape {
  readonly tag: string;
  readonly attributes: { readonly [name: string]: string | number };
  readonly children: readonly (Shape | string)[];
}

export type Shapes = Shape | readonly Shapes[];

export interface Picture {
  /** What it shows, in sentences: the caption, and all that a screen reader gets. */
  readonly says: string;
  readonly svg: Shape;
}

export interface Point {
  readonly x: number;
  readonly y: number;
}

export interface Size {
  readonly width: number;
  readonly height: number;
}

export function shape(tag: string, attributes: Shape["attributes"], ...children: readonly (Shapes | string)[]): Shape {
  return { tag, attributes, children: children.flatMap(flattened) };
}

function flattened(child: Shapes | string): readonly (Shape | string)[] {
  return typeof child === "string" || "tag" in child ? [child] : child.flatMap(flattened);
}

export function picture({ width, height }: Size, says: string, shapes: Shapes): Picture {
  const viewBox = `0 0 ${Math.ceil(width)} ${Math.ceil(height)}`;
  const attributes = { class: "picture", viewBox, width: Math.ceil(width), role: "img", "aria-label": says };
  return { says, svg: shape("svg", attributes, shapes) };
}

export function text({ x, y }: Point, kind: string, content: string): Shape {
  return shape("text", { x, y, class: kind }, content);
}

export function line(from: Point, to: Point, kind: string): Shape {
  return shape("line", { x1: from.x, y1: from.y, x2: to.x, y2: to.y, class: kind });
}

export function box({ x, y, width, height }: Point & Size, kind: string, radius = 3): Shape {
  return shape("rect", { x, y, width, height, rx: radius, class: kind });
}

export function circle({ x, y }: Point, radius: number, kind: string): Shape {
  return shape("circle", { cx: x, cy: y, r: radius, class: kind });
}

export function polygon(points: readonly Point[], kind: string): Shape {
  return shape("polygon", {
    points: points.map(({ x, y }) => `${x.toFixed(1)},${y.toFixed(1)}`).join(" "),
    class: kind,
  });
}

/** With a head of its own: markers need ids, which would clash between the pictures of a page. */
export function arrow(from: Point, to: Point, kind: string): Shape {
  return shape("g", { class: `arrow ${kind}` }, line(from, along(to, from, 7), "shaft"), arrowHead(from, to));
}

export function arrowHead(from: Point, to: Point): Shape {
  return polygon([to, along(to, from, 10, 4.5), along(to, from, 10, -4.5)], "head");
}

/** The point so far from `from` towards `to`, and `aside` to the right of that way. */
export function along(from: Point, to: Point, distance: number, aside = 0): Point {
  const length = Math.hypot(to.x - from.x, to.y - from.y) || 1;
  const [dx, dy] = [(to.x - from.x) / length, (to.y - from.y) / length];
  return { x: from.x + dx * distance - dy * aside, y: from.y + dy * distance + dx * aside };
}

/** A word on a plate, to be read on top of lines. */
export function plate({ x, y }: Point, kind: string, word: string): Shape {
  const width = textWidth(word) + 10;
  return shape(
    "g",
    { class: `plate ${kind}` },
    box({ x: x - width / 2, y: y - 9, width, height: 18 }, "ground", 9),
    text({ x, y: y + 4 }, "middle", word),
  );
}

/** An estimate. */
export function textWidth(content: string): number {
  return content.length * 6.6;
}

/** A sample, drawn around a point within 24 by 16, and what it means. */
export type Key = readonly [sample: (at: Point) => Shapes, meaning: string];

/** In as many rows as the width needs. @returns `bottom`: where it ends */
export function legend(keys: readonly Key[], top: number, width: number): { shapes: Shapes; bottom: number } {
  let [x, y] = [0, top + 10];
  const shapes = keys.map(([sample, meaning]) => {
    const needed = 30 + textWidth(meaning);
    if (x > 0 && x + needed > width) [x, y] = [0, y + 22];
    const key = [sample({ x: x + 13, y }), text({ x: x + 30, y: y + 4 }, "faint", meaning)];
    x += needed + 14;
    return key;
  });
  return { shapes, bottom: y + 12 };
}
