/**
 * A TCP relay that injects network partitions. Every process is addressed through its relay. Like a broken route, a
 * partition stalls one direction without closing connections, and the data arrives once the partition heals.
 *
 *     node 2 ──▶ relay of node 1 ──▶ node 1        the client is identified by its local port
 */
import { type Connection, type Listener, NetworkFault } from "../../../platform/world/network.js";
import type { World } from "../../../platform/world/world.js";

/**
 * Identifies a node or a multi-process service. Null for a process that is never isolated, such as the benchmark
 * client.
 */
export type Party = string | null;

export interface Cut {
  readonly from: Party;
  readonly to: Party;
}

const CONNECT_MS = 1_000;

/** The set of currently blocked directions. */
export class Cuts {
  #cuts: readonly Cut[] = [];
  readonly #listeners = new Set<() => void>();

  isCut(from: Party, to: Party): boolean {
    return from !== null && to !== null && this.#cuts.some((one) => one.from === from && one.to === to);
  }

  set(cuts: readonly Cut[]): void {
    this.#cuts = cuts;
    for (const listener of [...this.#listeners]) listener();
  }

  onChange(callback: () => void): () => void {
    this.#listeners.add(callback);
    return () => this.#listeners.delete(callback);
  }
}

export class Relay {
  #listener: Listener | null = null;
  readonly #open = new Set<Connection>();

  private constructor(
    readonly world: Pick<World, "network">,
    readonly cuts: Cuts,
    readonly target: { readonly party: Party; readonly host: string; readonly port: number },
    readonly clientAt: (port: number, toPort: number) => Party,
  ) {}

  /**
   * @param clientAt identifies the process that connected from a local port to the relay's port
   * @param host the relay's bind address
   */
  static async start(
    world: Pick<World, "network">,
    cuts: Cuts,
    target: { readonly party: Party; readonly host: string; readonly port: number },
    clientAt: (port: number, toPort: number) => Party,
    host = "127.0.0.1",
  ): Promise<Relay> {
    const relay = new Relay(world, cuts, target, clientAt);
    relay.#listener = await world.network.listen({ host, port: 0 }, (accepted) => relay.#accept(accepted));
    return relay;
  }

  get port(): number {
    return this.#listener?.port ?? 0;
  }

  async close(): Promise<void> {
    await this.#listener?.close();
    for (const one of [...this.#open]) one.destroy();
  }

  #accept(near: Connection): void {
    let client: Party = null;
    const { party, host, port } = this.target;
    near.pause(); // until the connection to the target is open
    const waiting = this.world.network.connect({ host, port, timeoutMs: CONNECT_MS }).catch((error: unknown) => {
      if (!(error instanceof NetworkFault)) throw error;
      return null;
    });
    let far: Connection | null = null;
    near.onData((chunk) => far?.write([Buffer.from(chunk)])); // copied, because the chunk is valid only in the callback
    near.onDrain(() => undefined);
    near.onFinish(() => far?.finish());
    near.onEnd(() => this.#ended(near, () => far, client, party));
    this.#open.add(near);
    void waiting.then((connected) => {
      if (connected === null) return near.destroy();
      if (!this.#open.has(near)) return connected.destroy();
      client = this.clientAt(near.remote.port, this.port); // slow, so only for connections that succeed
      far = connected;
      this.#open.add(far);
      far.onData((chunk) => near.write([Buffer.from(chunk)]));
      far.onDrain(() => undefined);
      far.onFinish(() => near.finish());
      far.onEnd(() => this.#ended(connected, () => near, party, client));
      this.#applyCuts(near, connected, client);
    });
  }

  /** Reads from each side only while its direction is not blocked. TCP back-pressure then stalls the sender. */
  #applyCuts(near: Connection, far: Connection, client: Party): void {
    const { party } = this.target;
    const update = (): void => {
      if (this.cuts.isCut(client, party)) near.pause();
      else near.resume();
      if (this.cuts.isCut(party, client)) far.pause();
      else far.resume();
    };
    const unsubscribe = this.cuts.onChange(() => {
      if (this.#open.has(near) || this.#open.has(far)) update();
      else unsubscribe();
    });
    update();
  }

  /** Closes the other side, but only once the partition has healed, because a partition also blocks a close. */
  #ended(one: Connection, other: () => Connection | null, from: Party, to: Party): void {
    this.#open.delete(one);
    if (!this.cuts.isCut(from, to)) return other()?.destroy();
    const unsubscribe = this.cuts.onChange(() => {
      if (this.cuts.isCut(from, to)) return;
      unsubscribe();
      other()?.destroy();
    });
  }
}
