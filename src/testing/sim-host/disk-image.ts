/** A copy of all files on a disk, including unsynced data. Any number of disks can be restored from one image. */
import type { FileContent } from "./file-content.js";
import type { FileTree, DirectoryNode } from "./file-tree.js";

export interface DiskImage {
  /** How many times the machine had lost power. */
  readonly boots: number;
  /** The paths of all directories. Recorded images of released builds use this key. */
  readonly folders: readonly string[];
  readonly files: readonly { readonly path: string; readonly bytes: Uint8Array; readonly modifiedMs: number }[];
  /** Hard links: maps each additional path of a file to its first path. */
  readonly links?: ReadonlyMap<string, string>;
}

export function imageOf(tree: FileTree, boots: number): DiskImage {
  const files = tree.files().map(({ path, file }) => ({ path, bytes: file.bytes(), modifiedMs: file.modifiedMs }));
  const first = new Map<FileContent, string>();
  const links = new Map<string, string>();
  for (const { path, file } of tree.files()) {
    const other = first.get(file);
    if (other === undefined) first.set(file, path);
    else links.set(path, other);
  }
  return { boots, folders: [...directoriesBelow(tree.root, "")], files, links };
}

/** Returns `image`, with one directory and its content as in `other`. */
export function merged(image: DiskImage, other: DiskImage, directory: string): DiskImage {
  const pick = <T>(of: (from: DiskImage) => readonly T[], pathOf: (one: T) => string) => {
    const isInside = (one: T) => `${pathOf(one)}/`.startsWith(`${directory}/`);
    return [...of(image).filter((one) => !isInside(one)), ...of(other).filter(isInside)];
  };
  return {
    boots: image.boots,
    folders: pick(({ folders }) => folders, String),
    files: pick(
      ({ files }) => files,
      ({ path }) => path,
    ),
    links: new Map(
      pick(
        ({ links = new Map<string, string>() }) => [...links],
        ([path]) => path,
      ),
    ),
  };
}

/** Restores the image into an empty tree, and makes it durable. */
export function restore(tree: FileTree, { folders: directories, files, links }: DiskImage): void {
  for (const path of directories) tree.makeDirectory(path);
  for (const { path, bytes, modifiedMs } of files) {
    const first = links?.get(path);
    if (first !== undefined && tree.link(first, path)) continue;
    const file = tree.createFile(path);
    file.write(0, [bytes]);
    file.completeSync(file.beginSync());
    file.modifiedMs = modifiedMs;
    file.volume.usedBytes += bytes.length;
  }
  tree.makeDurable();
}

function* directoriesBelow(directory: DirectoryNode, path: string): Generator<string, void, void> {
  for (const [name, node] of directory.entries) {
    if (node.kind !== "directory") continue;
    yield `${path}/${name}`;
    yield* directoriesBelow(node, `${path}/${name}`);
  }
}
