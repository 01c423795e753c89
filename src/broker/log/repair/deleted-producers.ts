/**
 * Once the log start offset has passed a corrupt range, no replica supplies its batches, and replaying the log would
 * miss their sequences and transaction markers. A producer snapshot after the range takes their place.
 */
import type { CompactionParts } from "../compact/types.js";
import { loadSnapshot } from "../recover/rebuild-producers-and-transactions.js";
import { resumePointAt, saveResumePoint, type ResumePoint } from "../resume-point.js";

/** Another replica's producer state at an offset, or null if none has it. Throws to try again later. */
export type ProducerSource = (at: number) => Promise<ResumePoint | null>;

/**
 * Durably saves the producer state at `at`, which is at most the log start offset.
 * @param check throws if the log has changed
 * @throws LogError "closed", DiskFault "full"
 */
export async function saveDeletedProducers(
  { state, services, files, lane }: CompactionParts,
  at: number,
  source: ProducerSource,
  check: () => void,
): Promise<void> {
  const hasSnapshot = (await loadSnapshot(services, files.directory, [at], services.world.clock.wallMs())) !== null;
  if (hasSnapshot) return;
  const supplied = state.corruption.unreplayedFrom === null ? null : await source(at);
  const point = supplied ?? (await resumePointAt(state, files, at));
  await lane.run(() => {
    check();
    return saveResumePoint(state, files, point);
  });
}
