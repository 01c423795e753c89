/**
 * Syncs a recovered log. If the sync fails, startup fails, and the kernel may mark the unwritten pages clean. The next
 * startup would then read them from the page cache, and its sync would succeed without writing them. A marker
 * (disk-error-marker-file.ts) therefore makes that startup rewrite the pages before syncing.
 */
import { unlessExhausted } from "../../../platform/world/full-disk.js";
import type { PooledFile } from "../files/file-pool.js";
import { copyRange } from "./quarantine.js";
import type { DirectoryServices } from "../directory/directory-services.js";

/**
 * @param rewrite true if an earlier sync of this file may have failed
 * @throws DiskFault if the sync fails
 */
export async function syncRecovered(services: DirectoryServices, file: PooledFile, rewrite: boolean): Promise<void> {
  if (rewrite) await rewriteFrom(services, file, 0);
  await file.sync();
}

/**
 * A disk may have been unable to store any marker of its failure, so every crash may have followed a failed sync. This
 * rewrites the part of a file that is not known to be synced. The caller must then sync the file.
 */
export async function rewriteTail(services: DirectoryServices, file: PooledFile, from: number): Promise<void> {
  // A copy-on-write file system needs space even to overwrite, and a broker must start on a full disk.
  if (from < file.size() && !file.isLinked) await unlessExhausted(() => rewriteFrom(services, file, from));
}

async function rewriteFrom(services: DirectoryServices, file: PooledFile, from: number): Promise<void> {
  const own = services.files.existing(file.path, file.size()); // the log's handle returns placeholders
  try {
    await copyRange(services.buffers, { file: own, from, to: file.size() }, own, from);
  } finally {
    own.retire();
  }
}
