/**
 * The simulated disks of three nodes at each step of a takeover, as a released build wrote them. To record them, copy
 * this file into a checkout of that build and call `recordDisks` from a test there.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { brotliCompressSync, brotliDecompressSync } from "node:zlib";
import type { DiskImage } from "../../../src/testing/sim-host/disk-image.js";
import { onStage, THREE } from "./steps/takeover-stage.js";

/** A new step begins when one of these files changes on any node. */
const MILESTONES = /kontiki\/(takeover\.json|takeover-plan|orders-0\/0+\.log|quorum\/meta\.properties)$/;

export function recordDisks(path: string): Promise<void> {
  return onStage(THREE, async (stage) => {
    const runs = stage.ids.map((id) => stage.run(id));
    const steps = new Map<string, unknown>();
    await stage.until("the takeover is done", () => {
      const disks = stage.ids
        .map((id) => stage.machine(id).disk.image())
        .map(({ files, links = [], ...rest }) => ({
          ...rest,
          links: [...links],
          files: files.map((file) => ({ ...file, bytes: Buffer.from(file.bytes).toString("base64") })),
        }));
      steps.set(JSON.stringify(disks.map(({ files }) => files.filter((file) => MILESTONES.test(file.path)))), disks);
      return runs.every(({ world }) => world.halted);
    });
    writeFileSync(path, brotliCompressSync(JSON.stringify([...steps.values()])));
  });
}

export function readDisks(path: string): readonly (readonly DiskImage[])[] {
  return JSON.parse(brotliDecompressSync(readFileSync(path)).toString(), (key, value: unknown) => {
    if (key === "links") return new Map(value as [string, string][]);
    return key === "bytes" ? Buffer.from(value as string, "base64") : value;
  }) as DiskImage[][];
}
