/** Atomic and durable file operations, built on Disk so that they also run in simulations. */
import { withDescriptor, type Disk, type DiskFile } from "./disk.js";

/**
 * Replaces a file atomically. A crash leaves either the old or the new content, and the new content is durable once the
 * promise resolves. A crash may leave `<path>.tmp` behind, which is overwritten next time.
 * @throws DiskFault; a failed sync is final
 */
export async function writeFileAtomically(disk: Disk, path: string, bytes: Uint8Array): Promise<void> {
  const temporary = `${path}.tmp`;
  // Fsync before the rename, or a crash could leave an empty file.
  await withDescriptor(disk, () => writeAndClose(disk.open(temporary, { create: true }), bytes));
  await disk.rename(temporary, path);
  await disk.syncDirectory(parentDirectory(path));
}

async function writeAndClose(file: DiskFile, bytes: Uint8Array): Promise<void> {
  try {
    file.truncate(0);
    file.writeAt(0, [bytes]);
    await file.sync();
  } finally {
    file.close();
  }
}

/** Removes a file durably: it does not come back after a crash. */
export async function unlinkDurably(disk: Disk, path: string): Promise<void> {
  await disk.unlink(path);
  await disk.syncDirectory(parentDirectory(path));
}

/** Durably creates one directory inside an existing directory. */
export async function makeDirectoryDurably(disk: Disk, path: string): Promise<void> {
  await disk.makeDirectory(path);
  await disk.syncDirectory(parentDirectory(path));
}

/** "." is the Disk's root. */
export function parentDirectory(path: string): string {
  const slash = path.lastIndexOf("/");
  if (slash < 0) return ".";
  return slash === 0 ? "/" : path.slice(0, slash);
}
