/**
 * Each of a broker's several directories lists the ids of all, by path. So a start tells a disk that is not mounted from a new one, and a disk that was replaced from its
 * successor: the first would begin its partitions anew, the second would lead with what it had long ago.
 */
import { NO_UUID, type Uuid } from "../../../platform/base/ids.js";
import { writeFileAtomically } from "../../../platform/world/atomic-file.js";
import type { Disk } from "../../../platform/world/disk.js";

const FILE = "kontiki-directories";
/** Prefixes the path of a removed directory. Its entry has no id, so its logs count as outdated, and older builds ignore it. */
const REMOVED = "removed:";

export interface DirectoryList {
  /** Rises with each change; the highest counts. */
  readonly generation: number;
  readonly ids: ReadonlyMap<string, string>;
}

export const NO_LIST: DirectoryList = { generation: 0, ids: new Map() };

/** A file that is damaged counts as missing: the other directories have it too. */
export async function readList(disk: Disk, path: string): Promise<DirectoryList> {
  const [first = "", ...lines] = Buffer.from((await disk.readFile(`${path}/${FILE}`)) ?? [])
    .toString("utf8")
    .trimEnd()
    .split("\n");
  if (!/^\d+$/.test(first) || !lines.every((line) => /^[\w-]{22} ./.test(line))) return NO_LIST;
  return { generation: Number(first), ids: new Map(lines.map((line) => [line.slice(23), line.slice(0, 22)])) };
}

export function writeList(disk: Disk, path: string, { generation, ids }: DirectoryList): Promise<void> {
  const lines = [generation, ...Array.from(ids, ([folder, id]) => `${id} ${folder}`)];
  return writeFileAtomically(disk, `${path}/${FILE}`, Buffer.from(`${lines.join("\n")}\n`));
}

/** Is this one of the broker's directories, under whichever path? The logs of any other may be out of date. */
export function isListed({ ids }: DirectoryList, id: Uuid): boolean {
  return ids.size === 0 || [...ids.values()].includes(id);
}

/** Why a path must stay offline; null if it may be opened. @param found the id of each path of `log.dirs` that could be read; null where it is empty */
export function mountProblem(
  list: DirectoryList,
  path: string,
  found: ReadonlyMap<string, Uuid | null>,
): string | null {
  const [expected, id] = [list.ids.get(path), found.get(path)];
  if (expected === undefined || id === undefined || [...found.values()].some((one) => one === expected)) return null;
  if (id === null) return `the directory is empty: check that the disk with directory.id ${expected} is mounted`;
  return isListed(list, id)
    ? null
    : `a previously replaced disk is mounted, with directory.id ${id} instead of ${expected}. To use its logs anyway, mount it at another path and add that path to log.dirs`;
}

/**
 * The former paths of listed directories that are no longer in `log.dirs` under any path.
 * @param now the id of each path of `log.dirs`; null for one that is offline
 */
export function removedPaths(list: DirectoryList, now: ReadonlyMap<string, Uuid | null>): readonly string[] {
  const present = new Set<string | null>(now.values());
  const removed = [...list.ids].filter(([path, id]) => !present.has(id) && now.get(path) !== null);
  return [...new Set(removed.map(([path]) => (path.startsWith(REMOVED) ? path.slice(REMOVED.length) : path)))];
}

/**
 * The list with these directories; the same object if nothing changes.
 * @param now null for one that is offline, which keeps its entry
 * @param removed paths that `removedPaths` must return at the next start
 */
export function listWith(
  list: DirectoryList,
  now: ReadonlyMap<string, Uuid | null>,
  removed: readonly string[] = [],
): DirectoryList {
  const ids = new Map<string, string>(removed.map((path) => [`${REMOVED}${path}`, NO_UUID]));
  for (const [path, online] of now) {
    const id = online ?? list.ids.get(path);
    if (id !== undefined) ids.set(path, id);
  }
  const isSame = ids.size === list.ids.size && [...ids].every(([path, id]) => list.ids.get(path) === id);
  return isSame || (list === NO_LIST && now.size === 1) ? list : { generation: list.generation + 1, ids };
}
