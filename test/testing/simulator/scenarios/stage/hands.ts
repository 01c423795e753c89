/**
 * Faults that a scenario applies to machines, disks and links. No fault occurs on its own, and each lasts until it is
 * undone.
 */
import type { Host } from "../../../../../src/testing/simulator/cluster/auto-restarting-process.js";
import { DATA } from "../../../../../src/testing/simulator/cluster/node.js";
import type { Stage } from "./stage.js";

/** A node by its id, or a member of the ZooKeeper ensemble. */
export type Server = number | "z1" | "z2" | "z3";
type Servers = readonly Server[];
/** The client's machine is identified by name. */
type Machine = Server | "client";

export function hands({ sim, cluster, damaged, mayFall }: Stage) {
  const host = (id: Server): Host => (typeof id === "number" ? cluster.node(id) : cluster.member(Number(id.slice(1))));
  const machine = (id: Machine) => (id === "client" ? sim.machine(id) : host(id).machine);
  const names = (ids: Servers) => ids.map((id) => machine(id).name);
  const say = (id: Machine, what: string) => {
    sim.say(machine(id).name, () => `*** ${what}`);
  };
  return {
    /** kill -9, without a restart. The page cache survives. */
    kill(...ids: Servers): void {
      for (const id of ids) {
        say(id, "killed");
        host(id).wanted = false;
        machine(id).crash();
      }
    },
    /** The machine stays powered off. All unsynced data is lost. */
    powerLoss(...ids: Servers): void {
      for (const id of ids) {
        say(id, "without power");
        host(id).wanted = false;
        machine(id).powerLoss("none");
      }
    },
    /** Starts nodes that are down. */
    start(...ids: Servers): void {
      for (const id of ids) {
        say(id, "started");
        host(id).wanted = true; // even a running node is restarted from now on if it exits
        host(id).start();
      }
    },
    /** SIGSTOP: the kernel still accepts connections and data. */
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
    /** Partitions `some` from `others` in both directions. */
    cut(some: Servers, others: Servers): void {
      for (const id of some) say(id, `cut off from ${others.join(", ")}`);
      sim.network.fault(names(some), names(others), { state: "black-hole" });
    },
    /** Holds traffic from one machine to another, in order. The reverse direction stays open. */
    hold(from: Machine, to: Machine): void {
      say(from, `what it sends to ${to} waits`);
      sim.network.link(machine(from).name, machine(to).name).fault({ state: "stalled" });
    },
    /** Drops traffic from one machine to another. The reverse direction stays open. */
    lose(from: Machine, to: Machine): void {
      say(from, `what it sends to ${to} is lost`);
      sim.network.link(machine(from).name, machine(to).name).fault({ state: "black-hole" });
    },
    /** Multiplies the latency between `some` and `others` by `slowness`. */
    slow(some: Servers, others: Servers, slowness: number): void {
      for (const id of some) say(id, `far away from ${others.join(", ")}`);
      sim.network.fault(names(some), names(others), { slowness });
    },
    /** Sets the round-trip time between nodes. The latency to clients stays low. */
    spread(roundTripMs: number): void {
      sim.network.spread(
        cluster.nodes.map(({ machine }) => machine.name),
        roundTripMs,
      );
    },

    heal(): void {
      sim.network.heal();
    },
    /** Asynchronous disk calls, in particular syncs, hang. */
    stallDisk(id: number): void {
      say(id, "its disk stalls");
      machine(id).disk.fault({ stalled: true });
    },
    /** Simulates another program that leaves only `bytes` of disk space free. Infinity releases the space. */
    leaveFree(id: number, bytes: number): void {
      say(id, `${bytes} bytes of its disk are free`);
      machine(id).disk.volume(DATA).leaveFree(bytes);
    },
    healDisk(id: number): void {
      machine(id).disk.fault({ stalled: false, syncs: "ok", full: false });
    },
    /**
     * Cuts the power at the role's nth World call from now, possibly in the middle of a write. With Infinity, the power
     * is never cut.
     */
    powerLossAtCall(id: number, call: number, role: "controller" | "broker" = "controller"): void {
      const world = cluster.node(id).current?.worlds[role];
      if (world === undefined) throw new Error(`node ${id} runs`);
      cluster.node(id).wanted = false;
      cluster.node(id).machine.crashAfter(call, world, "power");
    },
    /**
     * The next sync fails and drops its pages, and later syncs report success. The node exits on the failed sync and is
     * restarted.
     */
    failOneSync(id: number): void {
      say(id, "its next sync fails");
      mayFall.add(id);
      machine(id).disk.fault({ syncs: "fail-once" });
    },
    /** Flips a bit in the middle of the newest matching file. The node must be powered off. */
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
    /** Deletes the matching files from the disks of nodes that are down. */
    loseFiles(ids: readonly number[], kind: RegExp): void {
      for (const id of ids) {
        say(id, `its files like ${String(kind)} are gone`);
        damaged.add(id);
        const { tree } = machine(id).disk;
        for (const { path } of tree.files()) if (kind.test(path)) tree.unlink(path);
        tree.makeDurable();
      }
    },
    /** Replaces the node's disk with an empty one. The node must be down. */
    wipe(id: number): void {
      say(id, "its disk is replaced by an empty one");
      damaged.add(id);
      machine(id).disk.wipe();
    },
  };
}
