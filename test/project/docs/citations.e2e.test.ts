/**
 * Comments must state the rule itself or cite a KIP, a paper or a page under docs/, never a document that is missing
 * from a clone.
 */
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
    // git grep exits with 1 if nothing matches
  }
  expect(found.split("\n").filter((line) => line !== "")).toEqual([]);
});
