import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import * as path from "node:path";
import { expect, test } from "vitest";
import { describeDisk } from "../conformance/disk.js";
import { hostMaking, makeHost } from "./making.js";

describeDisk("Node, data", makeHost);
describeDisk("Node, raft", () => hostMaking({ syncClass: "raft" }));

test("a disk is silent while it owes answers and gives none: one answer ends that, though others are still owed", async () => {
  const making = await hostMaking();
  try {
    const { disk } = await making.world({ disk: "d" });
    expect(disk.silentMs).toBe(0);
    const pipe = path.join(making.root, "d", "pipe");
    execFileSync("mkfifo", [pipe]);
    const owed = disk.readFile("pipe"); // hangs until somebody writes
    while (disk.silentMs < 50) await new Promise((resolve) => setTimeout(resolve, 5));
    const askedMs = performance.now();
    await disk.exists(".");
    expect(disk.silentMs).toBeLessThanOrEqual(performance.now() - askedMs + 1); // it counts from that answer
    fs.writeFileSync(pipe, "");
    await owed;
    expect(disk.silentMs).toBe(0);
  } finally {
    await making.end();
  }
});
