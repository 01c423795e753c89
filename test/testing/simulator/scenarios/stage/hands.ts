/** What befalls machines, disks and links in a scenario: nothing happens by itself, and what was done lasts until it is undone. */
import type { Host } from "../../../../../src/testing/simulator/cluster/auto-restarting-process.js";
import { DATA } from "../../../../../src/testing/simulator/cluster/node.js";
import type { Stage } from "./stage.js";

/** A node by its id, or a member of the ZooKeeper ensemble. */
export type Server = number | "z1" | "z2" | "z3";
type Servers = readonly Server[];
/** The client's machine goes by its name. */
type Machine = Server | "client";

export function hands({ sim, cluster, damaged, mayFall }: Stage) {
  const host = (id: Server): Host => (typeof id === "number" ? cluster.node(id) : cluster.member(Number(id.slice(1))));
  const machine = (id: Machine) => (id === "client" ? sim.machine(id) : host(id).machine);
  const names = (ids: Servers) => ids.map((id) => machine(id).name);
  const say = (id: Machine, what: string) => {
    sim.say(machine(id).name, () => `*** ${what}`);
  };
  return {
    /** kill -9; it stays down. The page cache lives on. */
    kill(...ids: Servers): void {
      for (const id of ids) {
        say(id, "killed");
        host(id).wanted = false;
        machine(id).crash();
      }
    },
    /** It stays without power. All that was not synced is lost. */
    powerLoss(...ids: Servers): void {
      for (const id of ids) {
        say(id, "without power");
        host(id).wanted = false;
        machine(id).powerLoss("none");
      }
    },
    /** Of nodes that are down. */
    start(...ids: Servers): void {
      for (const id of ids) {
        say(id, "started");
        host(id).wanted = true; // also where it runs: from now on it is started again when it ends
        host(id).start();
      }
    },
    /** SIGSTOP: its kernel goes on taking dials and bytes. */
    freeze(...ids: Servers): void {
      for (const id of ids) {
        say(id, "frozen");
        machine(id).freeze("process");
      }
    },
    /** SIGCONT. */
    resume(...ids: Servers): void {
      for (const id of ids) {
        say(id, "resumed");
        machine(id).resume();
      }
    },
    /** Nothing passes between some nodes and others, either way. */
    cut(some: Servers, others: Servers): void {
      for (const id of some) say(id, `cut off from ${others.join(", ")}`);
      sim.network.fault(names(some), names(others), { state: "black-hole" });
    },
    /** What one machine sends to another waits, in order; the way back is open. */
    hold(from: Machine, to: Machine): void {
      say(from, `what it sends to ${to} waits`);
      sim.network.link(machine(from).name, machine(to).name).fault({ state: "stalled" });
    },
    /** What one machine sends to another is lost; the way back is open. */
    lose(from: Machine, to: Machine): void {
      say(from, `what it sends to ${to} is lost`);
      sim.network.link(machine(from).name, machine(to).name).fault({ state: "black-hole" });
    },
    /** Between some nodes and others everything takes so many times as long. */
    slow(some: Servers, others: Servers, slowness: number): void {
      for (const id of some) say(id, `far away from ${others.join(", ")}`);
      sim.network.fault(names(some), names(others), { slowness });
    },
    /** Every link is whole again. */
    /** From now on the nodes are so far from each other, and near to their clients. */
    spread(roundTripMs: number): void {
      sim.network.spread(
        cluster.nodes.map(({ machine }) => machine.name),
        roundTripMs,
      );
    },

    heal(): void {
      sim.network.heal();
    },
    /** Awaited calls of its disk do not end: syncs above all. */
    stallDisk(id: number): void {
      say(id, "its disk stalls");
      machine(id).disk.fault({ stalled: true });
    },
    /** Another program takes room, or returns all of it with Infinity. */
    leaveFree(id: number, bytes: number): void {
      say(id, `${bytes} bytes of its disk are free`);
      machine(id).disk.volume(DATA).leaveFree(bytes);
    },
    healDisk(id: number): void {
      machine(id).disk.fault({ stalled: false, syncs: "ok", full: false });
    },
    /** It dies at the so manieth call from now that one role makes of its World, also within a write; at no call if that is Infinity. */
    powerLossAtCall(id: number, call: number, role: "controller" | "broker" = "controller"): void {
      const world = cluster.node(id).current?.worlds[role];
      if (world === undefined) throw new Error(`node ${id} runs`);
      cluster.node(id).wanted = false;
      cluster.node(id).machine.crashAfter(call, world, "power");
    },
    /** The next sync fails and its pages are forgotten; later ones say that all is well. Of a failed sync a node ends, and it is started again. */
    failOneSync(id: number): void {
      say(id, "its next sync fails");
      mayFall.add(id);
      machine(id).disk.fault({ syncs: "fail-once" });
    },
    /** Flips a bit in the middle of the newest file of that kind; the node is without power. */
    flipBit(id: number, kind: RegExp): void {
      const { disk } = machine(id);
      const path = disk
        .durablePaths()
        .filter((one) => kind.test(one))
        .sort()
        .at(-1);
      const bytes = path === undefined ? 0 : (disk.tree.durableFile(path)?.durableSize ?? 0);
      if (path === undefined || bytes === 0)
        throw new Error(`node ${id} has a file like ${String(kind)}: ${disk.durablePaths().join(" ")}`);
      say(id, `a bit of ${path} is flipped`);
      damaged.add(id);
      disk.flipBit(path, bytes >> 1, 3);
    },
    /** Files of that kind are gone from the disks of nodes that are down. */
    loseFiles(ids: readonly number[], kind: RegExp): void {
      for (const id of ids) {
        say(id, `its files like ${String(kind)} are gone`);
        damaged.add(id);
        const { tree } = machine(id).disk;
        for (const { path } of tree.files()) if (kind.test(path)) tree.unlink(path);
        tree.makeDurable();
      }
    },
    /** An empty disk instead of its own; the node is down. */
    wipe(id: number): void {
      say(id, "its disk is replaced by an empty one");
      damaged.add(id);
      machine(id).disk.wipe();
    },
  };
}
