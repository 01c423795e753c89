/** The CSS of all diagrams in the console and the HTML report. The theme follows the page's `color-scheme`. */
export const PICTURE_STYLE = `
svg.picture {
  --p-ink: light-dark(#1c2128, #e6eaef); --p-faint: light-dark(#57606a, #a3adb8); --p-rule: light-dark(#d8dde3, #39414b);
  --p-paper: light-dark(#fff, #171b21); --p-sunken: light-dark(#f3f5f8, #20262e);
  --p-lead: light-dark(#116b45, #62d6a0); --p-follow: light-dark(#3b6ea8, #7fb0e8); --p-follow-soft: light-dark(#e3edf9, #1f3550);
  --p-ask: light-dark(#96590a, #f0b54d); --p-ask-soft: light-dark(#ffd98a, #5e4210); --p-ask-softer: light-dark(#fff3d6, #352a14);
  --p-harm: light-dark(#b3261e, #ff948a); --p-harm-soft: light-dark(#fdeceb, #40201e);
  display: block; max-width: 100%; height: auto; margin: 0; font: 12px system-ui, sans-serif;
}
svg.picture text { fill: var(--p-ink); stroke: none; }
svg.picture .name { font-weight: 650; font-size: 13px; }
svg.picture .tiny { font-size: 10.5px; }
svg.picture .faint { fill: var(--p-faint); }
svg.picture .harmed { fill: var(--p-harm); }
svg.picture .middle { text-anchor: middle; }
svg.picture .end { text-anchor: end; }
svg.picture .path { font-family: ui-monospace, monospace; fill: var(--p-ink); }
svg.picture .rule { stroke: var(--p-rule); }
svg.picture .body { fill: var(--p-follow-soft); stroke: var(--p-follow); stroke-width: 1.5; }
svg.picture .ring { fill: none; stroke: var(--p-lead); stroke-width: 2; }
svg.picture :is(.is-leader, .is-controller) .body { fill: var(--p-lead); stroke: var(--p-lead); }
svg.picture :is(.is-leader, .is-controller) text { fill: var(--p-paper); }
svg.picture :is(.is-candidate, .is-loading) .body { fill: var(--p-ask-soft); stroke: var(--p-ask); stroke-width: 2.5; stroke-dasharray: 9 3; }
svg.picture .is-pre-candidate .body { fill: var(--p-ask-softer); stroke: var(--p-ask); stroke-dasharray: 4 3; }
svg.picture :is(.is-down, .is-frozen, .is-silent) .body { fill: var(--p-harm-soft); stroke: var(--p-harm); stroke-dasharray: 1.5 3; }
svg.picture :is(.is-down, .is-frozen, .is-silent) text { fill: var(--p-harm); }
svg.picture :is(.is-unknown, .is-founding) .body { fill: var(--p-paper); stroke: var(--p-faint); stroke-dasharray: 1.5 3; }
svg.picture :is(.is-unknown, .is-founding) text { fill: var(--p-faint); }
svg.picture g.span .body { stroke-width: 1; }
svg.picture .arrow .shaft { fill: none; stroke: currentColor; stroke-width: 2; }
svg.picture .arrow .head { fill: currentColor; }
svg.picture .vote { color: var(--p-ask); }
svg.picture .vote.old { color: var(--p-faint); }
svg.picture .vote.old .shaft { stroke-width: 1; }
svg.picture .entries { color: var(--p-lead); }
svg.picture .entries .shaft { stroke-dasharray: 2 4; stroke-linecap: round; }
svg.picture .plate .ground { fill: var(--p-paper); stroke: currentColor; }
svg.picture .plate text { fill: currentColor; }
svg.picture .harm { color: var(--p-harm); }
svg.picture .harm .ground { fill: var(--p-harm-soft); }
svg.picture .cut { stroke: var(--p-harm); stroke-dasharray: 6 5; }
svg.picture .session { stroke: var(--p-follow); stroke-width: 2; }
svg.picture .ensemble { fill: var(--p-sunken); stroke: var(--p-rule); }
svg.picture .term-0 { --p-term: light-dark(#f6c9dd, #6e2c4c); }
svg.picture .term-1 { --p-term: light-dark(#bcd9f7, #24507e); }
svg.picture .term-2 { --p-term: light-dark(#fbdc96, #6d5010); }
svg.picture .term-3 { --p-term: light-dark(#b9e6c9, #1f5c3d); }
svg.picture .entry .body { fill: var(--p-term, var(--p-sunken)); stroke: var(--p-faint); stroke-width: 1; }
svg.picture .entry.open .body { fill: var(--p-paper); stroke: var(--p-ink); stroke-dasharray: 3 2.5; }
svg.picture .commit { stroke: var(--p-ink); stroke-width: 3; }
svg.picture .applied { fill: var(--p-ink); }
svg.picture .feed { stroke: var(--p-follow); stroke-width: 2; }
svg.picture .brief { fill: var(--p-ask-soft); stroke: var(--p-ask); stroke-width: 1.5; }
svg.picture .cursor { stroke: var(--p-ink); stroke-width: 1.5; }
svg.picture .violation { stroke: var(--p-harm); stroke-width: 4; }
`;
