/**
 * Saves corrupt bytes to a file in the partition directory, for an operator to inspect. They expire (directory/
 * quarantine-expiry.ts).
 */
import { assert } from "../../../platform/base/assert.js";
import { parentDirectory } from "../../../platform/world/atomic-file.js";
import type { Disk, DiskFile } from "../../../platform/world/disk.js";
import type { BufferPool } from "../../../platform/base/buffer-pool.js";
import { nextReadable } from "../files/unreadable-sectors.js";
import { READ_MAX_BYTES } from "../read/pooled-buffer-reads.js";
import type { DirectoryServices } from "../directory/directory-services.js";

/** Copies [from, to) of a file to `path`, or to the next free name. Durable when it resolves. */
export async function quarantine(
  services: DirectoryServices,
  path: string,
  what: { readonly file: DiskFile; readonly from: number; readonly to: number },
): Promise<void> {
  assert(what.from <= what.to && path.endsWith(".damaged"), "a byte range is quarantined under a name that expires");
  const { disk, buffers } = services;
  const name = await unusedName(disk, path);
  const copy = disk.open(`${name}.tmp`, { create: true });
  try {
    if (copy.size() > 0) copy.truncate(0);
    await copyRange(buffers, what, copy);
    await copy.sync();
  } finally {
    copy.close();
  }
  await disk.rename(`${name}.tmp`, name);
  await disk.syncDirectory(parentDirectory(path));
}

/**
 * Copies [from, to) of a file to `position` in `copy`, except for the bad sectors of a `PooledFile`.
 */
export async function copyRange(
  buffers: BufferPool,
  { file, from, to }: { readonly file: DiskFile; readonly from: number; readonly to: number },
  copy: DiskFile,
  position = 0,
): Promise<void> {
  const buffer = buffers.take(READ_MAX_BYTES);
  try {
    for (let at = from; at < to;) {
      const count = await file.read(at, buffer.subarray(0, Math.min(buffer.length, to - at)));
      if (count > 0) copy.writeAt(position + at - from, [buffer.subarray(0, count)]);
      at = count > 0 ? at + count : await nextReadable(file, at, to);
    }
  } finally {
    buffers.give(buffer);
  }
}

/** `path`, or the first of `path.1`, `path.2`, … that is free. */
export async function unusedName(disk: Disk, path: string): Promise<string> {
  if (!(await disk.exists(path))) return path;
  for (let i = 1; ; i++) if (!(await disk.exists(`${path}.${i}`))) return `${path}.${i}`;
}
