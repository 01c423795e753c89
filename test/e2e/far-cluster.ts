/**
 * Three nodes with high latency to each other and low latency to their clients. All traffic between nodes passes
 * through a relay that delays it.
 *
 *     node 1 ──┐                              ┌── node 1: quorum, brokers
 *     node 2 ──┼──── one relay per port ──────┼── node 2
 *     node 3 ──┘                              └── node 3
 */
import { freePorts } from "../../src/platform/host/network/free-ports.js";
import { FarRelay, type Link } from "../platform/host/far-relay.js";
import { ProcessCluster } from "./cluster.js";

const NODES = [1, 2, 3];

export interface FarCluster {
  readonly cluster: ProcessCluster;
  close(): Promise<void>;
}

export async function startFarCluster(link: Link, more: { readonly [name: string]: string } = {}): Promise<FarCluster> {
  const inner = await freePorts(NODES.length); // The ports of the inter-broker listeners.
  const place: { cluster: ProcessCluster | null } = { cluster: null };
  const relays = await Promise.all([
    ...inner.map((_, i) => FarRelay.start(link, () => place.cluster?.controllerPorts[i] ?? 0)),
    ...inner.map((port) => FarRelay.start(link, () => port)),
  ]);
  const at = (relay: FarRelay | undefined) => `127.0.0.1:${relay?.port}`;
  const voters = NODES.map((id, i) => `${id}@${at(relays[i])}`).join(",");
  const endRelays = () => relays.forEach((relay) => relay.close());
  try {
    const cluster = await ProcessCluster.start(3, more, "raft", (id, started) => {
      place.cluster = started;
      const [port, controller] = [started.ports[id - 1], started.controllerPorts[id - 1]];
      return {
        "controller.quorum.voters": voters,
        listeners: `PLAINTEXT://localhost:${port},FAR://127.0.0.1:${inner[id - 1]},CONTROLLER://127.0.0.1:${controller}`,
        "advertised.listeners": `PLAINTEXT://127.0.0.1:${port},FAR://${at(relays[NODES.length + id - 1])}`,
        "inter.broker.listener.name": "FAR",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,FAR:PLAINTEXT,CONTROLLER:PLAINTEXT",
      };
    });
    const close = async () => {
      await cluster.close();
      endRelays();
    };
    return { cluster, close };
  } catch (error) {
    endRelays();
    throw error;
  }
}
