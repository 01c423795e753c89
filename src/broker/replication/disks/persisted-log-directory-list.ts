/**
 * With JBOD, each log directory stores the paths and ids of all the broker's log directories. At startup, this list
 * distinguishes an unmounted disk from a new disk, and a replaced disk from its replacement. Without the list, an
 * unmounted disk's partitions would be recreated empty, and a replaced disk's stale logs could become leaders.
 */
import { NO_UUID, type Uuid } from "../../../platform/base/branded-id-types.js";
import { writeFileAtomically } from "../../../platform/world/atomic-file.js";
import type { Disk } from "../../../platform/world/disk.js";

const FILE = "kontiki-directories";
/**
 * A removed directory is listed as `removed:ID:PATH`, or by 0.5.0 as `removed:PATH`. The entry itself has no id, so its
 * logs count as outdated, and older builds ignore it.
 */
const REMOVED = /^removed:(?:([\w-]{22}):)?(.+)$/;

export interface DirectoryList {
  /** Incremented on each change. The list with the highest generation is authoritative. */
  readonly generation: number;
  readonly ids: ReadonlyMap<string, string>;
}

export const NO_LIST: DirectoryList = { generation: 0, ids: new Map() };

/** Reads a directory's copy of the list. A corrupt file counts as missing, because other directories have copies. */
export async function readList(disk: Disk, path: string): Promise<DirectoryList> {
  const [first = "", ...lines] = Buffer.from((await disk.readFile(`${path}/${FILE}`)) ?? [])
    .toString("utf8")
    .trimEnd()
    .split("\n");
  if (!/^\d+$/.test(first) || !lines.every((line) => /^[\w-]{22} ./.test(line))) return NO_LIST;
  return { generation: Number(first), ids: new Map(lines.map((line) => [line.slice(23), line.slice(0, 22)])) };
}

export function writeList(disk: Disk, path: string, { generation, ids }: DirectoryList): Promise<void> {
  const lines = [generation, ...Array.from(ids, ([directory, id]) => `${id} ${directory}`)];
  return writeFileAtomically(disk, `${path}/${FILE}`, Buffer.from(`${lines.join("\n")}\n`));
}

/** Whether this directory id is listed under any path. The logs of an unlisted directory may be outdated. */
export function isListed({ ids }: DirectoryList, id: Uuid): boolean {
  return ids.size === 0 || [...ids.values()].includes(id);
}

/**
 * Returns the reason that a path must stay offline, or null if it may be opened.
 * @param found the directory id of each readable path in `log.dirs`; null for an empty directory
 */
export function mountProblem(
  list: DirectoryList,
  path: string,
  found: ReadonlyMap<string, Uuid | null>,
): string | null {
  const [expected, id] = [list.ids.get(path), found.get(path)];
  if (expected === undefined || id === undefined || [...found.values()].some((one) => one === expected)) return null;
  if (id === null)
    return `the directory is empty or has no meta.properties: check that the disk with directory.id ${expected} is mounted. If only that file was lost, create it with the lines node.id=ID, using this node's id, and directory.id=${expected}`;
  return isListed(list, id)
    ? null
    : `a previously replaced disk is mounted, with directory.id ${id} instead of ${expected}. To use its logs anyway, mount it at another path and add that path to log.dirs`;
}

/**
 * The former paths of listed directories that are no longer in `log.dirs` under any path.
 * @param now the directory id of each path in `log.dirs`; null for an offline directory
 */
export function removedPaths(list: DirectoryList, now: ReadonlyMap<string, Uuid | null>): readonly string[] {
  const present = new Set<string | null>(now.values());
  const removed = entriesOf(list).filter(({ key, id }) => !present.has(id) && now.get(key) !== null);
  return [...new Set(removed.map(({ path }) => path))];
}

function entriesOf({ ids }: DirectoryList) {
  return Array.from(ids, ([key, id]) => {
    const match = REMOVED.exec(key);
    return { key, id: match?.[1] ?? id, path: match?.[2] ?? key };
  });
}

/**
 * Returns the list updated with the current directories, or the same object if nothing changes.
 * @param now the directory id of each path; null for an offline directory, which keeps its entry
 * @param removed paths that `removedPaths` must return at the next startup
 */
export function listWith(
  list: DirectoryList,
  now: ReadonlyMap<string, Uuid | null>,
  removed: readonly string[] = [],
): DirectoryList {
  const present = new Set<string | null>(now.values());
  const gone = entriesOf(list).filter(({ path, id }) => removed.includes(path) && !present.has(id));
  const ids = new Map<string, string>(gone.map(({ path, id }) => [`removed:${id}:${path}`, NO_UUID]));
  for (const [path, online] of now) {
    const id = online ?? list.ids.get(path);
    if (id !== undefined) ids.set(path, id);
  }
  const isSame = ids.size === list.ids.size && [...ids].every(([path, id]) => list.ids.get(path) === id);
  return isSame || (list === NO_LIST && now.size === 1) ? list : { generation: list.generation + 1, ids };
}
