import { afterEach, expect, test } from "vitest";
import { errorColumns } from "../../../src/platform/host/process/args-env-stdio.js";

const [out, error] = [process.stdout.isTTY, process.stderr.isTTY];
afterEach(() => {
  Object.assign(process.stdout, { isTTY: out });
  Object.assign(process.stderr, { isTTY: error });
});

test("a file of errors has no columns, whatever standard output is", () => {
  Object.assign(process.stdout, { isTTY: true });
  Object.assign(process.stderr, { isTTY: false });
  expect(errorColumns()).toBeNull();
  Object.assign(process.stderr, { isTTY: true, columns: 70 });
  expect(errorColumns()).toBe(70);
});
