/**
 * Replays the segments of Kafka's metadata log that follow a snapshot. The committed offset is not stored, so the log
 * is replayed to its end, as Kafka's next leader would do.
 *
 * No checksum covers a batch's base offset and epoch. They are verified with two KRaft invariants: offsets have no
 * gaps, and each epoch begins with a leader change record.
 */
import { findIntactBatch } from "../../../broker/log/recover/batch-scan.js";
import { READ_MAX_BYTES } from "../../../broker/log/read/pooled-buffer-reads.js";
import { BufferPool } from "../../../platform/base/buffer-pool.js";
import { counted } from "../../../platform/base/plurals.js";
import type { Disk } from "../../../platform/world/disk.js";
import type { BatchHeader } from "../../../protocol/records/batch.js";
import { readRecords } from "../../../protocol/records/record-reader.js";
import type { KraftState } from "./kraft-state.js";
import { decodeControl, decodeRecord, type KraftVoters } from "./metadata-record.js";
import type { LogEnd, Snapshot } from "./snapshot.js";
import { corruptMetadata, gap } from "./errors.js";
import { visitBatches } from "./read-batches.js";

export interface Replayed extends Snapshot, LogEnd {
  readonly notes: readonly string[];
}

/** @param names the files in `directory` @param snapshot its state is modified in place @throws UnreadableMetadata */
export async function replayLog(
  disk: Disk,
  directory: string,
  names: readonly string[],
  snapshot: Snapshot & LogEnd,
): Promise<Replayed> {
  const all = basesOf(names, "log");
  const first = all.findLastIndex((base) => base <= snapshot.end);
  const bases = all.slice(Math.max(0, first));
  const replay = new Replay(snapshot, Math.min(bases[0] ?? snapshot.end, snapshot.end));
  const notes: string[] = [];
  for (const base of bases) {
    const name = `${String(base).padStart(20, "0")}.log`;
    if (base > replay.next) throw gap(Math.max(replay.next, snapshot.end), base);
    if (base < replay.next) throw corruptMetadata(`${name} overlaps the segment before it`);
    const tornBytes = await replaySegment(disk, directory, name, replay);
    // A truncated earlier segment is detected as a gap before the next segment.
    if (tornBytes > 0 && base === bases.at(-1))
      notes.push(`${directory}/${name} ends in ${counted(tornBytes, "byte")} of an unfinished write, which is ignored`);
  }
  // Kafka names a producer snapshot after the log end offset at a shutdown or roll, and deletes it on truncation.
  const reached = basesOf(names, "snapshot").at(-1) ?? 0;
  if (reached > Math.max(replay.next, snapshot.end)) throw gap(Math.max(replay.next, snapshot.end), reached);
  return { state: replay.state, voters: replay.voters, ...replay.applied, notes };
}

function basesOf(names: readonly string[], suffix: string): readonly number[] {
  return names
    .filter((name) => /^\d{20}\./.test(name) && name.slice(21) === suffix)
    .map((name) => Number(name.slice(0, 20)))
    .sort((a, b) => a - b);
}

/** @returns the number of trailing bytes that are not a valid batch */
async function replaySegment(disk: Disk, directory: string, name: string, replay: Replay): Promise<number> {
  const file = disk.open(`${directory}/${name}`, { readOnly: true });
  try {
    const to = file.size();
    for (let from = 0; ;) {
      const position = await visitBatches(file, { from, to }, (header, batch) => replay.onBatch(header, batch));
      if (position === to) return 0;
      const behind = { from: position + 1, to, minOffset: replay.next - 1 };
      const found = await findIntactBatch(
        file,
        new BufferPool({ keepMaxBytes: 0, largestBytes: READ_MAX_BYTES }),
        behind,
      );
      if (found === null) return to - position;
      if (found.header.baseOffset > replay.snapshot.end)
        throw corruptMetadata(`${name} has an invalid batch at position ${position}, followed by valid batches`);
      replay.skipTo(found.header.baseOffset); // the snapshot covers the corrupt range
      from = found.position;
    }
  } finally {
    file.close();
  }
}

class Replay {
  readonly state: KraftState;
  voters: KraftVoters;
  applied: LogEnd;
  /** The epoch of the previous batch, or null at the start. */
  #epoch: number | null = null;
  /** Set if a follower fetched a snapshot but stopped before deleting its own diverged log. */
  #isSuperseded = false;

  /** @param next the offset of the next batch */
  constructor(
    readonly snapshot: Snapshot & LogEnd,
    public next: number,
  ) {
    this.state = snapshot.state;
    this.voters = snapshot.voters;
    this.applied = { end: snapshot.end, epoch: snapshot.epoch };
  }

  skipTo(offset: number): void {
    this.next = offset;
    this.#epoch = null;
  }

  onBatch(header: BatchHeader, batch: Uint8Array): void {
    const { baseOffset, lastOffset, leaderEpoch } = header;
    if (baseOffset !== this.next) throw corruptMetadata(`found offset ${baseOffset} where ${this.next} was expected`);
    const controls = header.control ? readRecords(batch).map(decodeControl) : [];
    const before = this.#epoch ?? leaderEpoch;
    if (leaderEpoch < before || (leaderEpoch > before && controls[0]?.kind !== "leader-change"))
      throw corruptMetadata(`the epoch changes unexpectedly from ${before} to ${leaderEpoch} at offset ${baseOffset}`);
    this.#epoch = leaderEpoch;
    this.next = lastOffset + 1;
    if (lastOffset < this.snapshot.end) return;

    if (leaderEpoch < this.snapshot.epoch) this.#isSuperseded = true;
    else if (this.#isSuperseded)
      throw corruptMetadata(`its snapshot does not match the epochs before offset ${baseOffset}`);
    if (this.#isSuperseded) return;
    for (const control of controls) if (control.kind === "kraft-voters") this.voters = control.voters;
    // Before Kafka 4.0 a snapshot may end inside a batch.
    if (!header.control)
      for (const { offset, value } of readRecords(batch))
        if (offset >= this.snapshot.end) this.state.replay(decodeRecord(value));
    this.applied = { end: this.next, epoch: leaderEpoch };
  }
}
