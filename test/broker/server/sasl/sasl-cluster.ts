/** An in-process node with one unauthenticated plaintext listener and one SASL listener. */
import { startCluster, type Cluster } from "../../../../src/node/in-process-cluster.js";
import { freePorts } from "../../../../src/platform/host/network/free-ports.js";

export interface SaslCluster {
  /** The `host:port` of the unauthenticated listener. */
  readonly open: string;
  readonly sasl: string;
  readonly saslPort: number;
  close(): Promise<void>;
}

export const ADMIN = { username: "root", password: "root-secret" };

/** @param settings additional settings by their Kafka names, other than the listener settings */
export async function startSaslCluster(settings: { readonly [name: string]: string } = {}): Promise<SaslCluster> {
  const [open = 0, sasl = 0, controller = 0] = await freePorts(3);
  const cluster: Cluster = await startCluster({
    nodes: 1,
    settings: {
      listeners: `PLAINTEXT://127.0.0.1:${open},CLIENTS://127.0.0.1:${sasl},CONTROLLER://127.0.0.1:${controller}`,
      "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CLIENTS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
      "controller.quorum.voters": `1@127.0.0.1:${controller}`,
      "offsets.topic.num.partitions": "1",
      "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
      "kontiki.admin.user": ADMIN.username,
      "kontiki.admin.password": ADMIN.password,
      ...settings,
    },
  });
  return {
    open: `127.0.0.1:${open}`,
    sasl: `127.0.0.1:${sasl}`,
    saslPort: sasl,
    close: () => cluster.close(),
  };
}
