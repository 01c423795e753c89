/**
 * The active controller in ZooKeeper mode. It loads all metadata, watches for live brokers, commits changes as
 * transactions, and pushes the metadata to the brokers. An instance lasts for one controller epoch, and keeps no state
 * from earlier epochs.
 *
 *     /controller ──won──▶ load ──▶ decide ──▶ transactions ──▶ push to brokers
 *                                     ▲
 *                    /brokers/ids ────┘ live brokers
 */
import { CoalescedTask } from "../../../platform/base/coalesced-task.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { ActiveController, logTopics } from "../../coordination/active-controller.js";
import { decideContext, type DecideContext, type OwnSettings } from "../../coordination/decide/context.js";
import { bootstrapRecords } from "../../coordination/decide/bootstrap-records.js";
import { noteMetadata } from "../../coordination/events/events-from-metadata-changes.js";
import type { RebalanceSettings } from "../../coordination/lifecycle/leader-rebalance.js";
import type { SessionHost } from "../../coordination/broker-session-server.js";
import type { ControllerResponse } from "../../coordination/broker-controller-messages.js";
import type { RpcAddress } from "../../../platform/world/rpc.js";
import type { World } from "../../../platform/world/world.js";
import type { ZooKeeper } from "../client/client.js";
import { BrokerDialer } from "./broker-dialer.js";
import { LoadFault, loadMetadata } from "./load-metadata.js";
import { brokerOf, brokerPath, BROKERS } from "./paths.js";
import { ZnodeLog, type Fence } from "./znode-log.js";
import { fromJson, type LivingBroker, ZnodeError } from "./znode-json-formats.js";

export interface ControllerConfig {
  readonly nodeId: NodeId;
  readonly settings: OwnSettings & RebalanceSettings;
  /** Whether one transaction may write many znodes, instead of one each as in Kafka. */
  readonly batched: boolean;
}

const RETRY_MS = 100;
const LOAD_RETRY_MS = 1_000;
const NOT_ACTIVE: ControllerResponse = {
  kind: "refused",
  error: "NOT_CONTROLLER",
  message: "another broker is the active controller",
};

/** ZooKeeper mode has no Raft quorum, and the brokers' ZooKeeper sessions determine their liveness. */
const HOST: SessionHost = {
  elected: () => Promise.resolve(),
  mayRenew: () => true, // leases do not depend on heartbeats
  notActive: () => NOT_ACTIVE,
  voters: () => [],
  handleQuorumRequest: () => NOT_ACTIVE,
  onAlive: () => undefined,
  onEnd: () => undefined,
};

export class ElectedController {
  readonly log: ZnodeLog;
  readonly #context: DecideContext;
  readonly #controller: ActiveController;
  readonly #dialer: BrokerDialer;
  readonly #brokerCheck: CoalescedTask;
  #ended = false;

