/**
 * Once the log start offset has passed a corrupt range, no replica supplies its batches, and replaying the log would
 * miss their sequences and transaction markers. A producer snapshot after the range takes their place.
 */
import type { CompactionParts } from "../compact/types.js";
import { loadSnapshot } from "../recover/rebuild-producers-and-transactions.js";
import { resumePointAt, rewindPoint, saveResumePoint, type ResumePoint } from "../resume-point.js";

/** The producer state at or after an offset. "awaited": one that may have it has not answered. */
export type ProducerSource = (at: number) => Promise<ResumePoint | "awaited" | "absent">;

/**
 * Durably saves the producer state at `at`, which is at most the log start offset.
 * @param check throws if the log has changed
 * @returns false if the state is awaited
 * @throws LogError "closed", DiskFault "full"
 */
export async function saveDeletedProducers(
  { state, services, files, taskQueue }: CompactionParts,
  at: number,
  source: ProducerSource,
  check: () => void,
): Promise<boolean> {
  const hasSnapshot = (await loadSnapshot(services, files.directory, [at], services.world.clock.wallMs())) !== null;
  if (hasSnapshot) return true;
  const answer = state.corruption.unreplayedFrom === null ? "absent" : await source(at);
  if (answer === "awaited") return false;
  const supplied = answer === "absent" ? null : await rewindPoint(state, answer, at);
  const point = supplied ?? (await resumePointAt(state, files, at));
  await taskQueue.run(() => {
    check();
    return saveResumePoint(state, files, point);
  });
  return true;
}
