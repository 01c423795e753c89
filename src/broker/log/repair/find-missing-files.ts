/** Finds missing parts of an open log without reading its records. */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import type { LogAppender } from "../append/log-appender.js";
import type { CompactionParts } from "../compact/types.js";
import { confirmTopicId } from "../directory/partition-directory.js";
import { PARTITION_METADATA, segmentName } from "../files/file-names.js";
import type { LogState } from "../log-state.js";
import { checkSegmentEndOnce } from "../read/segment-end.js";
import type { Segment } from "../segment.js";
import { LogError } from "../types.js";

/**
 * Returns the segments whose file is gone, and rolls the active one if it is among them. Also restores the topic id,
 * without which the next startup would set the whole log aside.
 */
export async function findMissingFiles(
  { state, services, files, taskQueue, appender }: CompactionParts & { readonly appender: LogAppender },
  topicId: Uuid,
): Promise<readonly Segment[]> {
  const missing: Segment[] = [];
  await taskQueue.unlessWaiting(async () => {
    const expected = state.segments.filter(({ written, file }) => written > 0 && !file.isMissing);
    const names = new Set<string>();
    await services.disk.list(files.directory, (name) => (names.add(name), false));
    if (state.closed) return;
    missing.push(...expected.filter(({ base }) => !names.has(segmentName(base, "log"))));
    if (missing.includes(state.active)) appender.roll();
    if (names.has(PARTITION_METADATA)) return;
    await confirmTopicId(services.disk, files.directory, topicId);
    await services.disk.syncDirectory(files.directory);
  });
  return missing;
}

/** Yields the offsets at which a segment from before the startup ends too early. @throws LogError "closed" */
export async function* findMissingEnds(state: LogState): AsyncGenerator<number> {
  const isDue = ({ sealed, isEndChecked, next }: Segment) => sealed && !isEndChecked && next > state.start;
  for (const segment of state.segments.filter(isDue)) {
    if (!state.services.mayWait()) return;
    const wasOpen = segment.file.isOpen;
    try {
      await state.search(async (run) => {
        if (state.segments.includes(segment)) await run(checkSegmentEndOnce(state, segment));
      });
    } catch (error) {
      if (!(error instanceof LogError && error.code === "corrupt-batch")) throw error;
      yield Math.max(error.at ?? segment.base, state.start);
    }
    if (!wasOpen && segment.sealed && !segment.file.dirty) segment.file.close();
  }
}
