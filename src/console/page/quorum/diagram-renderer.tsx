/** Renders diagrams from src/console/drawings as Preact elements. */
import { h, type VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { picturesOf } from "../../drawings/quorum-snapshot-helpers.js";
import { PICTURE_STYLE } from "../../drawings/style.js";
import type { Picture, Shape } from "../../drawings/svg.js";
import type { Moment } from "../../../protocol/reports/quorum-view-types.js";
import { Card } from "../kit/components.js";

/** Below this width, a diagram is scaled down instead of laid out again. */
const MIN_WIDTH = 300;

/** Installs the diagrams' CSS. The CSS is a string, because the report of `kontiki compare` also embeds it. */
export function usePictureStyle(): void {
  useLayoutEffect(() => {
    const sheet = new CSSStyleSheet();
    sheet.replaceSync(PICTURE_STYLE);
    document.adoptedStyleSheets = [...document.adoptedStyleSheets, sheet];
    return () => void (document.adoptedStyleSheets = document.adoptedStyleSheets.filter((one) => one !== sheet));
  }, []);
}

/** Draws a diagram at the available width, and redraws it on resize. */
export function Figure({ draw }: { draw: (width: number) => Picture }) {
  const figure = useRef<HTMLElement>(null);
  const [width, setWidth] = useState(MIN_WIDTH);
  useLayoutEffect(() => {
    const measure = () => setWidth(Math.max(MIN_WIDTH, Math.floor(figure.current?.clientWidth ?? 0)));
    const observer = new ResizeObserver(measure);
    if (figure.current !== null) observer.observe(figure.current);
    measure();
    return () => observer.disconnect();
  }, []);
  const picture = draw(width);
  return (
    <figure class="drawn" ref={figure}>
      {element(picture.svg)}
      <figcaption aria-hidden="true">{picture.says}</figcaption>
    </figure>
  );
}

/** Shows all diagrams of one quorum state, side by side if they fit. */
export function MomentCards({ moment }: { moment: Moment }) {
  return (
    <>
      {picturesOf(moment).map(({ title, draw }) => (
        <Card key={title} title={title}>
          <Figure draw={draw} />
        </Card>
      ))}
    </>
  );
}

function element({ tag, attributes, children }: Shape): VNode {
  return h(tag, attributes, ...children.map((child) => (typeof child === "string" ? child : element(child)))) as VNode;
}
