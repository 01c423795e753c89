/** `kontiki top` without a terminal: its keys and its frames. */
import { expect, test } from "vitest";
import { width } from "../../../src/platform/base/terminal-table.js";
import { sparkline } from "../../../src/cli/top/layout.js";
import { frame, plainText } from "../../../src/cli/top/render-page.js";
import { requestOf } from "../../../src/cli/top/fetch-view-data.js";
import type { Page } from "../../../src/cli/top/page-content-model.js";
import { groupPage, groupsPage } from "../../../src/cli/top/build-pages.js";
import { initialState, onKey, type State } from "../../../src/cli/top/navigation-state.js";
import { pageOf } from "../../../src/tools/console-views/paging.js";
import type { GroupRow } from "../../../src/protocol/reports/group-view-types.js";

const HOSTILE = "注文\u001b[2J\u009b\r\n\u0007 a-very-long-name-".repeat(3);
const LIVE = { atMs: 0, nextMs: 2_000, gaps: [HOSTILE] };
const group = (name: string, lag: number): GroupRow => {
  return { name, lag, type: "classic", state: "Stable", coordinator: 1, members: 1, topics: ["orders"], topicCount: 1 };
};
const GROUPS = Array.from({ length: 1_200 }, (_, i) => group(`group-${i}`, 1_200 - i));
const listAt = (state: State) => {
  const { offset, limit } = requestOf(state);
  return groupsPage({ ...LIVE, groups: pageOf(GROUPS, () => 0, { offset, limit }) });
};
const partition = { topic: "orders", committed: 1, start: 0, end: 9, lag: 8, outOfRange: false, members: [HOSTILE] };
const ONE: Page = groupPage(
  {
    ...LIVE,
    group: group(HOSTILE, 8),
    lagHistory: { startMs: 0, stepMs: 60_000, values: Array.from({ length: 60 }, (_, i) => (i < 9 ? null : i)) },
    members: [{ id: "m", name: HOSTILE, partitionCount: 1, holds: [], lag: 8, tasks: null }],
    partitions: pageOf(
      Array.from({ length: 40 }, (_, i) => ({ ...partition, partition: i })),
      () => 0,
      {},
    ),
    share: null,
  },
  null,
);

const draw = (state: State, page: Page, columns = 80, rows = 24, hasColor = true) =>
  frame(state, { page, error: null, order: "lag" }, { columns, rows, hasColor });
const unstyled = (line: string) => line.replace(/^\u001b\[\d+m(.*)\u001b\[0m$/su, "$1");

function press(from: State, keys: readonly string[], pageAt: (state: State) => Page = listAt): State {
  return keys.reduce((state, key) => onKey(state, key, draw(state, pageAt(state))) ?? expect.unreachable(), from);
}

test("a frame fits any terminal exactly, shows the selection, and contains no control characters", () => {
  const state = press(initialState({ kind: "group", name: HOSTILE }, "1h"), ["end"], () => ONE);
  for (const columns of [1, 12, 30, 45, 80, 200])
    for (const rows of [1, 3, 8, 24, 70]) {
      const lines = draw(state, ONE, columns, rows).lines.map(unstyled);
      expect(lines).toHaveLength(rows);
      expect(lines.filter((line) => width(line) > columns || /\p{Cc}/u.test(line))).toEqual([]);
      if (columns >= 30 && rows >= 8) expect(lines).toContainEqual(expect.stringMatching(/^> orders-39 /));
    }
  expect(plainText(ONE, 100).replaceAll("\n", "")).not.toMatch(/\p{Cc}/u);
});

test("without colours only bold, faint and inverse are left", () => {
  const page: Page = { ...ONE, lines: [{ text: "not healthy", tone: "bad" }] };
  const text = (hasColor: boolean) =>
    draw(initialState({ kind: "cluster" }, "1h"), page, 80, 24, hasColor).lines.join();
  expect(text(true)).toContain("\u001b[31mnot healthy");
  expect(text(false)).not.toMatch(/\u001b\[3\d/);
});

test("keys scroll through a list longer than one response, open and explain an item, and go back", () => {
  const last = press(initialState({ kind: "groups" }, "5m"), ["end", "up"]);
  expect(requestOf(last).offset).toBe(1_000);
  expect(press(last, ["return"]).here.route).toEqual({ kind: "group", name: "group-1198" });
  expect(press(last, ["e"]).here.route).toEqual({ kind: "explain", subject: { kind: "group", group: "group-1198" } });
  expect(press(last, ["e", "escape"])).toEqual(last);
  expect(requestOf(press(last, ["/", "q", "t", "x", "backspace", "return"]))).toMatchObject({
    search: "qt",
    offset: 0,
  });
  expect(onKey(last, "q", draw(last, listAt(last)))).toBeNull();
});

test("a sparkline starts at zero, keeps peaks when it is narrow, and has gaps for missing data", () => {
  expect(sparkline([null, 0, 1, 35, 70], 5)).toBe(" ▁▂▅█");
  expect(sparkline([0, 0, 70, 0, null, null], 3)).toBe("▁█ ");
});

test("tables take priority over graphs, and a truncated table is marked", () => {
  const table = (name: string) => ({
    name,
    columns: [name],
    spare: [],
    rows: [1, 2, 3].map((i) => ({ cells: [`${name}${i}`] })),
  });
  const text = (notes: number) => {
    const lines = Array.from({ length: notes }, () => ({ text: "a note", tone: "warning" }) as const);
    const page = { lines, graphs: ONE.graphs, tables: [table("reason"), table("node")] };
    return draw(initialState({ kind: "cluster" }, "1h"), page)
      .lines.map(unstyled)
      .join("\n");
  };
  expect(text(12)).toMatch(/node1\n.*node2\n.*node3/);
  expect(text(15)).toContain("node (1 of 3)");
});
