/**
 * Free disk space. File systems count it in blocks of `frsize`, which Node reports since version 26. Before, there is
 * only `bsize`, the preferred size of a write: the same number nearly everywhere, but up to 256 times as much on FUSE
 * and virtiofs, where Docker Desktop keeps its volumes. For those, `df` is used.
 */
import { execFile } from "node:child_process";
import * as fs from "node:fs";
import type { DiskSpace } from "../../world/disk.js";

const FUSE = 0x65735546;
const DF_MAX_MS = 2_000;
const SMALL_BLOCK = 4_096;
const UNLIMITED_BYTES = 2 ** 50;

export interface SpaceStats {
  readonly type: number;
  readonly bsize: number;
  readonly frsize?: number;
}

/** Null if these numbers are ambiguous. */
export function blockBytesOf({ type, bsize, frsize }: SpaceStats): number | null {
  if (frsize !== undefined && frsize > 0) return frsize;
  return type === FUSE ? null : bsize;
}

/** Derives the block size from the total size in the second column of `df -Pk`. Null for unrecognized output. */
export function blockBytesByDf(output: string, blocks: number): number | null {
  const [, kib] = /\s(\d+)\s+\d+\s+\d+\s+\d+%\s[^\n]*\n?$/.exec(output) ?? [];
  return kib === undefined || blocks === 0 ? null : Math.round((Number(kib) * 1024) / blocks);
}

/** Cached by path, because `df` starts a process and free space is measured often. */
const blockBytesKnown = new Map<string, number>();

export async function space(path: string): Promise<DiskSpace> {
  const stats = await fs.promises.statfs(path);
  // File systems such as ramfs and unlimited tmpfs report no size.
  if (stats.blocks === 0) return { freeBytes: UNLIMITED_BYTES, totalBytes: UNLIMITED_BYTES };
  const blockBytes = blockBytesOf(stats) ?? blockBytesKnown.get(path) ?? (await askDf(path, stats));
  return {
    freeBytes: stats.bavail * blockBytes,
    totalBytes: stats.blocks * blockBytes,
    ...(stats.files > 0 && { freeFiles: stats.ffree }),
  };
}

async function askDf(path: string, { blocks, bsize }: fs.StatsFs): Promise<number> {
  // The fallback errs toward too little free space.
  const blockBytes = blockBytesByDf(await df(path), blocks) ?? Math.min(bsize, SMALL_BLOCK);
  blockBytesKnown.set(path, blockBytes);
  return blockBytes;
}

/** Empty if the command is missing or does not end in time. */
function df(path: string): Promise<string> {
  return new Promise((resolve) =>
    execFile("df", ["-Pk", path], { timeout: DF_MAX_MS }, (error, output) => resolve(error === null ? output : "")),
  );
}
