/** Leadership moves away from a broker that shows no sign of life, but not from a broker that is merely slow. */
import { expect, test } from "vitest";
import { nodeId, type NodeId } from "../../../../src/platform/base/branded-id-types.js";
import { FailureDetector } from "../../../../src/controller/coordination/failure-detector/failure-detector.js";
import { checkLiveness } from "../../../../src/controller/coordination/failure-detector/broker-liveness.js";
import { Model } from "../model.js";
import { TestNet } from "../../quorum/world.js";

const BEAT_MS = 500;
const PATIENCE_MS = 700;
const VOTE_MS = 500;

/** Brokers 1, 2 and 3. Each one's node is a Raft voter unless `votes` omits it. */
function watched({ votes = [1, 2, 3], patienceMs = PATIENCE_MS }: { votes?: number[]; patienceMs?: number } = {}) {
  const net = new TestNet();
  const node = net.node("c");
  const model = new Model();
  for (const id of [1, 2, 3]) {
    model.register(id, { patienceMs });
    model.unfence(id);
  }
  const votedMs = new Map<NodeId, number>(votes.map((id) => [nodeId(id), 0]));
  const replaced: { readonly id: NodeId; readonly how: string; readonly atMs: number }[] = [];
  const detector = new FailureDetector(node.world, {
    image: () => model.image,
    leaseMs: () => Infinity,
    addresses: () => [],
    vote: {
      silentMs: (id) => (votedMs.has(id) ? net.nowMs - (votedMs.get(id) ?? 0) : null),
      timeoutMs: () => VOTE_MS,
      isGone: () => false,
    },
    onDead: () => {
      throw new Error("no lease ends here");
    },
    onSuspect: ({ id }, how, isSilent) => {
      if (!isSilent()) return;
      replaced.push({ id, how, atMs: net.nowMs });
      model.stop(id);
    },
  });
  const every = (periodMs: number, fromMs: number, endMs: number, then: () => void): void => {
    for (let atMs = fromMs; atMs <= endMs; atMs += periodMs) net.after(node, atMs - net.nowMs, then);
  };
  const beats = (id: number, endMs: number, fromMs = net.nowMs): void =>
    every(BEAT_MS, fromMs, endMs, () => detector.onHeartbeat(nodeId(id)));
  const votesOf = (id: number, endMs: number, fromMs = net.nowMs): void =>
    every(250, fromMs, endMs, () => votedMs.set(nodeId(id), net.nowMs));
  const lives = (id: number, endMs: number, fromMs = net.nowMs): void => {
    beats(id, endMs, fromMs);
    if (votes.includes(id)) votesOf(id, endMs, fromMs);
  };
  return { net, node, model, detector, replaced, votedMs, votesOf, lives };
}

test("a frozen broker loses its leaderships as soon as both its heartbeat and its Raft voter are overdue", async () => {
  for (const frozenMs of [5_010, 5_240, 5_260, 5_490]) {
    const { net, replaced, lives } = watched();
    lives(1, 10_000);
    lives(2, frozenMs);
    lives(3, 10_000);
    await net.run(9_000);
    expect(replaced.map(({ id }) => id)).toEqual([2]);
    expect(replaced[0]?.atMs).toBeGreaterThanOrEqual(5_000 + PATIENCE_MS);
    expect(replaced[0]?.atMs).toBeLessThan(frozenMs + 850);
  }
});

test("a silent broker whose Raft voter still responds counts as busy, and keeps its leaderships", async () => {
  const { net, replaced, lives, votesOf } = watched();
  for (const id of [1, 3]) lives(id, 10_000);
  votesOf(2, 10_000);
  lives(2, 2_000);
  await net.run(9_000);
  expect(replaced).toEqual([]);
});

test("a broker whose heartbeat was late may be silent for 2 s, until it has been punctual for a minute", async () => {
  for (const [lastMs, patienceMs] of [
    [5_650, 2_000],
    [62_650, PATIENCE_MS],
  ] as const) {
    const { net, replaced, lives } = watched();
    for (const id of [1, 3]) lives(id, 70_000);
    lives(2, 1_000);
    lives(2, lastMs, 1_650);
    await net.run(69_000);
    expect(replaced.map(({ id }) => id)).toEqual([2]);
    expect((replaced[0]?.atMs ?? 0) - lastMs).toBeGreaterThanOrEqual(patienceMs);
    expect((replaced[0]?.atMs ?? 0) - lastMs).toBeLessThan(patienceMs + 150);
  }
});

test("with a short lease, a broker that was late is still a suspect before it is fenced", () => {
  const signs = { heardMs: 0, isUnheard: false, renewedUntilMs: Infinity, slowUntilMs: 0, crowdedUntilMs: 60_000 };
  const verdictAt = (nowMs: number) =>
    checkLiveness({ patienceMs: PATIENCE_MS, stopping: false }, signs, {
      nowMs,
      awakeMs: 0,
      leaseMs: 2_000,
      voteMs: VOTE_MS,
      voteSilentMs: () => nowMs,
    }).liveness;
  expect([1_300, 1_400, 2_000].map(verdictAt)).toEqual(["alive", "suspect", "fenced"]);
});

