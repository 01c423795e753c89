/**
 * Rebuilds what is derived from batches that were unreadable when the log was opened: the transaction indexes and the
 * producer state. The indexes are rewritten in place, because after a crash the `SUSPECT` marker makes recovery rebuild
 * them anyway.
 */
import type { CompactionParts } from "../compact/types.js";
import { readMarker, type AbortedTransaction } from "../producers/aborted-transaction-index-format.js";
import { ProducerStateManager } from "../producers/producer-state-manager.js";
import { AbortedIndex } from "../read/aborted-index.js";
import { mustReachNext } from "../read/segment-end.js";
import { scanBatches } from "../recover/batch-scan.js";
import { loadSnapshot, rebuildProducers } from "../recover/rebuild-producers-and-transactions.js";
import { repairSnapshot } from "../recover/repair-snapshot.js";
import type { Segment } from "../segment.js";
import { LogError } from "../types.js";

export const needsReplay = ({ lacksAborted, aborted }: Segment): boolean => lacksAborted || aborted?.isCorrupt === true;

/**
 * Must run in the log's serial queue, while no follower appends.
 * @param check throws to end the replay
 * @throws LogError "corrupt-batch", DiskFault "full"
 */
export async function replayRepaired(parts: CompactionParts, check: () => void): Promise<void> {
  const { state, services, files, writer } = parts;
  const { unreplayedFrom } = state.corruption;
  let producers: ProducerStateManager | null = null;
  state.corruption.beginReplay();
  try {
    await writer.settle();
    await rebuildAborted(parts, (one) => needsReplay(one) || one.next > (unreplayedFrom ?? Infinity), check);
    await files.saveAborted(state);
    state.corruption.noteMarkers(false);
    if (unreplayedFrom === null) return;
    const { directory, snapshots } = files;
    const { producerExpirationMs } = state.settings;
    const log = { directory, snapshots, segments: state.segments, upTo: state.end };
    producers = await rebuildProducers(services, {
      ...log,
      producerExpirationMs,
      nowMs: services.world.clock.wallMs(),
    });
  } finally {
    state.finishReplay(producers);
  }
  // Rolls have written no snapshots meanwhile. Each is derived from an earlier one.
  const earliest = state.segments[0]?.base === 0 ? 0 : (files.snapshots[0] ?? Infinity);
  for (const { base } of state.segments)
    if (base > Math.max(unreplayedFrom, earliest) && !files.hasSnapshot(base)) await repairSnapshot(state, files, base);
}

/** An abort marker does not say where its transaction began, so each scan starts at a snapshot or at the log start. */
async function rebuildAborted(parts: CompactionParts, isStale: (segment: Segment) => boolean, check: () => void) {
  const { state, services, files } = parts;
  for (const segment of state.segments) if (segment.sealed && segment.next <= state.start) segment.lacksAborted = false;
  const segments = state.segments.filter(({ sealed, next }) => !sealed || next > state.start);
  let known = { index: 0, producers: new ProducerStateManager() };
  for (const [index, segment] of segments.entries()) {
    if (!isStale(segment)) continue;
    if (index > known.index || index === 0) {
      const bases = segments.slice(known.index, index + 1).map(({ base }) => base);
      const snapshot = await loadSnapshot(services, files.directory, bases, services.world.clock.wallMs());
      if (snapshot !== null)
        known = { index: known.index + bases.indexOf(snapshot.offset), producers: snapshot.producers };
    }
    const { producers } = known;
    for (const earlier of segments.slice(known.index, index))
      await replayTransactions(parts, earlier, { producers, check });
    segment.lacksAborted = true;
    if (segment.aborted !== null) segment.replaceAborted(new AbortedIndex(services.indexes.cache));
    const onAborted = (entry: AbortedTransaction) => {
      services.indexes.addAborted(segment, entry);
      services.indexes.spill(segment, "recovery");
    };
    await replayTransactions(parts, segment, { producers, check, onAborted });
    segment.lacksAborted = false;
    known = { index: index + 1, producers };
  }
}

interface Replay {
  readonly producers: ProducerStateManager;
  readonly check: () => void;
  readonly onAborted?: (entry: AbortedTransaction) => void;
}

async function replayTransactions({ state, services }: CompactionParts, segment: Segment, replay: Replay) {
  const { producers } = replay;
  const nowMs = services.world.clock.wallMs();
  let next = segment.base;
  const all = { from: 0, to: segment.written, minOffset: next, checksums: true, isEpochRight: () => true };
  const { reason } = await scanBatches(segment.file, services.buffers, all, (header, _position, bytes, at) => {
    replay.check();
    next = header.lastOffset + 1;
    if (!header.transactional) return true;
    const ended = producers.apply(header, header.control ? readMarker(bytes, at, header.bytes) : null, nowMs);
    producers.transactions.unstableFrom(next); // discards the completed transactions
    if (ended !== null) replay.onAborted?.(ended);
    return true;
  });
  // The active segment stays even if all its records are deleted and its file is missing. No read needs their aborts.
  if (segment.next <= state.start) return;
  if (reason !== "end" || (mustReachNext(state, segment) && next < segment.next))
    throw new LogError("corrupt-batch", `${segment.file.path} has a corrupt batch at ${next}`, next);
}
