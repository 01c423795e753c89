/**
 * A broker's cluster membership in ZooKeeper mode, as in Kafka up to 3.9. Its znode under /brokers/ids lasts as long as
 * its ZooKeeper session, and any broker may be elected controller. After a session expires, the broker opens a new one
 * and registers again.
 *
 * Unlike in Kafka, a broker receives metadata as ordered, numbered batches instead of per-partition requests, because
 * Kontiki's data plane reads whole images. The amount of data is the same, and each new controller resends all of it.
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { RequestMultiplexer } from "../../coordination/calls/request-multiplexer.js";
import type { BrokerRegistration } from "../../coordination/broker-facing-interface.js";
import type { Registering } from "../../coordination/decide/broker-lifecycle-records.js";
import type { Lease, Membership, SessionPort } from "../../coordination/broker-membership-interface.js";
import type { ReportScope } from "../../coordination/quorum-status-report.js";
import { BrokerSessionClient } from "../../coordination/broker-session-client.js";
import type { ControllerResponse } from "../../coordination/broker-controller-messages.js";
import { ClusterImage } from "../../metadata/image-implementation.js";
import type { ZooKeeperReport } from "../../../protocol/reports/raft-zookeeper-status.js";
import type { ZooKeeperBrokerState } from "../../../protocol/reports/quorum-view-types.js";
import type { RpcAddress } from "../../../platform/world/rpc.js";
import { Signal } from "../../../platform/world/signal.js";
import type { World } from "../../../platform/world/world.js";
import { connectZooKeeper, type ZooKeeper } from "../client/client.js";
import type { ZooKeeperConfig } from "../client/session.js";
import { ControllerCandidate } from "./controller-candidate.js";
import type { ControllerConfig } from "./elected-controller.js";
import { ControllerStream } from "./controller-stream.js";
import { brokerPath, CONTROLLER } from "./paths.js";
import { takeProducerIds } from "./producer-ids.js";
import type { EarlierData } from "../../../platform/base/earlier-data.js";
import { joinCluster, prepareNodes, registerBroker, TOO_OLD, unregisterBroker } from "./register.js";
import { readZnodes, serversSeenBy } from "./ensemble-status-report.js";
import { ZnodeError } from "./znode-json-formats.js";
import type { ZnodeLog } from "./znode-log.js";

export interface ZooKeeperMembershipConfig extends ControllerConfig {
  readonly zookeeper: ZooKeeperConfig;
  /** The address at which controllers connect to this node. */
  readonly rpc: RpcAddress;
  /** Prevents this broker from bootstrapping a cluster. */
  readonly earlierData?: EarlierData | null;
}

const RETRY_MS = 500;
/** The retry interval for a ZooKeeper version that is too old, and closes the connection on every watch request. */
const TOO_OLD_RETRY_MS = 30_000;

/** The session of a broker with the active controller of a cluster on ZooKeeper. There are no voters to administer. */
export function zookeeperSession(
  world: World,
  config: ZooKeeperMembershipConfig,
): BrokerSessionClient<ZooKeeperMembership> {
  const { nodeId, zookeeper } = config;
  return new BrokerSessionClient(
    world,
    { nodeId, leaseMs: zookeeper.sessionMs },
    new ZooKeeperMembership(world, config),
  );
}

export class ZooKeeperMembership implements Membership {
  readonly heartbeatMs = null;
  readonly lag = null;
  readonly #candidate: ControllerCandidate;
  readonly #changed: Signal;
  #client: ZooKeeper | null = null;
  /** The session on which this broker is registered. Only a registered broker takes part in elections. */
  #joined: ZooKeeper | null = null;
  #session: SessionPort | null = null;
  #lead: ControllerStream | null = null;
  #broker: BrokerRegistration | null = null;
  #clusterId = "";
  /** The broker epoch, which is the creation zxid of this broker's znode. */
  #epoch: bigint | null = null;
  #awaits: string | null = "not connected to ZooKeeper yet";
  /** Why the controller rejected this broker's registration. */
  #rejection: string | null = null;
  #closed = false;

