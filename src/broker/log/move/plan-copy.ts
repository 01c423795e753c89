/**
 * Decides what a pass copies of a log's folder. Pure.
 *
 * A segment's `.log` only grows between truncations, so a pass appends what is new. Other files are small, and are copied whole when they have changed.
 */
import type { DiskEntry } from "../../../platform/world/disk.js";
import { INDEX_KINDS, parseSegmentName } from "../files/file-names.js";
import { MOVING_IN, MOVING_OUT } from "./move-names.js";

/** A log between two changes of its shape. */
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
  /** While it is the same, so are the bytes that were copied. Null: the file may change without a sign. */
  readonly version: readonly unknown[] | null;
}

export interface CopyPlan {
  /** Names that the copy has, and must not have. */
  readonly remove: readonly string[];
  /** In the order of offsets. With `from` 0 the file is begun again. */
  readonly copy: readonly (FileState & { readonly from: number })[];
  readonly bytes: number;
}

/** What a start would remove. */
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

/** Null for a file that is no part of the log. */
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
