/** Syncs a segment together with what its recovery depends on, in the order that is safe across a power loss. */
import { never } from "../../../platform/world/halt-guard.js";
import type { DirectoryServices } from "../directory/directory-services.js";
import type { DerivedFiles } from "../files/derived-files.js";
import type { Segment } from "../segment.js";
import type { WriteBehind } from "./write-behind.js";

interface Parts {
  readonly services: DirectoryServices;
  readonly files: DerivedFiles;
  readonly writing: Segment;
}

/** After a failure, the log directory goes offline and the promise never settles. */
export async function syncSegmentFiles(
  { services, files, writing: { file } }: Parts,
  behind: WriteBehind,
  { isNewSegment = false } = {},
): Promise<void> {
  const { disk } = services;
  try {
    // Without this mark, recovery would treat the offset gaps of a compacted log as corruption.
    if (!files.compacted.isDurable) await files.compacted.sync();
    const data = behind.sync(file);
    // A new segment's name and data may become durable in either order.
    await (isNewSegment ? Promise.all([data, disk.syncDirectory(files.directory)]) : data);
  } catch (error) {
    services.syncFailed(file.path, error);
    await never();
  }
}
