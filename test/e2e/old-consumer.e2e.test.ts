/**
 * `kontiki lab old-consumer` as a user runs it: it runs both the old consumer and the group coordinator on real
 * sockets, prints a table, and cleans up.
 */
import { spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";

const MAIN = join(__dirname, "../../dist/main.js");
const folder = mkdtempSync(join(tmpdir(), "kontiki-e2e-"));

function lab(...options: readonly string[]) {
  const { status, stdout, stderr } = spawnSync(process.execPath, [MAIN, "lab", "old-consumer", ...options], {
    encoding: "utf8",
    env: { ...process.env, TMPDIR: folder, NODE_DISABLE_COMPILE_CACHE: "1" },
  });
  return { status, stdout, stderr };
}

test("comparing the old consumer with a group coordinator prints a row per group event and a summary", () => {
  const { status, stdout, stderr } = lab("--members", "4", "--partitions", "8", "--session", "1500ms");
  expect({ status, stderr: stderr.replace(/^(starting|old consumer|group coordinator).*\n/gm, "") }).toEqual({
    status: 0,
    stderr: "",
  });
  const lines = stdout.trimEnd().split("\n");
  expect(lines[0]).toMatch(/^ +OLD CONSUMER +GROUP COORDINATOR$/);
  expect(lines.slice(2, 7).map((line) => /^\d [a-z ]+[a-z]/.exec(line)?.[0])).toEqual([
    "4 start",
    "1 joins",
    "1 leaves",
    "1 is killed",
    "3 commit",
  ]);
  for (const line of lines.slice(2, 7)) expect(line).toMatch(/( +\d+){4} +[\d.]+ m?s( +\d+){4} +[\d.]+ m?s$/);
  const words = stdout.replaceAll("\n", " ");
  expect(words).toMatch(
    /When one member joined, the old consumers sent \d+ requests, .*; consumers with a coordinator sent \d+\./,
  );
  expect(words).toMatch(
    /When each member committed once, .* made 8 writes to ZooKeeper's quorum, and consumers with a coordinator made 0 to/,
  );
  expect(readdirSync(folder)).toEqual([]);
  rmSync(folder, { recursive: true });
});

test("invalid options are rejected with a one-line error", () => {
  expect(lab("--zookeeper", "zoo 1:2181")).toMatchObject({
    status: 2,
    stderr: expect.stringMatching(/^kontiki: --zookeeper: "zoo 1:2181" contains a space: .*\n$/) as string,
  });
  expect(lab("--members", "8", "--partitions", "8")).toEqual({
    status: 2,
    stdout: "",
    stderr:
      "kontiki: --partitions: must be more than --members, so that the member that joins later is assigned a partition\n",
  });
});
