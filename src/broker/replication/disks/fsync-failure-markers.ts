/**
 * After a failed fsync, the page cache holds pages that never reached the disk, so a marker file makes the next startup
 * rewrite them. A failed disk may be unable to store that marker, so the other log directories store a note of the
 * failure. The note contains no offsets: its directory may be unavailable for several startups, so a stale note must be
 * harmless.
 */
import { crc32c } from "../../../platform/base/crc32c.js";
import { writeFileAtomically } from "../../../platform/world/atomic-file.js";
import { unlessExhausted } from "../../../platform/world/full-disk.js";
import { META_PROPERTIES } from "../../log/directory/meta-properties.js";
import { SYNC_FAILED } from "../../log/files/file-names.js";
import type { LogDirectory } from "../../log/directory/log-directory.js";
import type { DirectorySlot } from "./directory-slot.js";

/** The part of `LogDirectories` that this module uses. */
interface Directories {
  readonly slots: readonly DirectorySlot[];
  each(work: (directory: LogDirectory) => Promise<unknown>): Promise<void>;
  attend<T>(slot: DirectorySlot, work: Promise<T>): Promise<T | null>;
}

const NOTHING = new Uint8Array(0);

function noteOf({ path }: DirectorySlot): string {
  return `${SYNC_FAILED}.${crc32c(Buffer.from(path)).toString(16)}`;
}

export function noteFailure(directories: Directories, failed: DirectorySlot): Promise<void> {
  return directories.each((directory) =>
    unlessExhausted(() =>
      directory.retryWhileFull(() =>
        writeFileAtomically(directory.disk, `${directory.path}/${noteOf(failed)}`, NOTHING),
      ),
    ),
  );
}

/** Converts other directories' notes of this slot's failure into its own marker file. Call before opening the slot. */
export async function takeNotes(directories: Directories, slot: DirectorySlot): Promise<void> {
  const { disk } = slot.world;
  for (const other of directories.slots.filter(({ path, failure }) => path !== slot.path && failure === null)) {
    const note = `${other.path}/${noteOf(slot)}`;
    if ((await directories.attend(other, other.world.disk.exists(note))) !== true) continue;
    const marker = `${slot.path}/${SYNC_FAILED}`;
    if ((await disk.exists(`${slot.path}/${META_PROPERTIES}`)) && !(await disk.exists(marker)))
      await writeFileAtomically(disk, marker, NOTHING);
    await directories.attend(other, other.world.disk.unlink(note));
  }
}
