/**
 * Combines overlapping faults, which may keep the same node down, cut the same link or slow the same disk. Each fault
 * registers its effect here and removes it when it ends. A machine, link or disk is subject to all registered effects.
 */
import { count, getOrInsert } from "../map-helpers.js";
import type { SimCluster } from "../cluster/cluster.js";
import type { Host } from "../cluster/auto-restarting-process.js";
import { type DiskFaults, NO_DISK_FAULTS } from "../../sim-host/disk-faults.js";
import { type LinkFaults, NO_LINK_FAULTS } from "../../sim-host/network-link.js";
import { DISK_BYTES } from "../../sim-host/machine-disk.js";
import type { Simulation } from "../../sim-host/simulation.js";
import type { Watch } from "../../sim-host/socket.js";

/** One direction of a link, by the names of its machines. */
export type Direction = readonly [from: string, to: string];

/** The effect of a fault on one volume. */
export interface VolumeChange {
  /** The space that remains free after another program has filled the volume. */
  readonly freeBytes?: number;
  readonly capacityBytes?: number;
}

const STATES: readonly LinkFaults["state"][] = ["up", "stalled", "black-hole"];

export class ActiveFaults {
  readonly #down = new Map<string, number>();
  readonly #frozen = new Map<string, number>();
  readonly #stalled = new Map<string, number>();
  readonly #unnamed = new Map<string, number>();
  readonly #links = new Map<string, Set<Partial<LinkFaults>>>();
  readonly #messages = new Set<Watch>();
  readonly #disks = new Map<number, Set<Partial<DiskFaults>>>();
  readonly #volumes = new Map<string, Set<VolumeChange>>();

  constructor(
    readonly sim: Simulation,
    readonly cluster: SimCluster,
  ) {}

