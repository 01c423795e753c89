/** One node on a simulated machine, with the same settings and roles as one started by `kontiki node`. */
import { startBroker, type BrokerRole } from "../../../node/broker-role.js";
import { quorumCoordination } from "../../../node/raft-mode-broker-session.js";
import { startController, type ControllerRole } from "../../../node/controller-role.js";
import { jobs } from "../../../node/simulation-worker-jobs.js";
import { processConfig, type ProcessConfig } from "../../../node/process-config.js";
import { readSettings } from "../../../node/settings.js";
import type { Reserve } from "../../../broker/log/directory/free-space-levels.js";
import { DISK_BYTES } from "../../sim-host/machine-disk.js";
import type { Machine, SimProcess } from "../../sim-host/machine.js";
import type { SimWorld } from "../../sim-host/sim-world.js";
import type { BrokerSessionClient } from "../../../controller/coordination/broker-session-client.js";
import { zookeeperSession, type ZooKeeperMembership } from "../../../controller/zookeeper/coordination/membership.js";
import type { Host } from "./auto-restarting-process.js";

export const BROKER_PORT = 9092;
export const CONTROLLER_PORT = 9093;
export const DATA = "/data";

/** One process of a node. */
export interface Incarnation {
  readonly process: SimProcess;
  /** In ZooKeeper mode, both roles share one World. */
  readonly worlds: { readonly controller: SimWorld; readonly broker: SimWorld };
  /** The broker's ZooKeeper session. Null in Raft mode, and until the broker starts. */
  zookeeper: BrokerSessionClient<ZooKeeperMembership> | null;
  /** Null until started, and for a broker without this role. */
  controller: ControllerRole | null;
  broker: BrokerRole | null;
  /** Whether a controlled shutdown was requested. */
  stopping: boolean;
}

export class SimNode implements Host {
  readonly config: ProcessConfig;
  /** The absolute paths of `log.dirs`. */
  readonly logDirs: readonly string[];
  /** One path on each of the node's volumes: `DATA`, and each log directory outside it. */
  readonly volumes: readonly string[];
  readonly reserve: Reserve;
  current: Incarnation | null = null;
  wanted = false;

  constructor(
    readonly id: number,
    readonly machine: Machine,
    settings: ReadonlyMap<string, string>,
  ) {
    this.config = processConfig(readSettings(settings).settings);
    this.logDirs = (settings.get("log.dirs") ?? DATA).split(",").map((path) => absolute(path.trim()));
    this.volumes = [DATA, ...this.logDirs.filter((path) => !`${path}/`.startsWith(`${DATA}/`))];
    for (const path of this.volumes.slice(1)) machine.disk.tree.mount(path, DISK_BYTES);
    this.reserve = { share: this.config.settings.number("kontiki.disk.reserve.percent") / 100 };
  }

  get isUp(): boolean {
    return this.current !== null && !this.current.process.ended;
  }

  /** Whether the broker has caught up with the metadata and serves clients. */
  get isReady(): boolean {
    return this.isUp && this.current?.broker?.isReady() === true;
  }

  get quorumDirectory(): string {
    return `${absolute(this.config.coordinator === "raft" ? this.config.metadataDirectory : DATA)}/quorum`;
  }

  /** The log directories that the broker has taken offline. */
  get offlineLogDirs(): readonly string[] {
    const slots = this.isUp ? (this.current?.broker?.services.replicas.directories.slots ?? []) : [];
    return slots.flatMap(({ path, failure }) => (failure === null ? [] : absolute(path)));
  }

  /** Starts the node. An uncaught error halts the World, just as it would terminate a real process. */
  start(): void {
    if (this.isUp) return;
    this.wanted = true;
    const { config, machine } = this;
    const process = machine.start({ rpcPort: CONTROLLER_PORT });
    const controller = config.coordinator === "raft" ? process.world({ role: "controller", root: DATA }) : null;
    const broker = process.world({ role: "broker", root: DATA, jobs });
    const incarnation: Incarnation = {
      process,
      worlds: { controller: controller ?? broker, broker },
      zookeeper: null,
      controller: null,
      broker: null,
      stopping: false,
    };
    this.current = incarnation;
    if (controller !== null && config.coordinator === "raft" && config.roles.controller)
      controller.clock.soon(() =>
        controller.own(
          startController(controller, config).then((role) => void (incarnation.controller = role)),
          "starting the controller",
        ),
      );
    broker.clock.soon(() => {
      const coordination =
        config.coordinator === "raft"
          ? quorumCoordination(broker, config)
          : (incarnation.zookeeper = zookeeperSession(broker, {
              ...config,
              rpc: { host: machine.name, port: CONTROLLER_PORT },
            }));
      broker.own(
        startBroker(broker, config, coordination).then((role) => void (incarnation.broker = role)),
        "starting the broker",
      );
    });
  }

  /** SIGTERM: moves leadership to other brokers, then ends the process. It stays down until `start`. */
  stop(): void {
    const incarnation = this.current;
    this.wanted = false;
    if (incarnation === null || incarnation.process.ended || incarnation.stopping) return;
    incarnation.stopping = true;
    const { process, worlds } = incarnation;
    const closeController = async () => {
      await incarnation.controller?.close();
      process.end("stopped");
    };
    const closeBroker = async () => {
      await incarnation.broker?.close();
      worlds.controller.clock.soon(() => worlds.controller.own(closeController(), "stopping the controller"));
    };
    try {
      worlds.broker.clock.soon(() => worlds.broker.own(closeBroker(), "stopping the broker"));
    } catch (error) {
      if (!process.ended) throw error; // otherwise a crash was injected at this very call
    }
  }
}

/** Resolves a path as a World does. */
export function absolute(path: string): string {
  return path.startsWith("/") ? path : `${DATA}/${path}`;
}
