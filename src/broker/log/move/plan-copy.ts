/**
 * Decides which files and byte ranges one pass of a log move copies. No I/O.
 *
 * A `.log` file only grows between truncations, so a pass appends its new bytes. Other files are small, and are copied
 * whole if they have changed.
 */
import type { DiskEntry } from "../../../platform/world/disk.js";
import { INDEX_KINDS, parseSegmentName } from "../files/file-names.js";
import { MOVING_IN, MOVING_OUT } from "./move-names.js";

/** A consistent snapshot of a log's files, taken in its serial queue. */
export interface LogView {
  readonly entries: readonly DiskEntry[];
  /** By base offset. `file` is compared by identity: compaction and a reset give another file the same name. */
  readonly segments: ReadonlyMap<
    number,
    { readonly file: object; readonly truncations: number; readonly bytes: number }
  >;
  readonly snapshots: ReadonlySet<number>;
  /** Number of the log's truncations. */
  readonly cuts: number;
}

export interface FileState {
  readonly name: string;
  readonly bytes: number;
  /** Copied bytes stay valid while the version is unchanged. Null if changes cannot be detected. */
  readonly version: readonly unknown[] | null;
}

export interface CopyPlan {
  /** The obsolete files to delete from the copy. */
  readonly remove: readonly string[];
  /** The files to copy, in offset order. A `from` of 0 copies the whole file. */
  readonly copy: readonly (FileState & { readonly from: number })[];
  readonly bytes: number;
}

/** Temporary files, which startup would remove anyway. */
const TRANSIENT = /\.(tmp|deleted|cleaned|swap)$/;

/** Yields after each file, so that the caller can pause. */
export function* planCopyInSteps(log: LogView, copied: ReadonlyMap<string, FileState>): Generator<void, CopyPlan> {
  const names = new Set<string>();
  const copy: CopyPlan["copy"][number][] = [];
  for (const entry of log.entries) {
    yield;
    const file = stateOf(log, entry);
    if (file === null) continue;
    names.add(file.name);
    const has = copied.get(file.name);
    if (has === undefined || !isSameVersion(has, file) || has.bytes > file.bytes) copy.push({ ...file, from: 0 });
    else if (has.bytes < file.bytes) copy.push({ ...file, from: has.bytes });
  }
  const remove: string[] = [];
  for (const name of copied.keys()) {
    yield;
    if (!names.has(name)) remove.push(name);
  }
  return { remove, copy, bytes: copy.reduce((sum, { from, bytes }) => sum + bytes - from, 0) };
}

/** Returns null for a file that is not part of the log. */
function stateOf(log: LogView, { kind, name, bytes, modifiedMs }: DiskEntry): FileState | null {
  if (kind !== "file" || TRANSIENT.test(name) || name === MOVING_IN || name === MOVING_OUT) return null;
  const { base, suffix } = parseSegmentName(name) ?? {};
  if (base === undefined || suffix === undefined) return { name, bytes, version: null };
  const segment = log.segments.get(base);
  if (suffix === "log")
    return segment === undefined ? null : { name, bytes: segment.bytes, version: [segment.file, segment.truncations] };
  if (INDEX_KINDS.includes(suffix) && segment === undefined) return null;
  if ((suffix === "snapshot" || suffix === "producers") && !log.snapshots.has(base)) return null;
  return { name, bytes, version: [segment?.file, log.cuts, bytes, modifiedMs] };
}

function isSameVersion({ version: a }: FileState, { version: b }: FileState): boolean {
  return a !== null && b !== null && a.every((part, i) => part === b[i]);
}
