/** File operations made of several calls of the Disk, the same on a real and on a simulated one. */
import { withDescriptor, type Disk, type DiskFile } from "./disk.js";

/**
 * Replaces a file as a whole: after a crash there is the old content or the new, never a part; after the promise, the new.
 * A crash may leave `<path>.tmp` behind, which is overwritten next time.
 * @throws DiskFault; a failed sync is final
 */
export async function writeFileAtomically(disk: Disk, path: string, bytes: Uint8Array): Promise<void> {
  const temporary = `${path}.tmp`;
  // The content is synced before the name, or a crash leaves the name with nothing in it.
  await withDescriptor(disk, () => writeAndClose(disk.open(temporary, { create: true }), bytes));
  await disk.rename(temporary, path);
  await disk.syncDirectory(parentFolder(path));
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
  await disk.syncDirectory(parentFolder(path));
}

/** Makes one folder below an existing one, durably. */
export async function makeDirectoryDurably(disk: Disk, path: string): Promise<void> {
  await disk.makeDirectory(path);
  await disk.syncDirectory(parentFolder(path));
}

/** "." is the Disk's root. */
export function parentFolder(path: string): string {
  const slash = path.lastIndexOf("/");
  if (slash < 0) return ".";
  return slash === 0 ? "/" : path.slice(0, slash);
}
