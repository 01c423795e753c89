/** One failover in each design, in the pictures of the console: before, over time, and after. */
import { closeUp, electionsIn } from "../../../../console/drawings/lanes.js";
import { picturesOf } from "../../../../console/drawings/moment.js";
import type { Picture } from "../../../../console/drawings/svg.js";
import { timeLine } from "../../../../console/drawings/time-line.js";
import type { Moment } from "../../../../protocol/reports/quorum.js";
import type { Timeline } from "../results.js";
import { ARM_NAMES } from "../summary/words.js";
import { type Content, type Markup, markup } from "./markup.js";

const WIDTH = 760;
const HALF_WIDTH = 370;

/** None for results of older builds, which have not recorded them. */
export function failoverPictures(timelines: readonly Timeline[]): readonly Content[] {
  const failovers = timelines.flatMap(({ recorded, ...rest }) =>
    recorded === undefined ? [] : [{ ...rest, ...recorded }],
  );
  if (failovers.length === 0) return [];
  const lastMs = failovers.flatMap(({ events }) => events).reduce((most, { atMs }) => Math.max(most, atMs), 1);
  const period = { fromMs: -lastMs / 5, untilMs: lastMs, zeroMs: 0, zeroLabel: "fault" };
  return [
    markup`<p class="soft">The first round, as the nodes reported it before the fault and after the failover. The first time line of each design has the same scale; nothing was recorded after the failover.</p>`,
    ...failovers.map(({ arm, title, before, after, lanes }) => {
      const { kind } = after;
      const election = electionsIn(lanes).findLast(({ untilMs }) => untilMs >= 0);
      const endMs = Math.max(...lanes.map(({ spans }) => spans.at(-1)?.fromMs ?? 0));
      const close = election === undefined ? null : closeUp(election, endMs);
      return markup`<h3>${ARM_NAMES[arm]}: ${title}</h3>
${figure("Over time", timeLine({ kind, lanes, ...period }, WIDTH))}
${close === null ? "" : figure("The election, close up", timeLine({ kind, lanes, ...close }, WIDTH))}
<div class="pair">${column("Before", before)}${column("After", after)}</div>
`;
    }),
  ];
}

function column(when: string, moment: Moment): Markup {
  return markup`<div>${picturesOf(moment).map(({ title, draw }) => figure(`${when}: ${title.toLowerCase()}`, draw(HALF_WIDTH)))}</div>`;
}

function figure(title: string, { svg, says }: Picture): Markup {
  return markup`<figure><b>${title}</b><div class="scroll">${svg}</div><figcaption aria-hidden="true">${says}</figcaption></figure>`;
}
