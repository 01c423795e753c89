/** Comments give the rule itself, its KIP or paper, or a page under docs/: nothing that a clone does not have. */
import { execFileSync } from "node:child_process";
import { resolve } from "node:path";
import { expect, test } from "vitest";

test("nothing cites a page that a clone does not have", () => {
  const gone = "design \u00a7|reliability[.]md|behaviours[.]md|node-limit[s]|NOTES[.]md";
  const folders = ["src", "test", ".ci", "deploy", "docs", "README.md"];
  let found = "";
  try {
    found = execFileSync("git", ["grep", "-nE", gone, "--", ...folders], {
      cwd: resolve(__dirname, "../../.."),
      encoding: "utf8",
    });
  } catch {
    // git grep ends with 1 where it finds nothing
  }
  expect(found.split("\n").filter((line) => line !== "")).toEqual([]);
});
