/**
 * The state machine of a log's writer. It does no I/O: log-writer.ts performs its decisions and reports the results.
 *
 *            ┌── few bytes ──────────────▶ journal-sync ──┐
 *   idle ────┤                                            ├── sync-finished ──▶ idle
 *    ▲▼      └── otherwise ──▶ queued ───▶ segment-sync ──┘
 *   paused
 *
 * A sync makes durable only what was written before it started. For example, with batches A, B and C:
 *
 *   event                  phase                  writtenEnd   durableEnd   acknowledged
 *   wrote A                idle                   after A      before A
 *   journal-sync-started   journal-sync, to A     after A      before A
 *   wrote B                journal-sync, to A     after B      before A
 *   sync-finished          idle                   after B      after A      A
 *   journal-sync-started   journal-sync, to B     after B      after A      A
 *   wrote C                journal-sync, to B     after C      after A      A
 *   power loss
 *
 * The segment was never synced, so any of the three may be missing or torn in it. Recovery restores A from the
 * journal, and B too if its frame is complete. It then truncates the segment at the first invalid batch, which can
 * only be B or C. If `sync-finished` had advanced durableEnd to writtenEnd, B would be acknowledged and lost.
 */
import { assert, unreachable } from "../../../platform/base/assert.js";
import { QUEUE_MAX_BYTES } from "./write-queue.js";

/** This many unsynced bytes force a segment sync. Writes wait for that sync, so the limit keeps it short. */
export const UNSYNCED_MAX_BYTES = 2 * 1024 * 1024;
/** A group commit collects up to this many bytes while more batches are queued. */
export const GROUP_MAX_BYTES = 1024 * 1024;

export type Phase =
  | "idle"
  /** The log waits for its turn in the directory's sync scheduler. Writes continue. */
  | "queued"
  /** The journal is syncing a copy of the new bytes. Writes continue. */
  | "journal-sync"
  /** The segment is being synced. Batches stay in the queue, because the kernel might block a write to that file. */
  | "segment-sync"
  /** The files are being moved to another log directory. Batches stay in the queue. */
  | "paused";

export interface WriterState {
  readonly phase: Phase;
  /** The offset that the running sync, or else the latest one, makes durable. */
  readonly syncEnd: number;
  /** The position in the current segment up to which syncs have been started. */
  readonly syncPosition: number;
  /** Bytes written since the latest sync of either kind started. */
  readonly groupBytes: number;
  /** Bytes written since the latest segment sync or flush started. */
  readonly unsyncedBytes: number;
  /** A flush syncs the segment so that the journal can discard its copy. It acknowledges nothing. */
  readonly isFlushing: boolean;
  /** A pause was requested, so the log must stay out of the journal. */
  readonly isPausing: boolean;
  /** The current segment's directory entry needs a sync. */
  readonly isNewSegment: boolean;
}

export type WriterEvent =
  | { readonly kind: "wrote"; readonly bytes: number }
  | { readonly kind: "truncated"; readonly position: number }
  | { readonly kind: "journal-sync-started" | "segment-sync-started"; readonly end: number; readonly position: number }
  | { readonly kind: "rolled" | "queued" | "dequeued" | "sync-finished" | "flush-started" | "flush-finished" }
  | { readonly kind: "pause-requested" | "paused" | "resumed" };

export function initialState(syncEnd: number, syncPosition: number): WriterState {
  return {
    phase: "idle",
    syncEnd,
    syncPosition,
    groupBytes: 0,
    unsyncedBytes: 0,
    isFlushing: false,
    isPausing: false,
    isNewSegment: false,
  };
}

/** An event that is illegal in this state fails an assertion, which stops the node. */
export function transition(state: WriterState, event: WriterEvent): WriterState {
  const { phase, groupBytes, unsyncedBytes } = state;
  switch (event.kind) {
    case "wrote":
      assert(mayWrite(state), "a log is not written during its segment sync or a pause");
      return { ...state, groupBytes: groupBytes + event.bytes, unsyncedBytes: unsyncedBytes + event.bytes };
    case "rolled":
      assert(mayStartSync(state), "a log does not roll during a sync or a pause");
      return { ...state, syncPosition: 0, isNewSegment: true };
    case "truncated":
      return { ...state, syncPosition: event.position };
    // The journal and the scheduler can both hold a request of this log. The first to serve it sets the phase.
    case "queued":
      return phase === "idle" ? { ...state, phase: "queued" } : state;
    case "dequeued":
      return phase === "queued" ? { ...state, phase: "idle" } : state;
    case "journal-sync-started":
      assert(!state.isNewSegment, "the journal cannot make a directory entry durable");
      return startSync(state, "journal-sync", event);
    case "segment-sync-started":
      return { ...startSync(startFileSync(state), "segment-sync", event), isNewSegment: false };
    case "sync-finished":
      assert(isSyncing(state), "a sync finishes after it has started");
      return { ...state, phase: "idle" };
    case "flush-started":
      return { ...startFileSync(state), isFlushing: true };
    case "flush-finished":
      assert(state.isFlushing, "a flush finishes after it has started");
      return { ...state, isFlushing: false };
    case "pause-requested":
      return { ...state, isPausing: true };
    case "paused":
      assert(state.isPausing && mayStartSync(state) && !state.isFlushing, "a pause waits for all syncs");
      return { ...state, phase: "paused" };
    case "resumed":
      assert(phase === "paused", "only a paused log resumes");
      return { ...state, phase: "idle", isPausing: false };
    default:
      return unreachable(event);
  }
}

