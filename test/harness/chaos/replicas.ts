/**
 * Checks that all replicas of a partition hold the same data, which no client can observe. It reads the disks directly
 * after a healthy cluster was stopped, so it also covers data that only one replica has, and replicas that never served
 * a client. The nodes are killed, so the newest bytes of a segment may be only in the journal.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { JOURNAL_HALVES } from "../../../src/broker/log/files/file-names.js";
import { decodeJournal, type Redo } from "../../../src/broker/log/journal/journal-format.js";
import { isIntact, readBatchHeader, splitBatches } from "../../../src/protocol/records/batch.js";

/** The batches of one replica: base offset → one-line description. */
type Batches = ReadonlyMap<number, string>;

function readJournal(directory: string): readonly Redo[] {
  const halves = JOURNAL_HALVES.map((name) => join(directory, name)).filter((path) => existsSync(path));
  return halves.flatMap((path) => decodeJournal(readFileSync(path)).redos);
}

/** Extends the file with the journal's bytes beyond its end. Existing bytes are never overwritten. */
function completed(file: Buffer, redos: readonly Redo[]): Buffer {
  const whole = Buffer.alloc(redos.reduce((most, one) => Math.max(most, one.position + one.bytes.length), file.length));
  for (const { position, bytes } of redos) whole.set(bytes, position);
  whole.set(file);
  return whole;
}

function readReplica(
  directory: string,
  partition: string,
  journal: readonly Redo[],
): { readonly batches: Batches; readonly damage: string | null } {
  const folder = join(directory, partition);
  const batches = new Map<number, string>();
  for (const name of readdirSync(folder)
    .filter((one) => one.endsWith(".log"))
    .sort()) {
    const redos = journal.filter(({ path }) => path === `${partition}/${name}`);
    const bytes = completed(readFileSync(join(folder, name)), redos);
    const { spans } = splitBatches(bytes);
    for (const { position, bytes: size } of spans) {
      const { baseOffset, lastOffset, leaderEpoch, crc } = readBatchHeader(bytes, position);
      if (!isIntact(bytes, position, size))
        return { batches, damage: `${name}: the checksum of the batch at offset ${baseOffset} does not hold` };
      batches.set(
        baseOffset,
        `offsets ${baseOffset}-${lastOffset}, epoch ${leaderEpoch}, checksum ${crc.toString(16)}`,
      );
    }
  }
  return { batches, damage: null };
}

/**
 * @param disks data directories by node id
 * @param hasRetention ignores batches before the latest start, since each replica deletes its own segments
 * @returns a line for each partition whose replicas differ, and how many were compared
 */
export function compareReplicas(
  disks: ReadonlyMap<number, string>,
  partitions: readonly string[],
  hasRetention: (partition: string) => boolean = () => false,
): { readonly compared: number; readonly differences: readonly string[] } {
  const differences: string[] = [];
  const journals = new Map([...disks].map(([id, path]) => [id, readJournal(path)]));
  let compared = 0;
  for (const partition of partitions) {
    const replicas = [...disks]
      .filter(([, path]) => existsSync(join(path, partition)))
      .map(([id, path]) => ({ id, ...readReplica(path, partition, journals.get(id) ?? []) }));
    compared += replicas.length;
    for (const { id, damage } of replicas)
      if (damage !== null) differences.push(`${partition} of node ${id}: ${damage}`);
    const [first, ...others] = replicas;
    if (first === undefined) continue;
    const starts = replicas.map(
      ({ id, batches }) => batches.keys().next().value ?? firstSegment(join(disks.get(id) ?? "", partition)),
    );
    for (const other of others) {
      const difference = differ(first.batches, other.batches, hasRetention(partition) ? Math.max(...starts) : 0);
      if (difference !== null)
        differences.push(`${partition}: node ${first.id} has ${difference[0]}, node ${other.id} has ${difference[1]}`);
    }
  }
  return { compared, differences };
}

/** The log start offset of a replica without batches. */
function firstSegment(folder: string): number {
  return parseInt(
    readdirSync(folder)
      .sort()
      .find((name) => name.endsWith(".log")) ?? "0",
    10,
  );
}

function differ(one: Batches, other: Batches, start: number): readonly [string, string] | null {
  for (const offset of [...new Set([...one.keys(), ...other.keys()])].sort((a, b) => a - b)) {
    if (offset >= start && one.get(offset) !== other.get(offset))
      return [one.get(offset) ?? `no batch at ${offset}`, other.get(offset) ?? `no batch at ${offset}`];
  }
  return null;
}
