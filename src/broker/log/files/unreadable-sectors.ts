/**
 * Reads around the bad sectors of a file. A failed read may take seconds on a real disk, so both searches bisect
 * instead of trying every sector.
 */
import {
  DiskFault,
  openUnlessMissing,
  withDescriptor,
  type Disk,
  type DiskFile,
} from "../../../platform/world/disk.js";

const SECTOR_BYTES = 512;
/** Sectors are tried one by one for this distance, so that readable data between nearby bad sectors is not skipped. */
const SINGLE_STEPS = 16;

type Readable = Pick<DiskFile, "read">;

export const isReadError = (error: unknown): error is DiskFault =>
  error instanceof DiskFault && error.code === "failed";

/**
 * Repeats a failed read in smaller pieces, up to the first sector that fails.
 * @returns that sector's error, or null if the failure was transient
 */
export async function readUntilError(
  file: Readable,
  position: number,
  into: Uint8Array,
): Promise<{ readonly count: number; readonly error: DiskFault | null }> {
  let count = 0;
  for (let sectors = Math.ceil(into.length / SECTOR_BYTES / 2); count < into.length;) {
    const sectorAt = position + count - ((position + count) % SECTOR_BYTES);
    const piece = into.subarray(count, sectorAt + sectors * SECTOR_BYTES - position);
    try {
      const read = await file.read(position + count, piece);
      count += read;
      if (read < piece.length) break;
    } catch (error) {
      if (!isReadError(error)) throw error;
      if (sectors === 1) return { count, error };
      sectors = Math.ceil(sectors / 2);
    }
  }
  return { count, error: null };
}

/**
 * @param file returns short reads instead of read errors, like a `PooledFile`
 * @param position where a read has stopped
 * @returns the start of the next readable sector, or `to` if there is none
 */
export async function nextReadable(file: Readable, position: number, to: number): Promise<number> {
  const byte = new Uint8Array(1);
  const isReadable = async (sector: number) => (await file.read(sector * SECTOR_BYTES, byte)) > 0;
  let bad = Math.floor(position / SECTOR_BYTES);
  let good = Math.ceil(to / SECTOR_BYTES);
  for (let steps = 0; good - bad > 1; steps++) {
    const sector = bad + Math.min(2 ** Math.max(0, steps - SINGLE_STEPS), Math.floor((good - bad) / 2));
    if (await isReadable(sector)) good = sector;
    else bad = sector;
  }
  return Math.min(good * SECTOR_BYTES, to);
}

/**
 * Reads a whole file, with zeros in place of bad sectors, so that its parser treats them like any other corruption.
 * @param options.needsData throws the read error if it leaves only zeros, which would look like an unused file
 * @returns null if the file does not exist
 */
export async function readAroundErrors(disk: Disk, path: string, { needsData = false } = {}): Promise<Buffer | null> {
  if (!(await disk.exists(path))) return null;
  const file = await withDescriptor(disk, () => Promise.resolve(openUnlessMissing(disk, path, { readOnly: true })));
  if (file === null) return null;
  try {
    const bytes = Buffer.alloc(file.size());
    const read = (at: number, into: Uint8Array) =>
      file.read(at, into).catch((error: unknown) => (isReadError(error) ? 0 : Promise.reject(error as Error)));
    let failure: DiskFault | null = null;
    for (let at = await read(0, bytes); at < bytes.length;) {
      const { count, error } = await readUntilError(file, at, bytes.subarray(at));
      if (error === null) break;
      failure = error;
      const bad = at + count;
      at = await nextReadable({ read }, bad, bytes.length);
      bytes.fill(0, bad, at);
    }
    if (needsData && failure !== null && bytes.every((byte) => byte === 0)) throw failure;
    return bytes;
  } finally {
    file.close();
  }
}