function startSync(state: WriterState, phase: Phase, to: { end: number; position: number }): WriterState {
  assert(mayStartSync(state), "a log has one sync at a time");
  return { ...state, phase, syncEnd: to.end, syncPosition: to.position, groupBytes: 0 };
}

/** Linux reports a write error to only one of two concurrent syncs of a descriptor, so they must not overlap. */
function startFileSync(state: WriterState): WriterState {
  assert(!isFileBusy(state) && state.phase !== "paused", "a segment has one sync at a time, and none during a pause");
  return { ...state, unsyncedBytes: 0 };
}

export const mayStartSync = ({ phase }: WriterState): boolean => phase === "idle" || phase === "queued";
export const isSyncing = ({ phase }: WriterState): boolean => phase === "journal-sync" || phase === "segment-sync";
export const isFileBusy = (state: WriterState): boolean => state.phase === "segment-sync" || state.isFlushing;
/** A flush starts early, so that it normally finishes before the log has to stop for a segment sync. */
export const isFlushDue = (state: WriterState): boolean => state.unsyncedBytes >= UNSYNCED_MAX_BYTES / 2;

/** Writes during a journal sync are limited: if that sync hangs, the queue fills and applies back-pressure. */
export function mayWrite(state: WriterState): boolean {
  return mayStartSync(state) || (state.phase === "journal-sync" && state.groupBytes < GROUP_MAX_BYTES);
}

/** The properties of the log on which the state machine's decisions depend. */
export interface LogFacts {
  /** The head of the write queue. "disk-full" is a batch that waits for disk space. */
  readonly next: "nothing" | "batch" | "roll" | "disk-full";
  /** Some batches are written but not durable. */
  readonly hasUnsynced: boolean;
  /** A producer, a leader or a flush setting waits for a sync. */
  readonly isSyncRequested: boolean;
  /** A truncation or a shutdown is waiting until all batches are synced in the segment itself. */
  readonly isSettling: boolean;
  /**
   * Whether the queued batches were fetched from the leader. They share one sync, because a slow disk would otherwise
   * make only `GROUP_MAX_BYTES` durable per sync.
   */
  readonly isFetched: boolean;
  /** Some of the segment's bytes are durable only in the journal, or are buffered for it. */
  readonly reliesOnJournal: boolean;
  /** The mark that permits offset gaps has changed, and has to be durable before the batches with those gaps. */
  readonly isMarkUnsynced: boolean;
}

/** A segment itself is synced before the next one is created, so only the newest segment can be torn. */
export function needsSync(state: WriterState, log: LogFacts): boolean {
  return log.hasUnsynced || state.isNewSegment || (log.next === "roll" && log.reliesOnJournal);
}

/** The journal can replace a segment sync only if appended bytes are all that has to become durable. */
export function mayJournal(state: WriterState, log: LogFacts): boolean {
  if (state.isNewSegment || log.isMarkUnsynced) return false;
  if (log.next === "roll" || log.isSettling || state.isPausing) return false;
  return state.unsyncedBytes < UNSYNCED_MAX_BYTES;
}

/** Whether the next turn of the event loop can write more of the queue. */
export function canWriteMore(state: WriterState, log: LogFacts): boolean {
  return log.next === "batch" && mayWrite(state) && !isFileBusy(state);
}

/** The sync to request now. If the journal declines, the segment is synced instead. */
export function nextSync(state: WriterState, log: LogFacts): "none" | "journal" | "segment" {
  if (state.phase !== "idle" || !needsSync(state, log)) return "none";
  const isForced = log.next === "roll" || log.isSettling || state.unsyncedBytes >= UNSYNCED_MAX_BYTES;
  if (!isForced && !log.isSyncRequested) return "none";
  const groupMaxBytes = log.isFetched ? QUEUE_MAX_BYTES : GROUP_MAX_BYTES;
  if (canWriteMore(state, log) && state.groupBytes < groupMaxBytes) return "none";
  return mayJournal(state, log) ? "journal" : "segment";
}