  /**
   * Prevents a host from restarting. The caller terminates the process.
   * @returns a function that allows restarts again, and starts the host unless another fault keeps it down
   */
  holdDown(host: Host): () => void {
    const { name } = host.machine;
    host.wanted = false;
    count(this.#down, name);
    return once(() => {
      if (count(this.#down, name, -1) > 0) return;
      host.wanted = true; // even if the old process has not exited yet
      host.start();
    });
  }

  isHeldDown({ machine }: Host): boolean {
    return (this.#down.get(machine.name) ?? 0) > 0;
  }

  /** Whether a fault blocks traffic between the two hosts in either direction. */
  isCut({ machine: a }: Host, { machine: b }: Host): boolean {
    return [`${a.name}>${b.name}`, `${b.name}>${a.name}`].some((way) =>
      [...(this.#links.get(way) ?? [])].some(({ state = "up" }) => state !== "up"),
    );
  }

  /** Whether a fault rejects new connections in this direction. */
  refuses({ machine: from }: Host, { machine: to }: Host): boolean {
    return [...(this.#links.get(`${from.name}>${to.name}`) ?? [])].some(({ refuses }) => refuses === true);
  }

  freeze({ machine }: Host, what: "process" | "machine" | "suspend"): () => void {
    count(this.#frozen, machine.name);
    if (what === "suspend") machine.suspend();
    else machine.freeze(what);
    return once(() => {
      if (count(this.#frozen, machine.name, -1) === 0) machine.resume();
    });
  }

  links(ways: readonly Direction[], change: Partial<LinkFaults>): () => void {
    for (const way of ways) this.#changesOf(way).add(change);
    for (const way of ways) this.#settleLink(way);
    return once(() => {
      for (const way of ways) this.#changesOf(way).delete(change);
      for (const way of ways) this.#settleLink(way);
    });
  }

  /** Makes DNS lookups on these machines hang. */
  silentNames(names: readonly string[]): () => void {
    for (const name of names) if (count(this.#unnamed, name) === 1) this.sim.network.names.silence(name, true);
    return once(() => {
      for (const name of names) if (count(this.#unnamed, name, -1) === 0) this.sim.network.names.silence(name, false);
    });
  }

  /** @param late returns the delay of a message */
  messages(late: Watch): () => void {
    this.#messages.add(late);
    this.#settleMessages();
    return once(() => {
      this.#messages.delete(late);
      this.#settleMessages();
    });
  }

  disk(id: number, change: Partial<DiskFaults>): () => void {
    const changes = getOrInsert(this.#disks, id, () => new Set());
    this.#forgetSpent(id);
    changes.add(change);
    this.#settleDisk(id);
    return once(() => {
      this.#forgetSpent(id);
      changes.delete(change);
      this.#settleDisk(id);
    });
  }

  volume(id: number, path: string, change: VolumeChange): () => void {
    const changes = getOrInsert(this.#volumes, `${id} ${path}`, () => new Set());
    const settle = () => {
      const volume = this.cluster.node(id).machine.disk.volume(path);
      const minOf = (what: keyof VolumeChange) => Math.min(...[...changes].map((one) => one[what] ?? Infinity));
      volume.capacityBytes = Math.min(DISK_BYTES, minOf("capacityBytes"));
      volume.leaveFree(minOf("freeBytes"));
    };
    changes.add(change);
    settle();
    return once(() => {
      changes.delete(change);
      settle();
    });
  }

  stallVolume(id: number, path: string): () => void {
    const { disk } = this.cluster.node(id).machine;
    const key = `${id} ${disk.volume(path).path}`;
    const change = (by: number) => disk.stallVolume(path, count(this.#stalled, key, by) > 0);
    change(1);
    return once(() => change(-1));
  }

  #changesOf([from, to]: Direction): Set<Partial<LinkFaults>> {
    return getOrInsert(this.#links, `${from}>${to}`, () => new Set());
  }

  #settleLink(way: Direction): void {
    let { state, refuses: refusesConnections, slowness } = NO_LINK_FAULTS;
    for (const change of this.#changesOf(way)) {
      if (STATES.indexOf(change.state ?? "up") > STATES.indexOf(state)) state = change.state ?? state;
      refusesConnections ||= change.refuses ?? false;
      slowness = Math.max(slowness, change.slowness ?? 1);
    }
    this.sim.network.link(...way).fault({ state, refuses: refusesConnections, slowness });
  }

  /** Installs the packet hook only while a fault needs it, because it slows down the simulation. */
  #settleMessages(): void {
    const all = [...this.#messages];
    this.sim.network.watch = all.length === 0 ? null : (sent) => Math.max(...all.map((late) => late(sent)));
  }

  /** Removes a "fail-once" fault after it has fired, so that recomputing the disk's faults does not rearm it. */
  #forgetSpent(id: number): void {
    const changes = this.#disks.get(id);
    if (changes === undefined || this.cluster.node(id).machine.disk.faults.syncs !== "ok") return;
    for (const change of changes) if (change.syncs === "fail-once") changes.delete(change);
  }

  #settleDisk(id: number): void {
    let sum = NO_DISK_FAULTS;
    for (const change of this.#disks.get(id) ?? [])
      sum = {
        syncs: sum.syncs === "ok" || change.syncs === "fail" ? (change.syncs ?? "ok") : sum.syncs,
        writes: change.writes === "fail" ? "fail" : sum.writes,
        reads: change.reads === "fail" ? "fail" : sum.reads,
        full: sum.full || (change.full ?? false),
        stalled: sum.stalled || (change.stalled ?? false),
        slowness: Math.max(sum.slowness, change.slowness ?? 1),
        syncMs: Math.max(sum.syncMs, change.syncMs ?? 0),
        callMs: Math.max(sum.callMs, change.callMs ?? 0),
      };
    this.cluster.node(id).machine.disk.fault(sum);
  }
}

export function once(act: () => void): () => void {
  let done = false;
  return () => {
    if (done) return;
    done = true;
    act();
  };
}
