/** One node of a test cluster: the roles of `kontiki node` on a simulated machine, with a real port for clients. */
import { startBroker, type BrokerRole } from "../../node/broker-role.js";
import type { NodeConfig } from "../../node/config.js";
import { startController, type ControllerRole } from "../../node/controller-role.js";
import { jobs } from "../../node/simulation-worker-jobs.js";
import { quorumCoordination } from "../../node/raft-mode-broker-session.js";
import type { Uuid } from "../../platform/base/branded-id-types.js";
import type { MetadataStateMachine } from "../../controller/quorum/metadata-state-machine.js";
import type { SimLifetime } from "../sim-host/sim-lifetime.js";
import type { Machine, SimProcess } from "../sim-host/machine.js";
import type { SimWorld } from "../sim-host/sim-world.js";
import type { Network } from "../../platform/world/network.js";
import type { World } from "../../platform/world/world.js";
import type { BrokersClock } from "./brokers-clock.js";
import type { ClientPort } from "./client-port.js";
import { CONTROLLER_PORT, DATA } from "./node-settings.js";
import type { ObservedMetadata } from "./observed-metadata.js";

interface Running {
  readonly process: SimProcess;
  /** These components are null until they have started. */
  metadata: MetadataStateMachine | null;
  controller: ControllerRole | null;
  broker: BrokerRole | null;
  isFrozen: boolean;
}

export class TestNode {
  #running: Running | null = null;

  constructor(
    readonly config: NodeConfig,
    readonly machine: Machine,
    readonly port: ClientPort,
    private readonly clock: BrokersClock,
    private readonly seen: ObservedMetadata,
  ) {}

  get id(): number {
    return this.config.nodeId;
  }

  get state(): "running" | "frozen" | "down" {
    return this.#alive === null ? "down" : this.#alive.isFrozen ? "frozen" : "running";
  }

  /** Null while the broker is down or starting. */
  get broker(): BrokerRole | null {
    return this.#alive?.broker ?? null;
  }

  /** The lifecycle handle of the broker's simulated thread. */
  get brokerLife(): SimLifetime | null {
    return this.#alive?.process.worlds.get("broker")?.life ?? null;
  }

  get metadata(): MetadataStateMachine | null {
    return this.#alive?.metadata ?? null;
  }

  get #alive(): Running | null {
    return this.#running?.process.ended === false ? this.#running : null;
  }

  /** Starts the node unless it is already running. */
  async start(): Promise<void> {
    if (this.#alive !== null) return;
    await this.port.open();
    this.startController();
    this.startBroker();
  }

  /** The node's client port must already be open. */
  startController(): void {
    const process = this.machine.start({ rpcPort: CONTROLLER_PORT });
    const running: Running = { process, metadata: null, controller: null, broker: null, isFrozen: false };
    this.#running = running;
    const world = process.world({ role: "controller", root: DATA });
    const started = startController(world, this.config, (metadata) => (running.metadata = metadata));
    world.own(
      started.then((role) => void (running.controller = role)),
      "starting the controller",
    );
  }

  /**
   * Must be called after `startController`.
   * @param incarnation the previous incarnation id to reuse, if the disk has lost none of that broker's data
   */
  startBroker(incarnation?: Uuid): void {
    const running = this.#alive;
    if (running === null) return;
    const world = this.#withRealPort(running.process.world({ role: "broker", root: DATA, jobs }));
    const config = incarnation === undefined ? this.config : { ...this.config, incarnation };
    const coordination = quorumCoordination(world, config);
    coordination.onImage((_, __, changes) => this.seen.note(coordination.image, changes, config));
    world.own(
      startBroker(world, config, coordination).then((role) => void (running.broker = role)),
      "starting the broker",
    );
  }

  /** Crashes the node. Its connections are reset, and all data that was not fsynced is lost. */
  kill(): void {
    if (this.#alive === null) return;
    this.machine.crash();
    this.machine.disk.losePower("none");
  }

  /** Begins a controlled shutdown. */
  stop(): void {
    const running = this.#alive;
    const close = async () => {
      await running?.broker?.close();
      await running?.controller?.close();
      running?.process.end("stopped");
    };
    running?.process.worlds.get("broker")?.own(close(), "stopping");
  }

  freeze(isFrozen: boolean): void {
    if (this.#alive === null) return;
    this.#alive.isFrozen = isFrozen;
    if (isFrozen) this.machine.freeze();
    else this.machine.resume();
  }

  #withRealPort(world: SimWorld): World {
    const { life, network: simulated } = world;
    const { machine } = this;
    const broker = { id: this.id, start: machine.starts };
    const network: Network = {
      listen: (options, onConnection) =>
        options.host === machine.name
          ? simulated.listen(options, onConnection)
          : this.port.listen({ life, broker, options, onConnection }),
      connect: (options) => simulated.connect(options),
      prepare: (hosts) => simulated.prepare(hosts),
    };
    return {
      ...world,
      network,
      expiry: this.clock.expiry(life),
      get halted() {
        return life.halted;
      },
    };
  }
}
