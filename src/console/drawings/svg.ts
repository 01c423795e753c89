/**
 * Drawings are pure functions from data to a tree of SVG elements. The console renders the tree with Preact, and the
 * report of `kontiki compare` serializes it as text. The console's Content-Security-Policy forbids inline styles, so
 * elements use the classes in style.ts.
 *
 *     Moment      ──▶ raft-nodes.ts, raft-logs.ts, zookeeper.ts ──▶ Picture
 *     TimeLine    ──▶ node-role-timeline.ts ──▶ Picture
 *     two Moments ──▶ raft-captions.ts, zookeeper-captions.ts ──▶ captions
 *     Recording   ──▶ playback-steps.ts ──▶ steps
 */

export interface Shape {
  readonly tag: string;
  readonly attributes: { readonly [name: string]: string | number };
  readonly children: readonly (Shape | string)[];
}

export type Shapes = Shape | readonly Shapes[];

export interface Picture {
  /** A description of the diagram, used as its caption and as its only text for screen readers. */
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

/** Draws the arrowhead as a polygon, because SVG markers need ids, which would clash between diagrams on one page. */
export function arrow(from: Point, to: Point, kind: string): Shape {
  return shape("g", { class: `arrow ${kind}` }, line(from, along(to, from, 7), "shaft"), arrowHead(from, to));
}

export function arrowHead(from: Point, to: Point): Shape {
  return polygon([to, along(to, from, 10, 4.5), along(to, from, 10, -4.5)], "head");
}

/** Returns the point at `distance` along the line from `from` to `to`, shifted right by `aside`. */
export function along(from: Point, to: Point, distance: number, aside = 0): Point {
  const length = Math.hypot(to.x - from.x, to.y - from.y) || 1;
  const [dx, dy] = [(to.x - from.x) / length, (to.y - from.y) / length];
  return { x: from.x + dx * distance - dy * aside, y: from.y + dy * distance + dx * aside };
}

/** Draws a label with an opaque background, so that it is readable on top of lines. */
export function plate({ x, y }: Point, kind: string, word: string): Shape {
  const width = textWidth(word) + 10;
  return shape(
    "g",
    { class: `plate ${kind}` },
    box({ x: x - width / 2, y: y - 9, width, height: 18 }, "ground", 9),
    text({ x, y: y + 4 }, "middle", word),
  );
}

/** Estimates the rendered width in pixels. */
export function textWidth(content: string): number {
  return content.length * 6.6;
}

/** A legend entry: a symbol of at most 24 by 16 pixels, centred on a point, and its label. */
export type Key = readonly [sample: (at: Point) => Shapes, meaning: string];

/** Draws a legend, wrapped to the given width. `bottom` in the result is the y coordinate of its lower edge. */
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
