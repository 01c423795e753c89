/** Reads a KRaft snapshot: batches between a header and a footer. `bootstrap.checkpoint` has the same format. */
import type { Disk } from "../../../platform/world/disk.js";
import { eachRecord } from "../../../protocol/records/record-reader.js";
import { KraftState } from "./kraft-state.js";
import { decodeControl, decodeRecord, type KraftVoters } from "./metadata-record.js";
import { visitBatches } from "./read-batches.js";

/** Where a log ends: the offset after its last record, and that record's epoch. */
export interface LogEnd {
  readonly end: number;
  readonly epoch: number;
}

export interface Snapshot {
  readonly state: KraftState;
  readonly voters: KraftVoters;
}

/** Returns the snapshots, newest first. Files that end in `.part` or `.deleted` are ignored. */
export function snapshotsAmong(names: readonly string[]): readonly (LogEnd & { readonly name: string })[] {
  return names
    .filter((name) => /^\d{20}-\d{10}\.checkpoint$/.test(name))
    .map((name) => ({ name, end: Number(name.slice(0, 20)), epoch: Number(name.slice(21, 31)) }))
    .sort((a, b) => b.end - a.end || b.epoch - a.epoch);
}

/** @returns null if the snapshot is incomplete @throws UnreadableMetadata */
export async function readSnapshot(disk: Disk, path: string): Promise<Snapshot | null> {
  const state = new KraftState();
  const read = { voters: [] as KraftVoters, next: 0, hasGap: false, last: "" };
  const file = disk.open(path, { readOnly: true });
  try {
    const to = file.size();
    const position = await visitBatches(file, { from: 0, to }, (header, batch) => {
      read.hasGap ||= header.baseOffset !== read.next;
      if (read.hasGap) return;
      read.next = header.lastOffset + 1;
      for (const record of eachRecord(batch)) {
        const control = header.control ? decodeControl(record) : null;
        read.last = control?.kind ?? "";
        if (control === null) state.replay(decodeRecord(record.value));
        else if (control.kind === "kraft-voters") read.voters = control.voters;
      }
    });
    return position === to && !read.hasGap && read.last === "snapshot-footer" ? { state, voters: read.voters } : null;
  } finally {
    file.close();
  }
}
