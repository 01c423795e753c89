/**
 * Moves directories that cannot be renamed. overlayfs cannot rename a directory of a lower layer, as in an image with
 * prepared topics, but it can rename the files inside.
 */
import { parentDirectory } from "./atomic-file.js";
import { DiskFault, type Disk } from "./disk.js";

/** @returns false, without changing anything, if the file system cannot rename this directory */
export async function tryRenameDirectory(disk: Disk, from: string, to: string): Promise<boolean> {
  try {
    await disk.rename(from, to);
    return true;
  } catch (error) {
    if (error instanceof DiskFault && error.code === "immovable") return false;
    throw error;
  }
}

export interface DirectoryMove {
  readonly from: string;
  readonly to: string;
  /** The file that marks the directory as usable. It is moved durably before any other file. */
  readonly first?: string;
  /** A file that is not moved, and is removed with the directory. */
  readonly except?: string;
}

/**
 * Moves a directory file by file. After a crash each file is in one of the two directories, and repeating the call
 * resumes the move. As after a rename, the caller syncs the parent.
 * @throws DiskFault "full": overlayfs copies each file that it renames
 */
export async function moveFiles(disk: Disk, { from, to, first, except }: DirectoryMove): Promise<void> {
  const syncBoth = async () => {
    await disk.syncDirectory(to);
    await disk.syncDirectory(from);
  };
  await disk.makeDirectory(to);
  await disk.syncDirectory(parentDirectory(to));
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
