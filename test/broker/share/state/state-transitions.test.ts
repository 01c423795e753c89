/** The errors, and their order, are those of Apache Kafka 4.4. */
import { describe, expect, test } from "vitest";
import type { StateWrite } from "../../../../src/broker/share/persister.js";
import {
  decide,
  STATE_BATCHES_MAX,
  type DecideContext,
  type StateRequest,
} from "../../../../src/broker/share/state/state-transitions.js";
import { parseKey, type StoredState } from "../../../../src/broker/share/state/share-state.js";
import { batch, drawBatches, seeded } from "./states.js";

const CONTEXT: DecideContext = { partition: 0, exists: true, isFromBroker: true, updatesPerSnapshot: 3, wallMs: 7 };

const initialize = (stateEpoch: number, startOffset = 5): StateRequest => ({
  kind: "initialize",
  state: { stateEpoch, startOffset },
});
const deletion = (stateEpoch: number): StateRequest => ({ kind: "delete", stateEpoch });
const read = (leaderEpoch: number): StateRequest => ({ kind: "read", leaderEpoch });
const write = (fields: Partial<StateWrite> = {}): StateRequest => ({
  kind: "write",
  write: { stateEpoch: 3, leaderEpoch: 2, startOffset: 5, deliveryCompleteCount: 0, stateBatches: [], ...fields },
});

function after(requests: readonly StateRequest[], from: StoredState | null = null): StoredState | null {
  return requests.reduce((state, request) => {
    const decision = decide(state, request, CONTEXT);
    return "next" in decision ? decision.next : state;
  }, from);
}

function outcome(state: StoredState | null, request: StateRequest, context: Partial<DecideContext> = {}): string {
  const decision = decide(state, request, { ...CONTEXT, ...context });
  return decision.do === "refuse" ? decision.error : decision.do;
}

const READ = after([initialize(3), read(2)]);

describe("the share coordinator's decisions", () => {
  test.each<[string, StoredState | null, StateRequest, Partial<DecideContext>, string]>([
    ["a read before initialization", null, read(0), { exists: false }, "INVALID_REQUEST"],
    ["a write before initialization", null, write(), {}, "INVALID_REQUEST"],
    ["a summary before initialization", null, { kind: "summary" }, {}, "reply"],
    ["a second deletion", null, deletion(3), {}, "reply"],
    ["a deletion from before the initialization", READ, deletion(2), {}, "FENCED_STATE_EPOCH"],
    ["a deletion without an epoch", READ, deletion(-1), {}, "delete"],
    ["a negative partition", null, { kind: "summary" }, { partition: -1, exists: false }, "INVALID_REQUEST"],
    ["an unknown topic", null, initialize(1), { exists: false }, "UNKNOWN_TOPIC_OR_PARTITION"],
    ["a write to a deleted topic", READ, write(), { exists: false }, "UNKNOWN_TOPIC_OR_PARTITION"],
    ["a negative state epoch", null, initialize(-1), {}, "INVALID_REQUEST"],
    ["a negative leader epoch", READ, read(-1), {}, "INVALID_REQUEST"],
    ["an older initialization", READ, initialize(2), {}, "FENCED_STATE_EPOCH"],
    ["a repeated initialization", READ, initialize(3), {}, "reply"],
    ["a newer initialization", READ, initialize(4), {}, "snapshot"],
    ["a read of an older leader", READ, read(1), {}, "FENCED_LEADER_EPOCH"],
    ["an older leader after a new initialization", after([initialize(4)], READ), read(1), {}, "FENCED_LEADER_EPOCH"],
    ["a repeated read", READ, read(2), {}, "reply"],
    ["a read of a newer leader", READ, read(3), {}, "update"],
    ["a write of an older leader", READ, write({ leaderEpoch: 1, stateEpoch: 2 }), {}, "FENCED_LEADER_EPOCH"],
    ["a write to an older state", READ, write({ stateEpoch: 2 }), {}, "FENCED_STATE_EPOCH"],
    ["a broker's write to a deleted group's state", READ, write({ stateEpoch: 4 }), {}, "FENCED_STATE_EPOCH"],
    [
      "a broker's write to a deleted group's state with an equal epoch",
      after([deletion(3), initialize(3)], READ),
      write(),
      {},
      "FENCED_STATE_EPOCH",
    ],
    ["a client's write without a read", after([initialize(3)]), write(), { isFromBroker: false }, "update"],
    ["a batch that ends before it begins", READ, write({ stateBatches: [batch(6, 5, 0, 1)] }), {}, "INVALID_REQUEST"],
    ["an unknown delivery state", READ, write({ stateBatches: [batch(5, 5, 5, 1)] }), {}, "INVALID_REQUEST"],
    ["a start offset that is not a safe integer", READ, write({ startOffset: 2 ** 60 }), {}, "INVALID_REQUEST"],
    ["the last update before a snapshot", after([write()], READ), write(), {}, "update"],
    ["the write that triggers a snapshot", after([write(), write()], READ), write(), {}, "snapshot"],
  ])("%s", (_, state, request, context, expected) => expect(outcome(state, request, context)).toBe(expected));

  test("the number of state batches is limited", () => {
    const many = (length: number) =>
      write({ stateBatches: Array.from({ length }, (_, i) => batch(5 + 2 * i, 5 + 2 * i, 2, 1)) });
    expect(outcome(READ, many(STATE_BATCHES_MAX))).toBe("update");
    expect(outcome(READ, many(STATE_BATCHES_MAX + 1))).toBe("INVALID_REQUEST");
  });

  test("writes, reads and the initialization may be repeated and arrive in any order", () => {
    const visible = (state: StoredState | null) => ({ ...state, updates: 0, snapshotEpoch: 0 });
    for (let seed = 0; seed < 300; seed++) {
      const random = seeded(seed);
      const writes = Array.from({ length: 6 }, () =>
        write({ startOffset: 5 + random(10), deliveryCompleteCount: random(9), stateBatches: drawBatches(random) }),
      );
      const late = [...writes, ...writes, initialize(3), read(2)]
        .map((request) => ({ request, at: random(1_000) }))
        .sort((a, b) => a.at - b.at)
        .map(({ request }) => request);
      expect(visible(after(late, READ)), `seed ${seed}`).toEqual(visible(after(writes, READ)));
    }
  });
});

test("keys of FindCoordinator are read as Kafka reads them", () => {
  const id = "PmRb93rASta9p6pybINxSg";
  expect(parseKey(`a:b:${id}:7`)).toEqual({ groupId: "a:b", topicId: id, partition: 7 });
  expect(parseKey(`g:${id}:-1`)).not.toBeNull();
  for (const text of ["g", `:${id}:0`, ` :${id}:0`, "g:abc:0", `g:${id}:x`, `g:${id}:2147483648`])
    expect(parseKey(text), text).toBeNull();
});
