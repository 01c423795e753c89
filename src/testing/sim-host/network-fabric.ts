/**
 * The network of a simulation: machines by name, their ports, the links between them, and how connections are opened.
 */
import { addressText } from "../../platform/world/host-port-format.js";
import { NetworkFault, type NetworkFaultCode, NoSuchName, type Remote } from "../../platform/world/network.js";
import type { DnsCache } from "../../platform/world/dns-cache.js";
import type { SimLifetime } from "./sim-lifetime.js";
import {
  NetworkLink,
  type LinkFaults,
  type LinkShape,
  type NetworkFaultEffect,
  NO_LINK_FAULTS,
  type Station,
} from "./network-link.js";
import type { Scheduler } from "./scheduler.js";
import type { SeededRandom } from "./seeded-random.js";
import { type Keepalive, Socket, type Watch } from "./socket.js";

const FIRST_FREE_PORT = 32_768;
const LAST_FREE_PORT = 60_999;
const NAME_MAX_MS = 2_500; // the DNS lookup timeout, as in src/platform/host
const RETRY_FIRST_MS = 1_000; // the initial SYN retransmission delay, which doubles with each retry
const LOOPBACK: ReadonlySet<string> = new Set(["", "localhost", "127.0.0.1", "0.0.0.0", "::1", "::"]);

/** A listener that is bound to a port. */
export interface Bound {
  readonly kind: "bytes" | "rpc";
  /** Returns the World that serves the requested RPC method (`hello`), or null if there is none. */
  ownerFor(hello: string): SimLifetime | null;
  /** Accepts a new connection. Called on the thread of the serving World. */
  accept(socket: Socket, local: Remote, remote: Remote, hello: string): void;
}

export interface Dial {
  readonly from: Station;
  readonly owner: SimLifetime;
  readonly to: Remote;
  /** The DNS cache of the connecting process. A cached name needs no lookup, unless `forceNew` is set. */
  readonly names: DnsCache<string>;
  readonly forceNew?: boolean;
  /** The kernel accepts byte connections; an rpc stream opens once the serving process has accepted it. */
  readonly kind: Bound["kind"];
  readonly hello: string;
  /**
   * Streams between two machines share a TCP connection if they have the same value here. By default, each stream has
   * its own connection.
   */
  readonly connection?: string;
  readonly keepalive: Keepalive;
  readonly timeoutMs: number;
  /** Exactly one of these two callbacks is called, once, on the thread of the connecting process. */
  readonly onOpen: (socket: Socket, local: Remote) => void;
  readonly onFault: (fault: NetworkFault) => void;
}

export class Fabric {
  readonly #stations = new Map<string, Station>();
  readonly #ports = new Map<Station, Map<number, Bound>>();
  readonly #nextFree = new Map<Station, number>();
  readonly #links = new Map<string, NetworkLink>();
  /** All open sockets, for injected resets. */
  readonly #pairs = new Set<readonly [Socket, Socket, Station, Station]>();
  /** Limit of unacknowledged bytes for streams opened from now on. It caps throughput at one window per round trip. */
  windowBytes: number;
  readonly names = new NameServers();
  #sweepAt = 64;
  #streams = 0;
  /** A hook that sees every packet and may delay it, or null if unused. */
  watch: Watch | null = null;

  constructor(
    private readonly scheduler: Scheduler,
    private readonly seeded: SeededRandom,
    private readonly onEffect: (effect: NetworkFaultEffect, from: string, to: string) => void,
  ) {
    this.windowBytes = seeded.fork("window").pick([32, 128, 256]) * 1024;
  }

  /** @param host an additional host name for the machine, such as the address of a machine that it replaces */
  alias(host: string, station: Station): void {
    this.#stations.set(host, station);
  }

  add(station: Station): void {
    this.#stations.set(station.name, station);
    this.#ports.set(station, new Map());
  }

