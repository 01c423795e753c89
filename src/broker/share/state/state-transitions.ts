/**
 * Validates a share coordinator request with Kafka's checks in Kafka's order, and computes the share partition's next
 * state.
 */
import type { InitialState, StateWrite } from "../persister.js";
import { applyUpdate, NEVER_READ, snapshotOf, type StateUpdate, type StoredState } from "./share-state.js";
import { isValidBatch, mergeBatches } from "./merge-state-batches.js";

/**
 * The maximum number of state batches per share partition, whose snapshot must fit in one record. Leaders have at most
 * a quarter as many records in flight.
 */
export const STATE_BATCHES_MAX = 40_000;

export type StateRequest =
  | { readonly kind: "initialize"; readonly state: InitialState }
  | { readonly kind: "read"; readonly leaderEpoch: number }
  | { readonly kind: "write"; readonly write: StateWrite }
  /** The deletion is fenced if the stored epoch is higher, unless `stateEpoch` is negative. */
  | { readonly kind: "delete"; readonly stateEpoch: number }
  | { readonly kind: "summary" };

export interface DecideContext {
  readonly partition: number;
  /** The metadata has this topic and partition. */
  readonly exists: boolean;
  /** The request is from a broker of this cluster, which reads before it writes. */
  readonly isFromBroker: boolean;
  readonly updatesPerSnapshot: number;
  readonly wallMs: number;
}

export interface Rejection {
  readonly do: "refuse";
  readonly error: "INVALID_REQUEST" | "UNKNOWN_TOPIC_OR_PARTITION" | "FENCED_LEADER_EPOCH" | "FENCED_STATE_EPOCH";
  readonly message: string;
}

export type Change =
  | { readonly do: "snapshot"; readonly next: StoredState }
  | { readonly do: "update"; readonly next: StoredState; readonly update: StateUpdate }
  | { readonly do: "delete"; readonly next: null };

export type Decision = Rejection | Change | { readonly do: "reply" };

const REPLY = { do: "reply" } as const;
const UNKNOWN_PARTITION = reject("UNKNOWN_TOPIC_OR_PARTITION", "The topic or partition does not exist.");
const FENCED_LEADER = reject("FENCED_LEADER_EPOCH", "A leader with a higher epoch has read this share partition.");
const FENCED_STATE = reject("FENCED_STATE_EPOCH", "The share partition has been reinitialized.");
const UNINITIALIZED = invalid("The share partition is not initialized.");
const NEGATIVE_LEADER_EPOCH = invalid("The leader epoch is negative.");
const NEGATIVE_STATE_EPOCH = invalid("The state epoch is negative.");
const BAD_START = invalid("The start offset is out of range.");

export function decide(state: StoredState | null, request: StateRequest, context: DecideContext): Decision {
  if (context.partition < 0) return invalid("The partition index is negative.");
  switch (request.kind) {
    case "initialize":
      return initialize(state, request.state, context);
    case "read":
      return read(state, request.leaderEpoch, context);
    case "write":
      return write(state, request.write, context);
    case "delete":
      if (!context.exists) return UNKNOWN_PARTITION;
      if (state === null) return REPLY;
      if (request.stateEpoch >= 0 && state.stateEpoch > request.stateEpoch) return FENCED_STATE;
      return { do: "delete", next: null };
    case "summary":
      return context.exists ? REPLY : UNKNOWN_PARTITION;
  }
}

function initialize(state: StoredState | null, { stateEpoch, startOffset }: InitialState, context: DecideContext) {
  if (stateEpoch < 0) return NEGATIVE_STATE_EPOCH;
  if (state !== null && state.stateEpoch > stateEpoch) return FENCED_STATE;
  if (!context.exists) return UNKNOWN_PARTITION;
  if (!isStartOffset(startOffset)) return BAD_START;
  if (state?.stateEpoch === stateEpoch) return REPLY; // a retry must not wipe what was acknowledged since
  const next = snapshotOf({
    stateEpoch,
    leaderEpoch: state?.leaderEpoch ?? NEVER_READ,
    startOffset,
    deliveryCompleteCount: startOffset === -1 ? -1 : 0,
    stateBatches: [],
    snapshotEpoch: state?.snapshotEpoch ?? -1,
    createdMs: context.wallMs,
    updates: 0,
  });
  return { do: "snapshot", next } as const;
}

function read(state: StoredState | null, leaderEpoch: number, context: DecideContext): Decision {
  if (leaderEpoch < 0) return NEGATIVE_LEADER_EPOCH;
  if (state === null) return UNINITIALIZED;
  if (state.leaderEpoch > leaderEpoch) return FENCED_LEADER;
  if (!context.exists) return UNKNOWN_PARTITION;
  if (state.leaderEpoch === leaderEpoch) return REPLY;
  const { startOffset, deliveryCompleteCount } = state;
  return change(state, { leaderEpoch, startOffset, deliveryCompleteCount, stateBatches: [] }, context);
}

function write(state: StoredState | null, update: StateWrite, context: DecideContext): Decision {
  if (update.leaderEpoch < 0) return NEGATIVE_LEADER_EPOCH;
  if (update.stateEpoch < 0) return NEGATIVE_STATE_EPOCH;
  if (state === null) return UNINITIALIZED;
  if (state.leaderEpoch > update.leaderEpoch) return FENCED_LEADER;
  if (state.stateEpoch > update.stateEpoch) return FENCED_STATE;
  // The epochs of a recreated group may restart, so a leader's cached state of the old group can have any epoch.
  const isOfOtherState = state.stateEpoch !== update.stateEpoch || state.leaderEpoch === NEVER_READ;
  if (context.isFromBroker && isOfOtherState) return FENCED_STATE;
  if (!context.exists) return UNKNOWN_PARTITION;
  if (!isStartOffset(update.startOffset)) return BAD_START;
  if (!update.stateBatches.every(isValidBatch)) return invalid("A state batch has an invalid range, state or count.");
  return change(state, update, context);
}

function change(state: StoredState, update: StateUpdate, { updatesPerSnapshot }: DecideContext): Decision {
  const next = applyUpdate(state, update);
  if (next.stateBatches.length > STATE_BATCHES_MAX)
    return invalid(`A share partition can have at most ${STATE_BATCHES_MAX} state batches.`);
  if (state.updates >= updatesPerSnapshot) return { do: "snapshot", next: snapshotOf(next) };
  const { leaderEpoch, startOffset, deliveryCompleteCount } = next;
  const stateBatches = mergeBatches([], update.stateBatches, startOffset);
  const { givenUp } = update;
  return { do: "update", next, update: { leaderEpoch, startOffset, deliveryCompleteCount, stateBatches, givenUp } };
}

function isStartOffset(offset: number): boolean {
  return offset >= -1 && Number.isSafeInteger(offset);
}

function invalid(message: string): Rejection {
  return reject("INVALID_REQUEST", message);
}

function reject(error: Rejection["error"], message: string): Rejection {
  return { do: "refuse", error, message };
}
