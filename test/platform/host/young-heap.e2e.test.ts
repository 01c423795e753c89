import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type Built, buildHost } from "./built.js";

let built: Built;
beforeAll(() => {
  built = buildHost();
});
afterAll(() => built.remove());

/** Ends once the space is small, which takes V8 alone minutes. */
const SCRIPT = `
const { keepYoungHeapSmall, youngBytes } = require("./host/process/shrink-young-generation.js");
const LARGE = 4 * 1024 * 1024;
let kept = [];
for (let i = 0; i < 3_000_000; i++) kept[i % 100_000] = { i };
kept = [];
const most = youngBytes();
keepYoungHeapSmall();
setInterval(() => {
  if (youngBytes() >= LARGE) return;
  console.log(most > LARGE ? "it was large, and is small" : "it was never large");
  process.exit();
}, 250);
`;

test("an idle thread releases the young-generation memory that it allocated while busy", async () => {
  const { stdout } = await promisify(execFile)(process.execPath, [built.script("young-heap.cjs", SCRIPT)]);
  expect(stdout).toBe("it was large, and is small\n");
}, 60_000);
