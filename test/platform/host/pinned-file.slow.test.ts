import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { dirname } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { canSendFiles } from "../../../src/platform/host/network/zero-copy-sendfile.js";
import type { Disk } from "../../../src/platform/world/disk.js";
import { hostWorldFactory } from "./world-factory.js";

const CONTENT = Buffer.alloc(8192, "x");
const isSupported = canSendFiles() && [0xef53, 0x58465342].includes(fs.statfsSync(tmpdir()).type); // ext4, XFS
/** The result of `shrink`; without support there is no pinned file. */
const outcome = (hasShrunk: boolean) => (isSupported ? hasShrunk : undefined);

describe("a pinned file", () => {
  let worlds: Awaited<ReturnType<typeof hostWorldFactory>>;
  let disk: Disk;
  let path: string;
  afterEach(() => worlds.end());
  beforeEach(async () => {
    worlds = await hostWorldFactory();
    ({ disk } = await worlds.world({ disk: "d" }));
    const file = disk.open("a", { create: true });
    file.writeAt(0, [CONTENT]);
    file.close();
    ({ path } = file);
  });

  test("does not shrink until its last hard link is gone", async () => {
    const pinned = disk.pin?.("a", 0);
    await disk.link?.("a", "b");
    await disk.unlink("a");
    expect(await pinned?.shrink(4096)).toBe(outcome(false));
    expect(await disk.readFile("b")).toHaveLength(CONTENT.length);
    await disk.unlink("b");
    expect(await pinned?.shrink(4096)).toBe(outcome(true));
    await pinned?.release();
    expect(await pinned?.shrink(0)).toBe(outcome(false));
  });

  test("does not shrink while a reader has it open", async () => {
    const pinned = disk.pin?.("a", 0);
    const reader = fs.openSync(path, "r");
    await disk.unlink("a");
    expect(await pinned?.shrink(4096)).toBe(outcome(false));
    expect(fs.readFileSync(reader)).toHaveLength(CONTENT.length);
    fs.closeSync(reader);
    expect(await pinned?.shrink(4096)).toBe(outcome(true));
    await pinned?.release();
  });

  test("is not created for a file that is too small, missing, or behind a symbolic link", () => {
    fs.symlinkSync(path, `${path}-link`);
    fs.symlinkSync(dirname(path), `${path}-directory`);
    for (const name of ["missing", "a-link", "a-directory/a"]) expect(disk.pin?.(name, 0)).toBeNull();
    expect(disk.pin?.("a", CONTENT.length)).toBeNull();
  });
});
