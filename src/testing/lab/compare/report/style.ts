/** Style of the page: light, dark and print. Nothing is fetched, so it uses system fonts. */
export const STYLE = `
:root {
  color-scheme: light dark;
  --paper: #fff; --ink: #1c2128; --soft: #59636e; --rule: #d5dae0; --shade: #f4f6f8;
  --raft: #0066b3; --zookeeper: #b84a00; --zookeeper-design: #00775a;
  --bad: #b3261e; --phase-1: #dfe5ec; --phase-2: #a9b8c9; --phase-3: #46607d; --hatch: #46607d;
}
@media (prefers-color-scheme: dark) {
  :root {
    --paper: #14181d; --ink: #e3e7ec; --soft: #9aa5b1; --rule: #343c46; --shade: #1d232a;
    --raft: #5fb0f0; --zookeeper: #f0924f; --zookeeper-design: #4cc79f;
    --bad: #ff8a80; --phase-1: #2f3a46; --phase-2: #566b82; --phase-3: #a9c1dc; --hatch: #a9c1dc;
  }
}
@media print {
  :root {
    color-scheme: light;
    --paper: #fff; --ink: #000; --soft: #444; --rule: #bbb; --shade: #fff;
    --raft: #0066b3; --zookeeper: #b84a00; --zookeeper-design: #00775a;
    --bad: #b3261e; --phase-1: #dfe5ec; --phase-2: #a9b8c9; --phase-3: #46607d; --hatch: #46607d;
  }
}
* { box-sizing: border-box; print-color-adjust: exact; -webkit-print-color-adjust: exact; }
body {
  margin: 0 auto; padding: 2rem 1.25rem 4rem; max-width: 62rem;
  background: var(--paper); color: var(--ink); font: 16px/1.5 system-ui, sans-serif;
}
h1 { font-size: 1.7rem; line-height: 1.25; margin: 0 0 .25rem; }
h2 { font-size: 1.25rem; margin: 2.75rem 0 .5rem; padding-top: .75rem; border-top: 1px solid var(--rule); }
h3 { font-size: 1rem; margin: 1.5rem 0 .25rem; }
p, li { max-width: 46rem; }
.verdict { font-size: 1.15rem; }
.soft, caption, figcaption { color: var(--soft); }
.bad { color: var(--bad); font-weight: 600; }
.scroll, .drawing { overflow-x: auto; }
table { border-collapse: collapse; width: 100%; font-size: .875rem; margin: .75rem 0; }
caption { text-align: left; padding-bottom: .4rem; }
th, td { text-align: left; vertical-align: top; padding: .3rem .75rem .3rem 0; border-bottom: 1px solid var(--rule); }
th { font-weight: 600; }
tbody th { font-weight: 400; }
tr.metric th { font-weight: 600; padding-top: .8rem; border-bottom: 0; }
td.number, th.number { text-align: right; font-variant-numeric: tabular-nums; white-space: nowrap; }
td.versus, th.versus { padding-left: 1rem; }
dd { margin: 0; }
dt { margin-top: 1rem; }
dd p { margin: .25rem 0; }
td small { display: block; color: var(--soft); }
td.case { padding-left: 1rem; }
.drawing svg { display: block; width: 100%; min-width: 36rem; max-width: 54rem; height: auto; margin: .75rem 0; font: 12px system-ui, sans-serif; }
.drawing text { fill: var(--ink); paint-order: stroke; stroke: var(--paper); stroke-width: 3px; stroke-linejoin: round; }
.drawing .tick, .drawing .axis { fill: var(--soft); }
.drawing .group { font-weight: 600; }
.drawing .middle { text-anchor: middle; }
.drawing .end { text-anchor: end; }
.drawing .grid { stroke: var(--rule); }
.drawing .fault { stroke: var(--bad); stroke-width: 1.5; }
.drawing .leader { stroke: var(--soft); stroke-dasharray: 1 3; }
.drawing .path { fill: none; stroke-width: 1.75; }
.drawing .path.raft { stroke: var(--raft); }
.drawing .path.zookeeper { stroke: var(--zookeeper); stroke-dasharray: 7 3; }
.drawing .path.zookeeper-design { stroke: var(--zookeeper-design); stroke-dasharray: 2 3; }
.drawing .sign { stroke: var(--paper); stroke-width: .75; }
.drawing .sign.raft { fill: var(--raft); }
.drawing .sign.zookeeper { fill: var(--zookeeper); }
.drawing .sign.zookeeper-design { fill: var(--zookeeper-design); }
.drawing .bar { fill: var(--phase-1); }
.drawing .phase { stroke: var(--paper); }
.drawing .detect { fill: var(--phase-1); }
.drawing .load { fill: var(--phase-3); }
.drawing .apply { fill: var(--phase-2); }
.drawing .elect { fill: url(#hatch-elect); }
.drawing .decide { fill: url(#hatch-decide); }
.drawing .acknowledge { fill: url(#hatch-acknowledge); }
.drawing .ground-elect, .drawing .ground-decide, .drawing .ground-acknowledge { fill: var(--paper); }
.drawing .hatch { stroke: var(--hatch); stroke-width: 2; }
.drawing text.inside { fill: var(--ink); stroke-width: 7px; }
.drawing text.inside.detect, .drawing text.inside.load, .drawing text.inside.apply { stroke: none; }
.drawing text.inside.load { fill: var(--paper); }
figure { margin: 1rem 0; break-inside: avoid; font-size: .875rem; }
figure svg.picture { margin: .4rem 0; }
section > figure svg.picture { min-width: 36rem; }
.pair { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(20rem, 100%), 1fr)); gap: 0 2rem; }
@media print {
  body { font-size: 10pt; max-width: none; padding: 0; }
  .drawing svg { min-width: 0; max-width: 17cm; }
  .drawing, tr, li { break-inside: avoid; }
  h2, h3, section > p { break-after: avoid; }
}
`;
