/** Not every folder can be renamed: overlayfs refuses it for those of a lower layer, as in an image with prepared topics. Their files can be. */
import { parentFolder } from "./atomic-file.js";
import { DiskFault, type Disk } from "./disk.js";

/** @returns false if the file system cannot rename this folder: nothing has changed then */
export async function tryRenameFolder(disk: Disk, from: string, to: string): Promise<boolean> {
  try {
    await disk.rename(from, to);
    return true;
  } catch (error) {
    if (error instanceof DiskFault && error.code === "immovable") return false;
    throw error;
  }
}

export interface FolderMove {
  readonly from: string;
  readonly to: string;
  /** The file without which nobody uses the folder. It has left, durably, before any other does. */
  readonly first?: string;
  /** A file that is not moved, and is removed with the folder. */
  readonly except?: string;
}

/**
 * Moves a folder file by file. After a crash each file is in one of the two folders, and the same call goes on from there. As after a rename, the caller syncs the parent.
 * @throws DiskFault "full": overlayfs copies each file that it renames
 */
export async function moveFiles(disk: Disk, { from, to, first, except }: FolderMove): Promise<void> {
  const syncBoth = async () => {
    await disk.syncDirectory(to);
    await disk.syncDirectory(from);
  };
  await disk.makeDirectory(to);
  await disk.syncDirectory(parentFolder(to));
  if (first !== undefined && (await disk.exists(`${from}/${first}`)))
    await disk.rename(`${from}/${first}`, `${to}/${first}`);
  await syncBoth();
  for (const { kind, name } of await disk.list(from, (name) => name !== except)) {
    const inner = { from: `${from}/${name}`, to: `${to}/${name}` };
    await (kind === "file" ? disk.rename(inner.from, inner.to) : moveFiles(disk, inner));
  }
  await syncBoth();
  await disk.removeTree(from);
}