  constructor(
    readonly world: World,
    readonly config: ZooKeeperMembershipConfig,
  ) {
    this.#changed = new Signal(world);
    this.#candidate = new ControllerCandidate(
      world,
      config,
      () => (this.#joined !== null && this.#isLive(this.#joined) ? this.#joined : null),
      () => this.#clusterId,
    );
  }

  start(broker: BrokerRegistration, session: SessionPort): void {
    this.#session = session;
    this.#broker = broker;
    this.#lead = new ControllerStream(this.world, session, (id) => (this.#candidate.controller = id));
    this.world.own(this.#run(broker), "keeping a session with ZooKeeper");
  }

  get image(): ClusterImage {
    return this.#lead?.image ?? ClusterImage.empty;
  }

  get controller(): NodeId | null {
    return this.#candidate.controller;
  }

  get servers(): readonly RpcAddress[] {
    return this.config.zookeeper.servers;
  }

  /**
   * `undisputedMs` is 0, so leadership must always be confirmed with the controller. A ZooKeeper server that is
   * isolated from its leader responds to pings for up to `syncLimit` ticks (ten seconds by default), and the session
   * may expire long before that.
   */
  get lease(): Lease {
    const sinceMs = this.#client?.lastContactMs ?? -Infinity;
    return { sinceMs, ms: this.#client?.negotiatedMs ?? 0, confirmedMs: -Infinity, undisputedMs: 0 };
  }

  get awaits(): string | null {
    return this.#client?.awaits ?? this.#awaits ?? this.#rejection;
  }

  /** The ZooKeeper client already logs connection problems. */
  get isReported(): boolean {
    return (this.#client?.awaits ?? null) !== null;
  }

  /** The controller's log, or null unless this broker is the controller. For read-only use by simulators. */
  get decisions(): ZnodeLog | null {
    return this.#candidate.active?.log ?? null;
  }

  registration(broker: Registering): Registering | null {
    return this.#epoch === null ? null : { ...broker, clusterId: this.#clusterId, epoch: this.#epoch };
  }

  onRegistration(call: RequestMultiplexer, response: ControllerResponse | null): void {
    if (response?.kind === "registered") {
      this.#rejection = null;
      return;
    }
    if (
      response?.kind === "refused" &&
      response.error !== "REQUEST_TIMED_OUT" &&
      response.message !== this.#rejection
    ) {
      this.#rejection = response.message;
      const { error, message } = response;
      this.world.logger.warn({ controller: this.controller, error, detail: message }, "broker registration rejected");
    }
    this.world.clock.after(RETRY_MS, () => this.#session?.register(call));
  }

  onHeartbeat(): void {
    // The ZooKeeper session renews the lease, so there is nothing to do.
  }

  onSilence(): void {
    // The next heartbeat retries. If the controller has failed, another is elected through ZooKeeper.
  }

  onRedirect(): void {
    // The next controller opens a stream by itself.
  }

  onEnd(): void {
    // The controller reopens the stream.
  }

  registerAgain(): void {
    const [client, broker] = [this.#joined, this.#broker];
    if (client === null || broker === null) return;
    this.#setEpoch(null);
    const registering = this.#repeat(client, () => unregisterBroker(client, broker.nodeId)).then(() =>
      this.#repeat(client, () => this.#register(client, broker)),
    );
    this.world.own(registering, "registering again with what was lost");
  }

  readonly allocateProducerIds = () => takeProducerIds(this.#client, this.config.nodeId);

  async leave(): Promise<void> {
    this.#closed = true;
    this.#changed.notify();
    this.#candidate.resign("this node is shutting down");
    await this.#client?.close();
  }

  close(): void {
    this.#lead?.close();
  }

  /** This broker's election role, controller epoch and ZooKeeper server. Has no side effects. */
  get state(): ZooKeeperBrokerState {
    const { role, active } = this.#candidate;
    const at = this.#client?.connected?.server;
    return {
      role,
      epoch: active?.fence.epoch ?? this.#lead?.controllerEpoch ?? 0,
      server: at === undefined ? null : this.config.zookeeper.servers.indexOf(at),
    };
  }

  async report(scope: ReportScope): Promise<ZooKeeperReport> {
    const client = this.#client;
    const znodes = scope === "all" && client !== null ? await readZnodes(this.world.clock, client) : null;
    const servers = serversSeenBy(client, this.servers);
    return { kind: "zookeeper", state: this.state, roles: this.#candidate.roles.changes, servers, znodes };
  }

  inspect() {
    const { active } = this.#candidate;
    const client = this.#client;
    return {
      /** Whether this broker considers itself the active controller. */
      controls: active !== null && active.log.newest !== null,
      controllerEpoch: active?.fence.epoch ?? null,
      written: active?.log.written ?? null,
      staleCommands: this.#lead?.staleCommands ?? 0,
      zookeeper:
        client === null ? null : { state: client.state, negotiatedMs: client.negotiatedMs, ...client.counters },
      position: this.image.position,
    };
  }

  /** Maintains a ZooKeeper session, and opens a new one whenever it expires. */
  async #run(broker: BrokerRegistration): Promise<void> {
    while (!this.#closed) {
      const client = connectZooKeeper(this.world, this.config.zookeeper);
      this.#client = client;
      client.onState((state) => {
        this.#changed.notify();
        if (state !== "connected") return;
        this.#candidate.check(); // watches miss changes that happen while disconnected
        this.#candidate.active?.brokersChanged();
      });
      client.onEvent(({ kind, path }) => {
        if (path === CONTROLLER) return this.#candidate.check();
        this.#candidate.active?.brokersChanged();
        // The znode was deleted manually. Recreate it, or other nodes will consider this broker dead.
        if (path === brokerPath(broker.nodeId) && kind === "deleted" && this.#joined === client)
          this.world.own(
            this.#repeat(client, () => this.#register(client, broker)),
            "registering again",
          );
      });
      if (await this.#join(client, broker)) {
        this.#joined = client;
        this.#candidate.check();
      }
      while (this.#isLive(client)) await this.#changed.wait(60_000);
      if (this.#closed) return;
      this.#awaits = "the session with ZooKeeper has expired";
      this.world.logger.warn(
        { event: "zookeeper-session-expired" },
        "session with ZooKeeper expired: registering again",
      );
      this.#candidate.resign("its session with ZooKeeper has expired");
      this.#candidate.controller = null;
      this.#setEpoch(null);
      client.abandon();
    }
  }

  #isLive(client: ZooKeeper): boolean {
    return !this.#closed && this.#client === client && client.state !== "expired" && client.state !== "closed";
  }

  /** Retries until this broker's znode exists. Returns false if the session ends first. */
  async #join(client: ZooKeeper, broker: BrokerRegistration): Promise<boolean> {
    const { world, config } = this;
    for (const step of [
      () => prepareNodes(world, client, config, broker.clusterId),
      () =>
        joinCluster(world, client, broker.clusterId).then((joined) => {
          if (joined.id !== null) this.#clusterId = joined.id;
          return joined.missing;
        }),
      () => this.#register(client, broker),
    ]) {
      for (let logged: string | null = null; ;) {
        const missing = await step().catch(unreadable);
        if (!this.#isLive(client)) return false;
        this.#awaits = missing;
        if (missing === null) break;
        if (missing !== logged && client.state === "connected")
          world.logger.warn({ detail: missing }, "this broker cannot join the cluster yet");
        logged = missing;
        await (missing === TOO_OLD ? world.clock.sleep(TOO_OLD_RETRY_MS) : this.#changed.wait(RETRY_MS));
      }
    }
    return true;
  }

  /** @returns the reason for a failure, or null on success */
  async #register(client: ZooKeeper, broker: BrokerRegistration): Promise<string | null> {
    const registered = await registerBroker(this.world, client, broker, this.config.rpc);
    if (typeof registered === "string") return registered;
    this.#setEpoch(registered);
    return null;
  }

  /** @param step returns the reason for a failure, or null on success */
  async #repeat(client: ZooKeeper, step: () => Promise<string | null>): Promise<void> {
    while (this.#isLive(client) && (await step()) !== null) await this.world.clock.sleep(RETRY_MS);
  }

  #setEpoch(epoch: bigint | null): void {
    this.#epoch = epoch;
    this.#session?.epochChanged(epoch);
  }
}

/** Returns the message of a `ZnodeError`. @throws any other error */
function unreadable(error: unknown): string {
  if (error instanceof ZnodeError) return error.message;
  throw error;
}
