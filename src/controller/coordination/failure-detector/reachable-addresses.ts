/**
 * Where each broker has answered this controller since it registered. Only at such an address does a refused dial prove a death: where ports are mapped, or clients and
 * controllers have networks of their own, any other address refuses for brokers that are alive too. Every controller dials, since any of them may be the next active one.
 */
import { backoffMs } from "../../../platform/base/backoff.js";
import type { NodeId } from "../../../platform/base/ids.js";
import type { ClusterImage } from "../../metadata/cluster-image.js";
import { NetworkFault } from "../../../platform/world/network.js";
import type { RpcAddress } from "../../../platform/world/rpc.js";
import type { World } from "../../../platform/world/world.js";

const DIAL_MS = 1_000;
/** A name may be published late, and a port mapped late. */
const RETRY = { firstMs: 500, maxMs: 60_000 };
/** Name servers cache for half a minute that a name does not exist. A broker that cannot be dialled after that will not be soon. */
const NEWCOMER_MS = 35_000;

export class ReachableAddresses {
  readonly #known = new Map<NodeId, { readonly epoch: bigint; readonly addresses: RpcAddress[] }>();
  /** The registration of each broker that has answered, or is being dialled. */
  readonly #dialled = new Map<NodeId, bigint>();
  /** Unfenced, and not reached yet at its advertised address. */
  readonly #newcomers = new Map<NodeId, { readonly epoch: bigint; readonly sinceMs: number }>();

  /** @param image committed and applied here */
  constructor(
    readonly world: World,
    readonly image: () => ClusterImage,
  ) {}

  /** Addresses that have answered since the registration of this epoch. */
  of(id: NodeId, epoch: bigint): readonly RpcAddress[] {
    const known = this.#known.get(id);
    return known?.epoch === epoch ? known.addresses : [];
  }

  /** Brokers that were unfenced a moment ago and cannot be dialled yet: clients and followers would not reach them as leaders. */
  newcomers(): readonly NodeId[] {
    const fromMs = this.world.clock.nowMs() - NEWCOMER_MS;
    return [...this.#newcomers]
      .filter(([id, { sinceMs }]) => sinceMs > fromMs && this.image().broker(id)?.fenced === false)
      .map(([id]) => id);
  }

  /** These brokers have changed in the metadata. */
  onBrokersChanged(ids: Iterable<NodeId>): void {
    for (const id of ids) {
      const broker = this.image().broker(id);
      if (broker === null || broker.fenced || this.#dialled.get(id) === broker.epoch) continue;
      this.#dialled.set(id, broker.epoch);
      this.#newcomers.set(id, { epoch: broker.epoch, sinceMs: this.world.clock.nowMs() });
      this.world.own(this.#find(id, broker.epoch), `looking where broker ${id} answers`);
    }
  }

  /** Its session came from that host, which may be the only address that this controller can reach it by. */
  onSession(id: NodeId, epoch: bigint, host: string): void {
    const port = this.image().broker(id)?.nodePort.port;
    if (host !== "" && port !== undefined)
      this.world.own(this.#dial(id, epoch, { host, port }), `dialling broker ${id} where its session comes from`);
  }

  async #find(id: NodeId, epoch: bigint): Promise<void> {
    await this.world.clock.yield(); // a controller that starts replays all registrations there ever were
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
      const connection = await this.world.network.connect({ ...to, timeoutMs: DIAL_MS, anew: true }); // a cached address would prove nothing
      this.#note(id, epoch, connection.remote);
      connection.destroy();
      return true;
    } catch (error) {
      if (!(error instanceof NetworkFault)) throw error;
      return false;
    }
  }

  /** The address, not the name, which may resolve to another one later. */
  #note(id: NodeId, epoch: bigint, { host, port }: RpcAddress): void {
    const known = this.#known.get(id);
    if (known !== undefined && known.epoch > epoch) return;
    const addresses = known?.epoch === epoch ? known.addresses : [];
    if (!addresses.some((one) => one.host === host && one.port === port)) addresses.push({ host, port });
    this.#known.set(id, { epoch, addresses });
  }
}
