/**
 * Tracks the addresses at which this controller has reached each broker since its registration. Only at such an address
 * does a refused connection prove that the broker is dead: with port mapping or separate networks, other addresses
 * refuse connections even for live brokers. Every controller probes, since any of them may become active.
 */
import { backoffMs } from "../../../platform/base/backoff.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import { NetworkFault } from "../../../platform/world/network.js";
import type { RpcAddress } from "../../../platform/world/rpc.js";
import type { World } from "../../../platform/world/world.js";

const DIAL_MS = 1_000;
/** Probes are retried, because a DNS name or a port mapping may appear late. */
const RETRY = { firstMs: 500, maxMs: 60_000 };
/** How long to wait for a new broker to become reachable. DNS servers cache negative results for half a minute. */
const NEWCOMER_MS = 35_000;

export class ReachableAddresses {
  readonly #known = new Map<NodeId, { readonly epoch: bigint; readonly addresses: RpcAddress[] }>();
  /** The epoch of each broker that has been reached or is being probed. */
  readonly #dialled = new Map<NodeId, bigint>();
  /** Unfenced brokers that have not been reached at their advertised address yet. */
  readonly #newcomers = new Map<NodeId, { readonly epoch: bigint; readonly sinceMs: number }>();

  /** @param image returns the committed metadata that this node has applied */
  constructor(
    readonly world: World,
    readonly image: () => ClusterImage,
  ) {}

  /** Returns the addresses at which the broker has accepted a connection in this broker epoch. */
  of(id: NodeId, epoch: bigint): readonly RpcAddress[] {
    const known = this.#known.get(id);
    return known?.epoch === epoch ? known.addresses : [];
  }

  /** Recently unfenced brokers that are not reachable yet. Clients and followers could not use them as leaders. */
  newcomers(): readonly NodeId[] {
    const fromMs = this.world.clock.nowMs() - NEWCOMER_MS;
    return [...this.#newcomers]
      .filter(([id, { sinceMs }]) => sinceMs > fromMs && this.image().broker(id)?.fenced === false)
      .map(([id]) => id);
  }

  /** Starts probing the changed brokers that are newly unfenced. */
  onBrokersChanged(ids: Iterable<NodeId>): void {
    for (const id of ids) {
      const broker = this.image().broker(id);
      if (broker === null || broker.fenced || this.#dialled.get(id) === broker.epoch) continue;
      this.#dialled.set(id, broker.epoch);
      this.#newcomers.set(id, { epoch: broker.epoch, sinceMs: this.world.clock.nowMs() });
      this.world.own(this.#find(id, broker.epoch), `looking where broker ${id} answers`);
    }
  }

  /** Probes the source host of a broker's session, which may be the only address that this controller can reach. */
  onSession(id: NodeId, epoch: bigint, host: string): void {
    const port = this.image().broker(id)?.nodePort.port;
    if (host !== "" && port !== undefined)
      this.world.own(this.#dial(id, epoch, { host, port }), `dialling broker ${id} where its session comes from`);
  }

  async #find(id: NodeId, epoch: bigint): Promise<void> {
    await this.world.clock.yield(); // skip the obsolete registrations that a starting controller replays
    for (let attempt = 0; this.#dialled.get(id) === epoch; attempt++) {
      const broker = this.image().broker(id);
      if (broker === null || broker.fenced || broker.epoch !== epoch) {
        this.#dialled.delete(id);
        break;
      }
      if (await this.#dial(id, epoch, broker.nodePort)) break;
      await this.world.clock.sleep(backoffMs(attempt, RETRY, this.world.random.fraction()));
    }
    if (this.#newcomers.get(id)?.epoch === epoch) this.#newcomers.delete(id);
  }

  async #dial(id: NodeId, epoch: bigint, to: RpcAddress): Promise<boolean> {
    try {
      // A cached address would prove nothing.
      const connection = await this.world.network.connect({ ...to, timeoutMs: DIAL_MS, forceNew: true });
      this.#note(id, epoch, connection.remote);
      connection.destroy();
      return true;
    } catch (error) {
      if (!(error instanceof NetworkFault)) throw error;
      return false;
    }
  }

  /** Records the IP address rather than the host name, which may resolve differently later. */
  #note(id: NodeId, epoch: bigint, { host, port }: RpcAddress): void {
    const known = this.#known.get(id);
    if (known !== undefined && known.epoch > epoch) return;
    const addresses = known?.epoch === epoch ? known.addresses : [];
    if (!addresses.some((one) => one.host === host && one.port === port)) addresses.push({ host, port });
    this.#known.set(id, { epoch, addresses });
  }
}