test("for a new controller, the time before its election counts only as far as the broker's voter was silent", () => {
  const signs = { heardMs: 0, isUnheard: true, renewedUntilMs: 0, slowUntilMs: 0, crowdedUntilMs: 0 };
  const verdictOf = (nowMs: number, voteSilentMs: number | null) =>
    checkLiveness({ patienceMs: PATIENCE_MS, stopping: false }, signs, {
      nowMs,
      awakeMs: 0,
      leaseMs: 2_000,
      voteMs: VOTE_MS,
      voteSilentMs: () => voteSilentMs,
    }).liveness;
  expect([199, 200].map((nowMs) => verdictOf(nowMs, PATIENCE_MS))).toEqual(["alive", "suspect"]);
  expect([0, PATIENCE_MS - 1, null].map((silentMs) => verdictOf(1_900, silentMs))).toEqual(["alive", "alive", "alive"]);
});

test("a broker whose silence is tolerated does not count towards the responsive majority", async () => {
  const { net, replaced, lives } = watched();
  lives(1, 10_000);
  lives(2, 5_000);
  lives(3, 1_000);
  lives(3, 4_650, 1_650);
  await net.run(9_000);
  expect(replaced).toEqual([]);
});

test("a broker that is not a voter is given more time", async () => {
  const { net, replaced, lives } = watched({ votes: [] });
  for (const id of [1, 3]) lives(id, 10_000);
  lives(2, 5_000);
  await net.run(5_000 + 1.5 * PATIENCE_MS);
  expect(replaced).toEqual([]);
  await net.run(300);
  expect(replaced.map(({ id }) => id)).toEqual([2]);
});

test("no leader is replaced if most brokers are silent or the controller itself was paused", async () => {
  const cutOff = watched();
  cutOff.lives(1, 10_000);
  for (const id of [2, 3]) cutOff.lives(id, 2_000);
  await cutOff.net.run(9_000);
  expect(cutOff.replaced).toEqual([]);

  for (const [fromMs, forMs] of [
    [1_000, 800],
    [1_190, 60],
    [900, 5_000],
  ] as const) {
    const { net, node, replaced, lives } = watched();
    for (const id of [1, 2, 3]) lives(id, 20_000);
    await net.run(fromMs);
    node.frozen = true;
    await net.run(forMs);
    node.frozen = false;
    await net.run(10_000);
    expect(replaced, `frozen at ${fromMs} for ${forMs}`).toEqual([]);
  }
});

test("a suspect that returns within its lease gets a longer timeout next time", async () => {
  const { net, model, replaced, lives } = watched();
  for (const id of [1, 3]) lives(id, 90_000);
  lives(2, 1_000);
  await net.run(2_500);
  expect(replaced.map(({ id }) => id)).toEqual([2]);
  lives(2, 4_000);
  await net.run(10);
  model.unfence(2);
  await net.run(30_000);
  expect(replaced).toHaveLength(1);

  // Fencing resets the longer timeout, because a node that really failed once may fail again.
  const gone = watched();
  for (const id of [1, 3]) gone.lives(id, 90_000);
  gone.lives(2, 1_000);
  await gone.net.run(2_500);
  gone.model.fence(2);
  await gone.net.run(2_000);
  gone.lives(2, 6_000);
  await gone.net.run(10);
  gone.model.unfence(2);
  await gone.net.run(5_000);
  expect(gone.replaced.map(({ id }) => id)).toEqual([2, 2]);
});

test("a new controller promptly replaces a broker whose voter was silent for the whole election, and waits for the others", async () => {
  const { net, detector, replaced, votedMs, votesOf } = watched();
  await net.run(5_000);
  for (const id of [2, 3]) votesOf(id, 20_000);
  votedMs.set(nodeId(1), net.nowMs - 2 * VOTE_MS);
  detector.begin();
  await net.run(199);
  expect(replaced).toEqual([]);
  await net.run(51);
  expect(replaced.map(({ id, how }) => [id, how])).toEqual([[1, "unheard"]]);
  await net.run(10_000);
  expect(replaced).toHaveLength(1);

  // A first heartbeat prevents the replacement, and so does a response from the node's voter.
  for (const speaks of [true, false]) {
    const other = watched();
    await other.net.run(5_000);
    for (const id of [2, 3]) other.votesOf(id, 6_000);
    other.votedMs.set(nodeId(1), other.net.nowMs - 2 * VOTE_MS);
    other.detector.begin();
    await other.net.run(190);
    if (speaks) other.detector.onHeartbeat(nodeId(1));
    else other.votedMs.set(nodeId(1), other.net.nowMs);
    await other.net.run(500);
    expect(other.replaced).toEqual([]);
  }
});

test("a broker of an older build relies on its whole lease, so it is never replaced early and needs no timer", async () => {
  const { net, model, detector, replaced } = watched();
  model.register(4);
  model.unfence(4);
  detector.onHeartbeat(nodeId(4));
  expect(net.armed).toBe(0);
  await net.run(10_000);
  expect(replaced).toEqual([]);
  detector.onHeartbeat(nodeId(1));
  expect(net.armed).toBe(1);
  detector.end();
  expect(net.armed).toBe(0);
});
