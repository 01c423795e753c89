import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import * as path from "node:path";
import { expect, test } from "vitest";
import { describeDisk } from "../conformance/disk.js";
import { hostWorldFactory, makeHost } from "./world-factory.js";

describeDisk("Node, data", makeHost);
describeDisk("Node, raft", () => hostWorldFactory({ syncClass: "raft" }));

test("a disk counts as stalled while pending calls get no response, and any response resets that time", async () => {
  const worlds = await hostWorldFactory();
  try {
    const { disk } = await worlds.world({ disk: "d" });
    expect(disk.silentMs).toBe(0);
    const pipe = path.join(worlds.root, "d", "pipe");
    execFileSync("mkfifo", [pipe]);
    const owed = disk.readFile("pipe"); // The read blocks until the pipe is written to.
    while (disk.silentMs < 50) await new Promise((resolve) => setTimeout(resolve, 5));
    const askedMs = performance.now();
    await disk.exists(".");
    // The stall time restarts at that response.
    expect(disk.silentMs).toBeLessThanOrEqual(performance.now() - askedMs + 1);
    fs.writeFileSync(pipe, "");
    await owed;
    expect(disk.silentMs).toBe(0);
  } finally {
    await worlds.end();
  }
});
