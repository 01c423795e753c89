/** A quorum on full disks. With FULL_DISK=all, the disk fills at every disk call of a member's lifetime in turn. */
import { afterEach, expect, test, vi } from "vitest";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { startQuorum } from "../../../src/controller/raft/quorum-implementation.js";
import type { Quorum } from "../../../src/controller/raft/quorum-interfaces.js";
import { SnapshotFiles } from "../../../src/controller/raft/store/snapshot-files.js";
import { CrowdedDisk, FillingDisk, strikes } from "../../filling-disk.js";
import { FOLDER, Nodes, PORT, TextMachine, type TestNode } from "./nodes.js";

let nodes: Nodes;
afterEach(async () => {
  expect(nodes.faults).toEqual([]);
  await nodes.end();
});

const volumeOf = (node: TestNode) => node.host.disk.volume(FOLDER);

test("a leader without disk space steps down, acknowledges nothing, and catches up by a snapshot", async () => {
  nodes = await Nodes.start(3, { snapshotEntries: 5 });
  await nodes.commit("a");
  const full = await nodes.until("a leader", () => nodes.leader());
  const durableIndex = full.quorum.inspect().lastIndex; // its followers may have committed before its own sync
  await nodes.until("it has all on its disk", () => full.quorum.inspect().durableIndex === durableIndex);
  volumeOf(full).leaveFree(0);
  full.quorum.propose(Buffer.from("b"));
  await nodes.until("another leads", () => nodes.leader() !== null && nodes.leader() !== full);
  full.up = false;
  for (let i = 0; i < 20; i++) await nodes.commit(`c${i}`);
  expect(full.quorum.inspect()).toMatchObject({ durableIndex, stalled: true });
  volumeOf(full).leaveFree(Infinity);
  full.up = true;
  await nodes.commit("d");
  expect(full.machine.texts).toEqual(nodes.leader()?.machine.texts);
});

test("a snapshot that did not fit on the disk is not installed next to a later one", async () => {
  nodes = await Nodes.start(3, { snapshotEntries: 20, segmentBytes: 2000 });
  await nodes.commit("a");
  const full = nodes.nodes.find((node) => node !== nodes.leader()) as TestNode;
  volumeOf(full).leaveFree(0);
  full.up = false;
  await nodes.commit("b".repeat(5_000)); // installations wait for this write
  full.host.freeze();
  for (let i = 0; i < 100; i++) await nodes.commit(`${i} ${"x".repeat(100)}`);
  await nodes.until("the log is cut", () => (nodes.leader()?.quorum.status().logStart ?? 0) > 20);
  full.host.resume();
  const install = vi.spyOn(SnapshotFiles.prototype, "install");
  await nodes.sim.sleep(10_000);
  volumeOf(full).leaveFree(Infinity);
  full.up = true;
  await nodes.commit("d");
  expect(install).toHaveBeenCalledOnce();
  install.mockRestore();
});

test("a member with a full disk grants no vote, and shuts down without waiting", async () => {
  nodes = await Nodes.start(3);
  await nodes.commit("a");
  const leader = await nodes.until("a leader", () => nodes.leader());
  const [full] = nodes.up.filter((node) => node !== leader) as [TestNode];
  volumeOf(full).leaveFree(0);
  nodes.kill(leader);
  await nodes.sim.sleep(5000);
  expect(nodes.leader()).toBeNull();
  await nodes.stop(full);
  const booted = nodes.boot(full);
  await nodes.sim.sleep(1000);
  volumeOf(full).leaveFree(Infinity);
  await booted;
  await nodes.commit("b");
});

test("a reserve file frees space for a single voter to start and append on a full disk, and is recreated", async () => {
  nodes = Nodes.make(0);
  const host = nodes.sim.machine("n1", { disk: { ballastBytes: 32 * 1024 } });
  const node = { id: 1, host, up: false } as TestNode; // the other fields are set at boot
  nodes.nodes.push(node);
  await nodes.boot(node);
  await nodes.commit("a");
  nodes.kill(node);
  volumeOf(node).leaveFree(0);
  await nodes.boot(node);
  for (let i = 0; i < 100; i++) await nodes.commit(`b${i}`);
  const ballast = () => host.disk.cached(`${FOLDER}/.ballast`)?.length;
  expect(ballast()).toBeLessThan(32 * 1024);
  volumeOf(node).leaveFree(Infinity);
  await nodes.until("it is whole", () => ballast() === 32 * 1024);
});

/** Bootstraps a cluster, and commits entries across segment rolls and snapshots. */
class Life {
  readonly machine = new TextMachine();
  quorum: Quorum | null = null;
  isOver = false;

  constructor(readonly disk: FillingDisk) {}

  async live(node: TestNode): Promise<void> {
    const world = this.disk.around(node.host.start({ rpcPort: PORT }).world({ role: "controller" }));
    const sizes = { snapshotEntries: 4, segmentBytes: 150, electionMs: 300, heartbeatMs: 50 };
    const config = { nodeId: nodeId(1), directory: "quorum", peers: nodes.peers, ...sizes };
    const quorum = (this.quorum = await startQuorum(world, config, this.machine));
    for (let i = 0; i < 12; i++) {
      await nodes.until("it is proposed", () => this.isOver || quorum.propose(Buffer.from(`t${i}`)).ok);
      await nodes.until("it is applied", () => this.isOver || this.machine.texts.includes(`t${i}`));
    }
    this.isOver = true;
  }
}

test.each([
  ["the disk full", FillingDisk, 50],
  ["no free descriptor", CrowdedDisk, 30],
])(
  "if any disk call finds %s, a member continues or shuts down with all its committed entries",
  async (_, Disk, callsMin) => {
    const play = async (at: number, stops: boolean): Promise<number> => {
      nodes = Nodes.make(1, at);
      const [node] = nodes.nodes as [TestNode];
      const life = new Life(new Disk(at));
      const lived = life.live(node);
      await nodes.until("the disk is full", () => life.disk.isFull || life.isOver);
      await nodes.sim.sleep(700);
      if (stops) {
        life.disk.isFull &&= Disk === FillingDisk; // a node that stops closes its connections first
        life.isOver = true;
        await life.quorum?.close();
      } else {
        life.disk.isFull = false;
        await lived;
        expect(life.machine.texts).toHaveLength(12);
      }
      node.host.powerLoss();
      node.host.powerOn();
      await nodes.boot(node);
      await nodes.commit("last");
      const { texts } = life.machine;
      expect([nodes.faults, node.machine.texts.slice(0, texts.length)], life.disk.struck ?? "").toEqual([[], texts]);
      expect(nodes.lines.filter((line) => /log is corrupt|record lost/.test(line))).toEqual([]);
      await nodes.end();
      return life.disk.calls;
    };
    const calls = await play(1e6, false);
    expect(calls).toBeGreaterThan(callsMin);
    for (const at of strikes(calls, 1, 9)) await play(at, false);
    for (const at of strikes(calls, 5, 9)) await play(at, true);
  },
  600_000,
);
