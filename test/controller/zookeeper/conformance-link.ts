/** A proxy between a client and a server, which a test can disconnect or stall. */
import { type Connection, NetworkFault } from "../../../src/platform/world/network.js";
import type { World } from "../../../src/platform/world/world.js";
import type { Remote } from "../../../src/platform/world/network.js";

export class Link {
  readonly #world: World;
  readonly #target: Remote;
  readonly #ends = new Set<Connection>();
  #held: (() => void)[] | null = null;
  port = 0;

  private constructor(world: World, target: Remote) {
    this.#world = world;
    this.#target = target;
  }

  static async to(world: World, target: Remote): Promise<Link> {
    const link = new Link(world, target);
    const accept = (near: Connection): void => world.own(link.#join(near), "a link of a test");
    link.port = (await world.network.listen({ host: "127.0.0.1", port: 0 }, accept)).port;
    return link;
  }

  /** Closes all current connections. New connections are still accepted. */
  cut(): void {
    for (const end of this.#ends) end.destroy();
  }

  /** Stops forwarding data without closing the connections. */
  hold(): void {
    this.#held ??= [];
  }

  release(): void {
    const held = this.#held ?? [];
    this.#held = null;
    for (const pass of held) pass();
  }

  async #join(near: Connection): Promise<void> {
    let far: Connection | null = null;
    const early: Uint8Array[] = [];
    this.#ends.add(near);
    near.onData((chunk) => {
      const bytes = new Uint8Array(chunk);
      if (far === null) early.push(bytes);
      else this.#pass(far, bytes);
    });
    const end = (): void => {
      for (const one of [near, far]) {
        if (one === null) continue;
        one.destroy();
        this.#ends.delete(one);
      }
    };
    near.onFinish(end);
    near.onEnd(end);
    try {
      far = await this.#world.network.connect({ ...this.#target, timeoutMs: 5_000 });
    } catch (error) {
      if (!(error instanceof NetworkFault)) throw error;
      return end();
    }
    if (!this.#ends.has(near)) return far.destroy(); // The client connection was closed in the meantime.
    this.#ends.add(far);
    far.onData((chunk) => this.#pass(near, new Uint8Array(chunk)));
    far.onFinish(end);
    far.onEnd(end);
    for (const bytes of early) this.#pass(far, bytes);
  }

  #pass(to: Connection, bytes: Uint8Array): void {
    const pass = (): void => void to.write([bytes]);
    if (this.#held === null) pass();
    else this.#held.push(pass);
  }
}
