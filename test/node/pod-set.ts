/**
 * Nodes that share one settings file, like the pods of a StatefulSet, in simulated time. They are identified by
 * ordinal, started and stopped individually, and each has its own machine.
 */
import type { BrokerRole } from "../../src/node/broker-role.js";
import type { ControllerRole } from "../../src/node/controller-role.js";
import { KafkaClient, type Address } from "../../src/client/cluster/kafka-client.js";
import { initCodecs } from "../../src/protocol/records/compression-codecs.js";
import type { SimWorld } from "../../src/testing/sim-host/sim-world.js";
import { BROKER_PORT, CONTROLLER_PORT, DATA, SimNode } from "../../src/testing/simulator/cluster/node.js";
import { LiveStage } from "../testing/sim-host/live-stage.js";

export interface Pod {
  readonly node: SimNode;
  readonly controller: ControllerRole | null;
  readonly broker: BrokerRole;
}

export class PodSet extends LiveStage {
  /** The World in which a test's admin commands run. */
  readonly world: SimWorld = this.sim.world("admin");
  readonly pods = new Map<number, Pod>();

  static async make(): Promise<PodSet> {
    await initCodecs();
    return new PodSet();
  }

  addresses(...ids: readonly number[]): readonly Address[] {
    return ids.map((id) => ({ host: `n${id}`, port: BROKER_PORT }));
  }

  connect(...ids: readonly number[]): Promise<KafkaClient> {
    return KafkaClient.connect(this.world, this.addresses(...ids), 10_000);
  }

  /**
   * @param size the number of voters that the node's settings expect. Nodes with an id of 100 or more are brokers only.
   */
  async start(id: number, size: number, more: { readonly [name: string]: string } = {}): Promise<Pod> {
    const isController = id < 100;
    const settings = {
      "node.id": String(id),
      "process.roles": isController ? "broker,controller" : "broker",
      "controller.listener.names": "CONTROLLER",
      "kontiki.quorum.address": `n{id}:${CONTROLLER_PORT}`,
      "kontiki.quorum.size": String(size),
      listeners: `PLAINTEXT://n${id}:${BROKER_PORT}${isController ? `,CONTROLLER://n${id}:${CONTROLLER_PORT}` : ""}`,
      "log.dirs": DATA,
      "min.insync.replicas": "1",
      ...more,
    };
    const node = new SimNode(id, this.sim.machine(`n${id}`), new Map(Object.entries(settings)));
    node.start();
    const pod = await this.until(`node ${id} has started`, () => {
      const { controller = null, broker = null } = node.current ?? {};
      return broker !== null && (controller !== null || !isController) && { node, controller, broker };
    });
    this.pods.set(id, pod);
    return pod;
  }

  async ready(...ids: readonly number[]): Promise<void> {
    await Promise.all(ids.map((id) => new Promise<void>((resolve) => this.pods.get(id)?.broker.onReady(resolve))));
  }

  /** Like kill -9. */
  kill(id: number): void {
    this.pods.get(id)?.node.machine.crash();
    this.pods.delete(id);
  }

  /** Like SIGTERM. */
  async stop(id: number): Promise<void> {
    const node = this.pods.get(id)?.node;
    node?.stop();
    await this.until(`node ${id} has stopped`, () => node?.isUp !== true);
    this.pods.delete(id);
  }

  /** The member that leads the quorum. */
  leader(): number | null {
    const leading = [...this.pods].find(([, { controller }]) => controller?.quorum.status().role === "leader");
    return leading?.[0] ?? null;
  }
}