  /** Returns the link for one direction between two machines. */
  link(from: string, to: string): NetworkLink {
    const key = `${from}>${to}`;
    let link = this.#links.get(key);
    if (link === undefined) {
      link = new NetworkLink(this.scheduler, this.seeded.fork(key), this.#station(from), this.#station(to));
      this.#links.set(key, link);
    }
    return link;
  }

  /** Changes the links between two groups of machines, in both directions by default. */
  fault(
    some: readonly string[],
    others: readonly string[],
    change: Partial<LinkFaults>,
    ways: "both" | "there" = "both",
  ): void {
    for (const from of some) {
      for (const to of others) {
        if (from === to) continue;
        this.link(from, to).fault(change);
        if (ways === "both") this.link(to, from).fault(change);
      }
    }
  }

  /** Sets the distance between machines, as a round-trip time. */
  spread(machines: readonly string[], roundTripMs: number): void {
    this.shape(machines, machines, { roundTripMs });
  }

  /** Sets latency and bandwidth between two groups of machines, in both directions. `heal` does not undo it. */
  shape(some: readonly string[], others: readonly string[], { roundTripMs, bytesPerSecond }: LinkShape): void {
    const between = (froms: readonly string[], tos: readonly string[]) =>
      froms.flatMap((from) => tos.filter((to) => to !== from).map((to) => this.link(from, to)));
    for (const link of [...between(some, others), ...between(others, some)]) {
      if (roundTripMs !== undefined) link.distanceMs = roundTripMs / 2;
      if (bytesPerSecond !== undefined) link.bytesPerSecond = bytesPerSecond;
    }
  }

  /** Ends all link faults. */
  heal(): void {
    for (const link of this.#links.values()) link.fault(NO_LINK_FAULTS);
  }

  /**
   * Breaks the connections between two machines. Both sides notice a "reset", but only the first machine notices
   * "half-open".
   * @returns the number of broken connections
   */
  breakConnections(between: readonly [string, string], how: "reset" | "half-open"): number {
    const [a, b] = between;
    let count = 0;
    for (const [near, far, from, to] of [...this.#pairs]) {
      const straight = from.name === a && to.name === b;
      if (!straight && !(from.name === b && to.name === a)) continue;
      const [first, second] = straight ? [near, far] : [far, near];
      if (!first.isOpen || !second.isOpen) continue;
      count++;
      if (how === "half-open") this.#onThread(first, () => first.halfOpen());
      else for (const socket of [first, second]) this.#onThread(socket, () => socket.reset());
    }
    return count;
  }

  /** Notifies the streams on a machine's links that the machine has become unreachable or reachable again. */
  notifyLinks(station: Station): void {
    for (const link of this.#links.values()) if (link.from === station || link.to === station) link.notifyUsers();
  }

  /** The machine lost power: its streams are gone without FIN or RST. */
  vanish(station: Station): void {
    for (const [near, far, from, to] of [...this.#pairs]) {
      if (from === station) near.vanish();
      if (to === station) far.vanish();
    }
    this.#ports.set(station, new Map());
  }

  /** Notifies the peers of a frozen process that their keepalive probes will get no response. */
  suspect(station: Station): void {
    for (const link of this.#links.values())
      if (link.from === station || link.to === station) for (const user of [...link.users]) user.linkDown();
  }

  /**
   * @param port 0 selects any free port
   * @returns the bound port, or null if the port is in use
   */
  bind(station: Station, port: number, bound: Bound): number | null {
    const ports = this.#ports.get(station) ?? new Map<number, Bound>();
    const chosen = port === 0 ? this.#freePort(station) : port;
    if (ports.has(chosen)) return null;
    ports.set(chosen, bound);
    return chosen;
  }

  unbind(station: Station, port: number, bound: Bound): void {
    const ports = this.#ports.get(station);
    if (ports?.get(port) === bound) ports.delete(port);
  }

  dial(dial: Dial): void {
    const { from, owner, to } = dial;
    const target = LOOPBACK.has(to.host) ? from : (this.#stations.get(to.host) ?? null);
    let settled = false;
    let timeout: (() => void) | null = null;
    const settle = (atMs: number, act: () => void) =>
      this.scheduler.at(atMs, owner.thread, () => {
        if (settled || owner.halted) return;
        settled = true;
        timeout?.();
        act();
      });
    const fail = (afterMs: number, code: NetworkFaultCode, detail: string) =>
      settle(this.scheduler.nowMs + afterMs, () =>
        dial.onFault(new NetworkFault(code, `${addressText(to)}: ${detail}`)),
      );
    if (target === null)
      return void settle(this.scheduler.nowMs + 1, () =>
        dial.onFault(new NoSuchName(`${addressText(to)}: no such host`)),
      );
    const [there, back] = [this.link(from.name, target.name), this.link(target.name, from.name)];
    const late = fail(dial.timeoutMs, "timed-out", `no connection within ${dial.timeoutMs} ms`);
    timeout = () => this.scheduler.cancel(late);

    const attempt = (retryMs: number) => {
      if (settled || owner.halted) return;
      if (!there.passesPacket() || !back.passesPacket()) {
        this.onEffect("dial-unanswered", from.name, target.name);
        return void this.scheduler.at(this.scheduler.nowMs + retryMs, null, () => attempt(retryMs * 2));
      }
      const bound = this.#ports.get(target)?.get(to.port);
      const returnLatencyMs = back.latencyMs();
      if (there.faults.refuses) this.onEffect("dial-refused", from.name, target.name);
      if (bound === undefined || bound.kind !== dial.kind || there.faults.refuses)
        return void fail(returnLatencyMs, "refused", "connection refused");
      const server = bound.ownerFor(dial.hello);
      if (server === null) return void fail(returnLatencyMs, "unreachable", `${dial.hello} is not served there`);
      const local = { host: target === from ? "127.0.0.1" : from.name, port: this.#freePort(from) };
      const [near, far] = this.#pair(dial, server, [there, back], target);
      // If the process dies before it receives the socket, the connection is reset.
      const forgetNear = owner.keep(() => near.close("reset"));
      const forgetFar = server.keep(() => far.close("reset"));
      const open = () => {
        const openMs = this.scheduler.nowMs + returnLatencyMs;
        far.notBefore(openMs);
        this.scheduler.at(openMs, owner.thread, () => {
          forgetNear();
          if (settled || owner.halted) return near.close("reset");
          settled = true;
          timeout?.();
          dial.onOpen(near, local);
        });
      };
      if (dial.kind === "bytes") open();
      this.scheduler.at(this.scheduler.nowMs, server.thread, () => {
        forgetFar();
        if (dial.kind === "rpc") open();
        bound.accept(far, to, local, dial.hello);
      });
      this.scheduler.trace.note("connect", owner.thread.id, this.scheduler.nowMs, to.port);
    };
    const begin = () =>
      this.scheduler.at(Math.max(owner.thread.nowMs, this.scheduler.nowMs) + there.latencyMs(), null, () =>
        attempt(RETRY_FIRST_MS),
      );
    const isKnown = target === from || (dial.forceNew !== true && dial.names.of(to.host).length > 0);
    const found = () => {
      dial.names.note(to.host, [target.name]);
      if (!isKnown) begin();
    };
    if (!this.names.ask(from.name, found) && !isKnown) {
      this.onEffect("name-unanswered", from.name, target.name);
      if (dial.timeoutMs > NAME_MAX_MS) fail(NAME_MAX_MS, "unresolved", "no name server answers");
    }
    if (isKnown) begin();
  }

  #pair(
    dial: Dial,
    server: SimLifetime,
    [link, back]: readonly [NetworkLink, NetworkLink],
    target: Station,
  ): readonly [Socket, Socket] {
    const describe = {
      stream: ++this.#streams,
      kind: dial.kind,
      dialler: dial.from.name,
      port: dial.to.port,
      hello: dial.hello,
    };
    const wires = {
      describe,
      connection: `${dial.from.name} ${dial.connection ?? describe.stream}`,
      watch: () => this.watch,
      scheduler: this.scheduler,
      link,
      back,
      windowBytes: this.windowBytes,
      keepalive: dial.keepalive,
      onEffect: (effect: NetworkFaultEffect) => this.onEffect(effect, dial.from.name, target.name),
    };
    const pair = Socket.pair(dial.owner, server, wires);
    this.#pairs.add([...pair, dial.from, target]);
    if (this.#pairs.size > this.#sweepAt) {
      for (const pair of this.#pairs) if (!pair[0].isOpen && !pair[1].isOpen) this.#pairs.delete(pair);
      this.#sweepAt = Math.max(64, this.#pairs.size * 2);
    }
    return pair;
  }

  #onThread(socket: Socket, act: () => void): void {
    this.scheduler.at(this.scheduler.nowMs, socket.owner.thread, act);
  }

  #freePort(station: Station): number {
    const ports = this.#ports.get(station);
    let next = this.#nextFree.get(station) ?? FIRST_FREE_PORT;
    while (ports?.has(next) === true) next = next === LAST_FREE_PORT ? FIRST_FREE_PORT : next + 1;
    this.#nextFree.set(station, next === LAST_FREE_PORT ? FIRST_FREE_PORT : next + 1);
    return next;
  }

  #station(name: string): Station {
    const station = this.#stations.get(name);
    if (station === undefined) throw new Error(`no machine is called ${name}`);
    return station;
  }
}

/** Simulated DNS. Lookups succeed immediately, or hang for the duration of a fault. */
export class NameServers {
  /** Machines whose lookups hang, with their pending lookups. */
  readonly #silent = new Map<string, (() => void)[]>();

  /** Makes lookups of this machine hang, or completes them. */
  silence(machine: string, silent: boolean): void {
    const waiting = this.#silent.get(machine) ?? [];
    if (silent) return void this.#silent.set(machine, waiting);
    this.#silent.delete(machine);
    for (const onResolved of waiting) onResolved();
  }

  /** @returns whether the lookup completed immediately */
  ask(machine: string, onResolved: () => void): boolean {
    const waiting = this.#silent.get(machine);
    if (waiting === undefined) onResolved();
    else waiting.push(onResolved);
    return waiting === undefined;
  }
}
