/**
 * Reads the metadata of a stopped ZooKeeper-mode cluster, without writing to ZooKeeper.
 *
 *   a running server   read-live-znodes.ts ──────────┬─▶ tree.ts ─▶ parse-cluster-metadata.ts: topics.ts,
 *   a server's files   rebuild-znodes-from-files.ts ─┘              kafka-configs.ts or kontiki-configs.ts
 */
import { readConnectString } from "../../../controller/zookeeper/client/connect-string.js";
import type { World } from "../../../platform/world/world.js";
import type { KafkaCluster, Origin, Values } from "../types.js";
import { clusterOf, WANTED } from "./parse-cluster-metadata.js";
import { readLiveTree, USE_FILES } from "./read-live-znodes.js";
import { readStoredTree } from "./rebuild-znodes-from-files.js";
import { rejectTakeover } from "./tree.js";

const KAFKA_SESSION_MS = 18_000;
/** ZooKeeper rounds session expiry up to the next tick, and the minimum session timeout is two ticks. */
const SESSION_SLACK_MS = 10_000;

export interface ZooKeeperSource {
  readonly origin: Origin;
  /** The brokers' static settings. `zookeeper.connect` supplies the chroot, even when reading files. */
  readonly settings: Values;
  /** One server's `dataDir` and `dataLogDir`, to read instead of connecting to a server. */
  readonly data?: readonly string[] | undefined;
  /** Whether to wait until the sessions of killed brokers have expired. Default: true. */
  readonly waitsForSessions?: boolean;
}

/** @throws TakeoverRejected if no cluster can be read; other rejections are in the result */
export async function readZooKeeper(world: World, source: ZooKeeperSource): Promise<KafkaCluster> {
  const { origin, settings, data = [] } = source;
  const flag = (name: string) => settings[name]?.trim().toLowerCase();
  const address = settings["zookeeper.connect"] ?? "";
  const connect = readConnectString(address);
  if ("wrong" in connect)
    rejectTakeover("zookeeper-connect", `zookeeper.connect cannot be used, since ${connect.wrong}`);
  const expected = { origin, deletesTopics: flag("delete.topic.enable") !== "false" };

  if (data.length > 0) {
    const tree = await readStoredTree(world, data, connect.chroot);
    return clusterOf(tree, {
      ...expected,
      where: `the files in ${data.join(" and ")}, below ${connect.chroot || "/"}`,
    });
  }
  if (flag("zookeeper.ssl.client.enable") === "true")
    rejectTakeover(
      "zookeeper-closed",
      `Kafka connects to ZooKeeper over TLS, which the takeover does not support: ${USE_FILES}`,
    );
  const sessionMs = Number(settings["zookeeper.session.timeout.ms"]) || KAFKA_SESSION_MS;
  const waitMs = source.waitsForSessions === false ? 0 : sessionMs + SESSION_SLACK_MS;
  const tree = await readLiveTree(world, { ...connect, wanted: WANTED, waitMs });
  return clusterOf(tree, { ...expected, where: `ZooKeeper at ${address}` });
}
