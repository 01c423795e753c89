import { afterEach, expect, test } from "vitest";
import { errorColumns } from "../../../src/platform/host/process/args-env-stdio.js";

const [out, error] = [process.stdout.isTTY, process.stderr.isTTY];
afterEach(() => {
  Object.assign(process.stdout, { isTTY: out });
  Object.assign(process.stderr, { isTTY: error });
});

test("redirected standard error has no column width, even if standard output is a terminal", () => {
  Object.assign(process.stdout, { isTTY: true });
  Object.assign(process.stderr, { isTTY: false });
  expect(errorColumns()).toBeNull();
  Object.assign(process.stderr, { isTTY: true, columns: 70 });
  expect(errorColumns()).toBe(70);
});
