import { expect, test } from "vitest";
import { presentEnd } from "../../../src/broker/tier/decide-local-deletion.js";
import { nextObjectsState, type ObjectsEvent, type ObjectsState } from "../../../src/broker/tier/objects-state.js";
import { EMPTY_ROW } from "../../../src/controller/metadata/tier-table.js";

const loss = { kind: "segment", base: 40, next: 50, detail: "missing" } as const;
const found: ObjectsEvent = { is: "checked", upTo: 100, loss };
const after = (...events: readonly ObjectsEvent[]) => events.reduce<ObjectsState>(nextObjectsState, { name: "intact" });
const row = { ...EMPTY_ROW, start: 10, end: 100 };

test("one check that finds an object missing stops local deletion there, and a second confirms the loss", () => {
  expect([after(found).name, after(found, found).name]).toEqual(["suspected", "lost"]);
  expect([after(), after(found)].map((state) => presentEnd(row, state))).toEqual([100, 40]);
});

test.each<ObjectsEvent>([{ is: "check-failed" }, { is: "uploaded-again" }, { is: "checked", upTo: 40, loss: null }])(
  "the event %j does not make lost objects count as present again",
  (event) => expect(presentEnd(row, after(found, found, event))).toBe(40),
);

test("objects count as intact again once a check of the lost range finds nothing missing", () => {
  expect(after(found, found, { is: "checked", upTo: 50, loss: null })).toEqual({ name: "intact" });
});

test("deleted records need no objects", () => {
  expect(presentEnd({ ...row, start: 60 }, after(found))).toBe(60);
});
