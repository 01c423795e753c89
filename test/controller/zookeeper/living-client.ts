/**
 * A client that keeps its session through faults, like a real client: it pings, and switches to the next server if the
 * current one is unresponsive.
 */
import type { SimWorld } from "../../../src/testing/sim-host/sim-world.js";
import { within } from "../../../src/platform/world/promise-timeout.js";
import { errorOf, OPCODES, XIDS, type ConnectResponse } from "../../../src/controller/zookeeper/wire/messages.js";
import { TICK_MS, type Ensemble } from "./ensemble.js";
import { RawClient } from "./raw-client.js";

const SESSION_MS = 6 * TICK_MS;
const PAUSE_MS = 50;

export class LivingClient {
  session: ConnectResponse | null = null;
  expired = false;
  /** Paths whose creation was acknowledged. */
  readonly created: string[] = [];
  readonly world: SimWorld;
  #client: RawClient | null = null;
  #going = true;
  #at: number;

  constructor(
    readonly all: Ensemble,
    first: number,
  ) {
    this.world = all.clientWorld();
    this.#at = first;
    this.world.own(this.#live(), "a client's life");
  }

  /**
   * Retries until the creation is acknowledged. If the path already exists, the response to an earlier attempt was
   * lost.
   */
  async create(path: string, mode: { ephemeral?: boolean } = {}): Promise<void> {
    while (this.#going && !this.expired) {
      const client = this.#client;
      const answer = client === null ? null : await client.create(path, "", mode).catch(() => null);
      if (answer === path || answer === "node-exists") return void this.created.push(path);
      await this.world.clock.sleep(PAUSE_MS);
    }
  }

  /** Stops without closing the session, like a crashed process. */
  die(): void {
    this.#going = false;
    this.#client?.drop();
  }

  async #live(): Promise<void> {
    while (this.#going && !this.expired) {
      const { members } = this.all;
      const member = members[this.#at++ % members.length];
      const client = member === undefined ? null : await this.all.dial(member, this.world).catch(() => null);
      if (client !== null && (await this.#greet(client))) await this.#ping(client);
      this.#client = null;
      client?.drop();
      await this.world.clock.sleep(PAUSE_MS);
    }
  }

  async #greet(client: RawClient): Promise<boolean> {
    const session = await within(this.world.clock, SESSION_MS / 3, client.greet(SESSION_MS, this.session), null);
    if (session === null) return false;
    this.expired = session.timeoutMs === 0;
    if (this.expired) return false;
    this.session = session;
    this.#client = client;
    return true;
  }

  async #ping(client: RawClient): Promise<void> {
    while (this.#going && !client.ended) {
      const reply = await within(
        this.world.clock,
        SESSION_MS / 3,
        client.ask(OPCODES.ping, undefined, XIDS.ping),
        null,
      );
      if (reply === null || reply.error !== errorOf(0)) return;
      await this.world.clock.sleep(SESSION_MS / 6);
    }
  }
}
