/**
 * Syncs a recovered log. If the sync fails, the start fails. The kernel may then mark the pages clean although they are on no disk: the next start would read them from the page
 * cache, and its sync would succeed without writing them. So a marker (mark-unsynced.ts) makes the next start rewrite them before it syncs.
 */
import type { PooledFile } from "../files/file-pool.js";
import { copyRange } from "./quarantine.js";
import type { DirectoryServices } from "../directory/directory-services.js";

/** @param rewrite an earlier sync of it may have failed. @throws DiskFault if this one fails */
export async function syncRecovered(services: DirectoryServices, file: PooledFile, rewrite: boolean): Promise<void> {
  if (rewrite) {
    const own = services.disk.open(file.path); // the log's handle returns placeholders in damaged ranges
    try {
      await copyRange(services.buffers, { file: own, from: 0, to: file.size() }, own);
    } finally {
      own.close();
    }
  }
  await file.sync();
}