  /** @param onLost called if this controller cannot continue, so that it must resign for a new election */
  constructor(
    readonly world: World,
    readonly client: ZooKeeper,
    readonly config: ControllerConfig,
    readonly fence: Fence,
    readonly onLost: (why: string) => void,
  ) {
    this.#context = decideContext(config.settings, world);
    this.log = new ZnodeLog(client, fence, config.batched, {
      onApplied: (after, changes, before) => {
        this.#controller.minIsr.onApplied(after, changes);
        logTopics(world.logger, after, changes);
        noteMetadata(world.events, { before, after, changes, absences: this.#controller.lifecycle.absences });
      },
      onLost: (why) => this.#lose(why),
    });
    this.#controller = new ActiveController(world, {
      log: this.log,
      context: this.#context,
      settings: config.settings,
      host: HOST,
      facts: { voters: () => [], newcomers: () => [], leaseMs: () => client.negotiatedMs, stepMs: () => 0 },
    });
    this.#dialer = new BrokerDialer(world, this.#controller.sessions, {
      kind: "lead",
      controller: config.nodeId,
      epoch: fence.epoch,
    });
    this.#brokerCheck = new CoalescedTask(() => this.#reconcileBrokers());
  }

  async begin(clusterId: string): Promise<void> {
    const { clock, logger } = this.world;
    const startMs = clock.nowMs();
    try {
      const watched = await this.client.watch(BROKERS, "recursive"); // set the watch before reading the brokers
      if (!watched.ok) return this.#lose(`cannot list the brokers in ZooKeeper (${watched.error})`);
      const image = await loadMetadata(clock, this.client, this.fence, clusterId);
      if (this.#ended) return;
      this.log.begin(image, this.config.nodeId);
    } catch (error) {
      if (!(error instanceof LoadFault || error instanceof ZnodeError)) throw error;
      logger.warn({ detail: error.message }, "the metadata cannot be read from ZooKeeper");
      await clock.sleep(LOAD_RETRY_MS);
      return this.#lose(error.message);
    }
    if (this.log.image.clusterId === "")
      await this.log.decide(() => ({ records: bootstrapRecords(clusterId, this.#context), reply: null }));
    if (this.#ended) return;
    this.#controller.begin();
    this.world.events.note({ kind: "controller-elected", term: this.fence.epoch });
    logger.info(
      {
        event: "controller-elected",
        epoch: this.fence.epoch,
        partitions: this.log.image.partitionCount,
        loadMs: Math.round(clock.nowMs() - startMs),
      },
      "became active controller",
    );
    await this.#brokerCheck.run();
  }

  end(why: string): void {
    if (this.#ended) return;
    this.#ended = true;
    this.log.end();
    this.#controller.end();
    this.#dialer.end();
    const fields = { event: "controller-resigned", epoch: this.fence.epoch, why } as const;
    this.world.logger.info(fields, "no longer the active controller");
    this.world.events.note({ kind: "controller-resigned", term: this.fence.epoch });
  }

  /** Called when a znode under /brokers/ids has changed, or may have changed while disconnected. */
  brokersChanged(): void {
    if (!this.#ended && this.log.newest !== null)
      this.world.own(this.#brokerCheck.run(), "looking which brokers are alive");
  }

  #lose(why: string): void {
    if (!this.#ended) this.onLost(why);
  }

  /**
   * Reconciles streams and fencing with the brokers' znodes. A znode may have been created and deleted between events.
   */
  async #reconcileBrokers(): Promise<void> {
    const found = await this.client.children(BROKERS);
    const ids = found.ok ? found.value.names.flatMap((name) => brokerOf(`${BROKERS}/${name}`) ?? []) : [];
    const nodes = await Promise.all(ids.map((id) => this.client.get(brokerPath(id))));
    if (this.#ended) return;
    // A failure to read a broker's znode does not mean that the broker is dead.
    if (!found.ok || nodes.some((node) => !node.ok && node.error !== "no-node")) {
      if (this.client.state === "connected") this.world.clock.after(RETRY_MS, () => this.brokersChanged());
      return; // if disconnected, the check is repeated after reconnecting
    }
    const alive = new Map<NodeId, bigint>();
    for (const [i, id] of ids.entries()) {
      const node = nodes[i];
      if (node?.ok !== true) continue;
      alive.set(id, node.value.stat.czxid);
      const address = this.#addressIn(id, node.value.data);
      if (address !== null) this.#dialer.open(id, node.value.stat.czxid, address);
    }
    for (const id of this.#dialer.brokers) if (!alive.has(id)) this.#dialer.close(id);
    for (const broker of this.log.newest?.brokers() ?? [])
      if (!broker.fenced && alive.get(broker.id) !== broker.epoch)
        this.#controller.lifecycle.fence(broker.id, broker.epoch, "session-expired");
  }

  /** Returns the RPC address in a broker's znode, or null for a non-Kontiki broker or an invalid znode. */
  #addressIn(id: NodeId, data: Uint8Array): RpcAddress | null {
    try {
      return fromJson<LivingBroker>(brokerPath(id), data).kontiki?.rpc ?? null;
    } catch (error) {
      if (!(error instanceof ZnodeError)) throw error;
      this.world.logger.warn(
        { broker: id, detail: error.message },
        "cannot reach broker: its registration in ZooKeeper is invalid",
      );
      return null;
    }
  }
}
