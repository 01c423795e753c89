/** A copy of all files of a disk as processes see them, from which any number of disks can be made. */
import type { FileTree, Folder } from "./file-tree.js";

export interface DiskImage {
  /** How often its machine had lost power. */
  readonly boots: number;
  readonly folders: readonly string[];
  readonly files: readonly { readonly path: string; readonly bytes: Uint8Array; readonly modifiedMs: number }[];
}

export function imageOf(tree: FileTree, boots: number): DiskImage {
  const files = tree.files().map(({ path, file }) => ({ path, bytes: file.bytes(), modifiedMs: file.modifiedMs }));
  return { boots, folders: [...foldersBelow(tree.root, "")], files };
}

/** Writes the copy into an empty tree, durably. */
export function restore(tree: FileTree, { folders, files }: DiskImage): void {
  for (const path of folders) tree.makeDirectory(path);
  for (const { path, bytes, modifiedMs } of files) {
    const file = tree.createFile(path);
    file.write(0, [bytes]);
    file.completeSync(file.beginSync());
    file.modifiedMs = modifiedMs;
    file.volume.usedBytes += bytes.length;
  }
  tree.makeDurable();
}

function* foldersBelow(folder: Folder, path: string): Generator<string, void, void> {
  for (const [name, node] of folder.entries) {
    if (node.kind !== "directory") continue;
    yield `${path}/${name}`;
    yield* foldersBelow(node, `${path}/${name}`);
  }
}
