import { afterEach, describe, expect, test, vi } from "vitest";
import { missingVote } from "../../../src/node/vote-readiness.js";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { PeerConnections } from "../../../src/controller/raft/peer-connections.js";
import { UNDIALED_MS } from "../../../src/controller/raft/choose-successor.js";
import { describeQuorum } from "../../../src/controller/quorum/voter-administration.js";
import type { ControllerResponse } from "../../../src/controller/coordination/broker-controller-messages.js";
import { DiskFault } from "../../../src/platform/world/disk.js";
import { FOLDER, Nodes, PORT, type TestNode } from "./nodes.js";

function refuseDials({ sim }: Nodes, from: TestNode, to: TestNode): void {
  sim.network.link(from.host.name, to.host.name).fault({ refuses: true });
  sim.network.breakConnections([from.host.name, to.host.name], "reset");
}

describe("a quorum of complete nodes", () => {
  let nodes: Nodes | null = null;
  afterEach(async () => {
    await nodes?.end();
    nodes = null;
  });

  test("a single node bootstraps immediately, commits, and recovers all entries after a restart", async () => {
    nodes = await Nodes.start(1);
    const [node] = nodes.nodes;
    await nodes.commit("a");
    const { clusterId, directoryId } = node!.quorum.status();
    await nodes.stop(node!);
    await nodes.boot(node!);
    await nodes.commit("b");
    expect(node!.machine.texts).toEqual(["a", "b"]);
    expect(node!.quorum.status()).toMatchObject({ clusterId, directoryId, role: "leader", standing: "voter" });
  });

  test("the leader knows each member's supported feature level once the member has reported it", async () => {
    nodes = Nodes.make(3);
    const [one, two, three] = nodes.nodes;
    await nodes.boot(one!, { reads: 2 });
    await nodes.boot(two!, { reads: 1 });
    await nodes.boot(three!); // simulates a build that does not report its feature level
    const leader = await nodes.until("a leader", () => nodes!.leader());
    const told = () => leader.quorum.status().voters.map((voter) => voter.reads);
    await nodes.until("all were heard", () => told().filter((level) => level !== undefined).length === 2);
    expect(told()).toEqual([2, 1, undefined]);
    await nodes.stop(two!);
    await nodes.boot(two!, { reads: 2 });
    await nodes.until("its new build is known", () => {
      const voters = nodes!.leader()?.quorum.status().voters ?? [];
      return voters.find((voter) => voter.id === nodeId(2))?.reads === 2;
    });
  });

  test("three nodes bootstrap, commit, survive a killed and a stopped leader, and recover from disk", async () => {
    nodes = await Nodes.start(3);
    await nodes.commit("a");
    const first = await nodes.until("a leader", () => nodes!.leader());
    expect(new Set(nodes.nodes.map((node) => node.quorum.status().clusterId)).size).toBe(1);

    nodes.kill(first);
    await nodes.commit("b");
    const second = await nodes.until("another leader", () => nodes!.leader());
    await nodes.boot(first);
    await nodes.commit("c");
    await nodes.stop(second);
    await nodes.commit("d");
    await nodes.boot(second);
    await nodes.commit("e");
    for (const node of nodes.nodes) nodes.kill(node);
    for (const node of nodes.nodes) await nodes.boot(node);
    await nodes.commit("f");
    for (const node of nodes.nodes) expect(node.machine.texts).toEqual(["a", "b", "c", "d", "e", "f"]);
    expect(nodes.faults).toEqual([]);
  });

  test("the leader still reports the last known progress of a killed follower", async () => {
    nodes = await Nodes.start(3);
    for (const text of ["a", "b", "c"]) await nodes.commit(text);
    const leader = await nodes.until("a leader", () => nodes!.leader());
    const follower = nodes.nodes.find((node) => node !== leader)!;
    const told = () => {
      const { quorum } = describeQuorum(leader.quorum) as Extract<ControllerResponse, { kind: "describe-quorum" }>;
      return quorum.ok ? quorum.voters.find((one) => one.id === nodeId(follower.id))?.logEnd : undefined;
    };
    const end = BigInt(leader.quorum.inspect().lastIndex + 1);
    await nodes.until("the follower has all", () => told() === end);
    nodes.kill(follower);
    // The follower's two streams break one after the other, which briefly looks like a new connection.
    await nodes.until("both streams are gone", () => leader.quorum.inspect().openStreams === 2);
    expect(told()).toBe(end);
    await nodes.commit("d");
    expect(told()).toBe(end);
    await nodes.boot(follower);
    await nodes.commit("e");
    await nodes.until("it has caught up", () => told() === BigInt(leader.quorum.inspect().lastIndex + 1));
  });

  test("inspect reports roles, indexes and queues, which are empty when idle", async () => {
    nodes = await Nodes.start(3);
    await nodes.commit("a");
    for (const node of nodes.nodes) {
      const rest = await nodes.until("it is at rest", () => {
        const seen = node.quorum.inspect();
        return seen.queuedWrites === 0 &&
          seen.heldPromises === 0 &&
          seen.durableIndex === seen.lastIndex &&
          seen.commitIndex === seen.lastIndex &&
          seen.openStreams === 4
          ? seen
          : null;
      });
      expect(rest).toMatchObject({
        role: node === nodes.leader() ? "leader" : "follower",
        standing: "voter",
        pendingReads: 0,
        pendingChanges: 0,
        queuedEvents: 0,
        queuedDeliveries: 0,
        stalled: false,
        repairing: false,
      });
      expect(JSON.parse(JSON.stringify(rest))).toEqual(rest);
    }
  });

  test("reads are confirmed by the leader alone", async () => {
    nodes = await Nodes.start(3);
    await nodes.commit("a");
    const leader = await nodes.until("a leader", () => nodes!.leader());
    for (const node of nodes.nodes) {
      const read = await node.quorum.readIndex();
      expect(read.ok).toBe(node === leader);
      if (read.ok) expect(read.index).toBeGreaterThanOrEqual(3);
    }
  });

  test("a follower that is far behind gets a snapshot by chunks, and restarts from it", async () => {
    nodes = await Nodes.start(3, { snapshotEntries: 20, segmentBytes: 2000 });
    await nodes.commit("start");
    const behind = nodes.nodes.find((node) => node !== nodes!.leader())!;
    nodes.kill(behind);
    for (let i = 0; i < 100; i++) await nodes.commit(`${i} ${"x".repeat(100)}`);
    await nodes.until("the log is cut", () => nodes!.leader()!.quorum.status().logStart > 20);
    await nodes.boot(behind, { snapshotEntries: 20, segmentBytes: 2000 });
    await nodes.commit("end");
    expect(behind.machine.restores).toBeGreaterThan(0);
    expect(behind.machine.texts.length).toBe(102);
    expect(behind.machine.texts).toEqual(nodes.leader()!.machine.texts);
    nodes.kill(behind);
    await nodes.boot(behind, { snapshotEntries: 20, segmentBytes: 2000 });
    await nodes.commit("again");
    expect(behind.machine.texts.length).toBe(103);
    expect(nodes.faults).toEqual([]);
  });

  test.each([
    ["are sent once each while reads are confirmed", 0],
    ["are sent again where they were lost", 2],
  ])("snapshot chunks on a high-latency link %s", async (_how, lost) => {
    const options = { snapshotEntries: 20, segmentBytes: 100_000, electionMs: 1_000, heartbeatMs: 100 };
    nodes = await Nodes.start(3, options);
    await nodes.commit("start");
    const behind = nodes.nodes.find((node) => node !== nodes!.leader())!;
    nodes.kill(behind);
    for (let i = 0; i < 100; i++) await nodes.commit(`${i} ${"x".repeat(20_000)}`);
    await nodes.until("the log is cut", () => nodes!.leader()!.quorum.status().logStart > 20);
    for (const { host } of nodes.nodes)
      if (host !== behind.host) nodes.sim.network.spread([host.name, behind.host.name], 200);

    const sent: number[] = [];
    const { send } = PeerConnections.prototype;
    const spy = vi.spyOn(PeerConnections.prototype, "send").mockImplementation(function (
      this: PeerConnections,
      to,
      message,
      sign,
    ) {
      // ignores the first chunk, which is resent when a second stream replaces the first
      const isLater = message.kind === "snapshot" && message.position > 0;
      const isLost = isLater && sent.push(message.position) <= lost;
      if (!isLost) send.call(this, to, message, sign);
    });
    await nodes.boot(behind, options);
    let askedMs = 0;
    await nodes.until("it has the snapshot", () => {
      if (nodes!.sim.nowMs > askedMs + 1) {
        askedMs = nodes!.sim.nowMs;
        void nodes!.leader()?.quorum.readIndex();
      }
      return behind.machine.restores > 0;
    });
    spy.mockRestore();
    expect(new Set(sent).size).toBeGreaterThan(2);
    expect(sent.length).toBe(new Set(sent).size + lost);
  });

  test("a wiped voter returns as a learner, reports that, and is promoted automatically once it has caught up", async () => {
    const replaceAfterMs = 1_000;
    nodes = await Nodes.start(3, { replaceAfterMs });
    await nodes.commit("a");
    const wiped = nodes.nodes.find((node) => node !== nodes!.leader())!;
    const before = wiped.quorum.status().directoryId;
    nodes.kill(wiped);
    wiped.host.disk.wipe();
    await nodes.boot(wiped, { replaceAfterMs });
    await nodes.commit("b");
    const leader = await nodes.until("a leader", () => nodes!.leader());
    await nodes.until("it is a learner", () => wiped.quorum.status().standing === "learner");
    expect(leader.quorum.status().notes.join()).toContain(
      `node ${wiped.id} rejoined with a different disk (${wiped.quorum.status().directoryId}, previously ${before}): it is a non-voting learner`,
    );
    expect(wiped.machine.texts).toEqual(["a", "b"]);
    await nodes.until("it is a voter", () => wiped.quorum.status().standing === "voter");
    await nodes.until("that is committed", () => leader.quorum.status().learners.length === 0);
    expect(
      leader.quorum
        .status()
        .voters.map((one) => one.directoryId)
        .sort(),
    ).toEqual(nodes.nodes.map((node) => node.quorum.status().directoryId).sort());
    expect(leader.quorum.status().notes).toEqual([]);
    const other = nodes.nodes.find((node) => node !== leader && node !== wiped)!;
    nodes.kill(other); // the wiped node's vote counts now
    await nodes.commit("c");
    expect(nodes.faults).toEqual([]);
  });

  test("a wiped voter is ready only once the quorum survives the loss of the next disk", async () => {
    nodes = await Nodes.start(3);
    await nodes.commit("a");
    for (const next of [...nodes.nodes, ...nodes.nodes]) {
      nodes.kill(next);
      next.host.disk.wipe();
      await nodes.boot(next);
      await nodes.until("it is ready", () => missingVote(next.quorum.status()) === null);
    }
    await nodes.commit("b");
    expect((await nodes.until("a leader", () => nodes!.leader())).machine.texts).toEqual(["a", "b"]);
    expect(nodes.faults).toEqual([]);
  });

  test("no node reports an election if a majority of the voters has new disks", async () => {
    nodes = await Nodes.start(3);
    await nodes.commit("a");
    const [kept, ...wiped] = nodes.nodes;
    for (const node of wiped) nodes.kill(node);
    for (const node of wiped) node.host.disk.wipe();
    await nodes.boot(wiped[0]!);
    const says = (node: typeof kept, text: RegExp) =>
      nodes!.until(String(text), () => text.test(node!.quorum.status().awaits ?? ""));
    await says(kept, /only 1 can vote, because node 2 has a new disk; waiting for node 3/);
    await nodes.boot(wiped[1]!);
    await says(kept, /only 1 can vote, because node 2 has a new disk and node 3 has a new disk.*quorum recover/);
    await says(wiped[1], /has a new disk.*quorum recover/);
  });

  test("a proposal gets its own log index, even if a membership change follows immediately", async () => {
    const replaceAfterMs = 1_000;
    nodes = await Nodes.start(3, { replaceAfterMs });
    await nodes.commit("a");
    const leader = await nodes.until("a leader", () => nodes!.leader());
    const wiped = nodes.nodes.find((node) => node !== leader)!;
    nodes.kill(wiped);
    wiped.host.disk.wipe();
    await nodes.boot(wiped, { replaceAfterMs });
    const told = new Map<string, number>();
    // Proposes after every simulation event, so that a proposal coincides with the membership change.
    await nodes.until("it votes again, and all is applied", () => {
      const text = `${told.size}`;
      const proposal = wiped.quorum.status().standing === "voter" ? null : leader.quorum.propose(Buffer.from(text));
      if (proposal?.ok === true) told.set(text, proposal.index);
      return proposal === null && [...told.keys()].every((one) => leader.machine.places.has(one));
    });
    expect([...told].filter(([text, index]) => leader.machine.places.get(text) !== index)).toEqual([]);
  });

  test("a node with a corrupt vote file rejoins as a new member", async () => {
    nodes = await Nodes.start(3);
    await nodes.commit("a");
    const hurt = nodes.nodes.find((node) => node !== nodes!.leader())!;
    const before = hurt.quorum.status().directoryId;
    nodes.kill(hurt);
    nodes.change(hurt, `${FOLDER}/log/vote`, (bytes) => void (bytes[6]! ^= 1));
    await nodes.boot(hurt);
    await nodes.commit("b");
    await nodes.until("it is a learner", () => hurt.quorum.status().standing === "learner");
    expect(hurt.quorum.status().directoryId).not.toBe(before);
    expect(hurt.machine.texts).toEqual(["a", "b"]);
  });

  test("a disk of another node is rejected with both ids", async () => {
    nodes = await Nodes.start(1);
    await nodes.commit("a");
    const [one] = nodes.nodes;
    await nodes.stop(one!);
    nodes.change(one!, `${FOLDER}/meta.properties`, (bytes) =>
      Buffer.from(bytes.toString().replace("node.id=1", "node.id=7")),
    );
    await expect(nodes.boot(one!)).rejects.toThrow("belongs to node 7, but this is node 1");
  });

  test("a node of another cluster is rejected with both ids, and does not disrupt the quorum", async () => {
    nodes = await Nodes.start(3);
    await nodes.commit("a");
    const other = await Nodes.start(1, {}, 2);
    try {
      await other.commit("x");
      const theirs = other.nodes[0]!.quorum.status().clusterId;
      await other.stop(other.nodes[0]!);
      const stranger = nodes.nodes[0]!;
      nodes.kill(stranger);
      nodes.moveDisk(other.nodes[0]!, stranger);
      await nodes.boot(stranger);
      const ours = nodes.nodes[1]!.quorum.status().clusterId;
      const line = await nodes.until("it is refused", () =>
        nodes!.lines.find((one) => one.includes("connection rejected: node belongs to another cluster")),
      );
      expect(line).toContain(ours);
      expect(line).toContain(theirs);
      nodes.kill(stranger);
      await nodes.commit("b");
      expect(nodes.nodes[1]!.machine.texts).toEqual(["a", "b"]);
    } finally {
      await other.end();
    }
  });

  test("a node with a disk of another three-node cluster reports the mismatch, with both cluster ids", async () => {
    nodes = await Nodes.start(3);
    await nodes.commit("a");
    const other = await Nodes.start(3, {}, 2);
    try {
      await other.commit("x");
      const [moved, stranger] = [other.nodes[0]!, nodes.nodes[0]!];
      const theirs = moved.quorum.status().clusterId;
      for (const node of other.nodes) other.kill(node);
      nodes.kill(stranger);
      nodes.moveDisk(moved, stranger);
      await nodes.boot(stranger);
      const ours = nodes.nodes[1]!.quorum.status().clusterId;
      await nodes.until("it says so", () =>
        stranger.quorum
          .status()
          .awaits?.includes(`it belongs to cluster ${ours}, but this node's data belongs to cluster ${theirs}`),
      );
    } finally {
      await other.end();
    }
  });

  test("a follower reports a corrupt log, and repairs it by fetching the lost entries", async () => {
    nodes = await Nodes.start(3);
    for (const text of ["a", "b", "c", "d"]) await nodes.commit(text);
    const hurt = nodes.nodes.find((node) => node !== nodes!.leader())!;
    await nodes.stop(hurt);
    const { path: file } = hurt.host.disk.tree.files().find(({ path }) => path.endsWith(".log"))!;
    nodes.change(hurt, file, (bytes) => void (bytes[bytes.length - 60]! ^= 1));
    await nodes.boot(hurt);
    await nodes.until("it is whole again", () => nodes!.lines.some((line) => line.includes("metadata log repaired")));
    await nodes.commit("e");
    expect(hurt.machine.texts).toEqual(["a", "b", "c", "d", "e"]);
    expect(nodes.lines.some((line) => line.includes("is corrupt"))).toBe(true);
    expect(hurt.host.disk.cached(`${file}.damaged`)).not.toBeNull();
    expect(hurt.quorum.status().repairing).toBe(false);
  });

  test("a failed sync halts the node, and the others continue", async () => {
    nodes = await Nodes.start(3);
    await nodes.commit("a");
    const leader = await nodes.until("a leader", () => nodes!.leader());
    leader.host.disk.fault({ syncs: "fail" });
    await nodes.until("c is proposed", () => nodes!.leader()?.quorum.propose(Buffer.from("c")).ok);
    await nodes.until("it has halted", () => nodes!.faults.some((cause) => cause instanceof DiskFault));
    nodes.kill(leader);
    await nodes.commit("d");
  });

  test("leadership is transferred to a reachable voter, since brokers could not resolve an unpublished name", async () => {
    nodes = Nodes.make(3);
    const nobody = nodes.sim.machine("nobody");
    nobody.start({ rpcPort: PORT });
    const peers = nodes.peers.map((peer) => (peer.id === 1 ? { ...peer, host: nobody.name } : peer));
    for (const node of nodes.nodes) await nodes.boot(node, { peers });
    await nodes.commit("a");
    const heirs: number[] = [];
    for (let i = 0; i < 4; i++) {
      const leader = await nodes.until("a leader", () => nodes!.leader());
      await nodes.commit(`${i}`);
      await nodes.until("all are in step", () =>
        leader.quorum.status().voters.every((one) => one.lastCaughtUpMs > leader.world.clock.wallMs() - 100),
      );
      expect(await leader.quorum.transferLeadership()).toBe(true);
      heirs.push((await nodes.until("another leader", () => (nodes!.leader() === leader ? null : nodes!.leader()))).id);
    }
    expect(heirs).not.toContain(1);
  });

  test("a leader that a voter cannot connect to hands over to it, since that node's broker could not register", async () => {
    nodes = await Nodes.start(3);
    await nodes.commit("a");
    const leader = nodes.leader()!;
    const outsider = nodes.nodes.find((node) => node !== leader)!;
    refuseDials(nodes, outsider, leader);
    const beganMs = nodes.sim.nowMs;
    await nodes.until("the voter leads", () => nodes!.leader() === outsider);
    expect(nodes.sim.nowMs - beganMs).toBeGreaterThanOrEqual(UNDIALED_MS);
    await nodes.commit("b");
  });

  test("leadership does not cycle among voters that each cannot connect to the next", async () => {
    nodes = await Nodes.start(3);
    await nodes.commit("a");
    const ring = nodes.nodes;
    ring.forEach((node, i) => refuseDials(nodes!, node, ring[(i + 1) % 3]!));
    const [{ term }, untilMs] = [nodes.leader()!.quorum.status(), nodes.sim.nowMs + 5 * UNDIALED_MS];
    await nodes.until("time has passed", () => nodes!.sim.nowMs >= untilMs);
    expect(nodes.leader()!.quorum.status().term).toBe(term + 3);
  });

  test("a leader whose disk hangs steps down, and never acknowledges the proposals that it received meanwhile", async () => {
    nodes = await Nodes.start(3);
    await nodes.commit("a");
    const stalled = nodes.nodes[0]!;
    await nodes.until("it leads", () => {
      const leader = nodes!.leader();
      if (leader !== null && leader !== stalled) void leader.quorum.transferLeadership(nodeId(1));
      return leader === stalled;
    });
    stalled.host.disk.fault({ stalled: true });
    expect(stalled.quorum.propose(Buffer.from("c")).ok).toBe(true);
    await nodes.until("it gives way", () => stalled.quorum.status().role !== "leader");
    const next = await nodes.until("another leads", () => {
      const leader = nodes!.leader();
      return leader === stalled ? null : leader;
    });
    expect(next.quorum.propose(Buffer.from("d")).ok).toBe(true);
    await nodes.until("d is committed", () => next.machine.texts.includes("d"));
    nodes.kill(stalled);
  });
});
