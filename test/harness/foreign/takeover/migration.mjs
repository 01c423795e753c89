/** Kafka's own way from ZooKeeper to KRaft, which leaves records and folders that a cluster born on KRaft never has. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { until } from "../nodes.mjs";

/** The brokers run on ZooKeeper before, and on KRaft after. `awaitReady` resolves once they serve. */
export async function migrateToKraft(site, awaitReady) {
  const onZooKeeper = site.shape;
  const onKraft = { ...onZooKeeper, zooKeeper: false };
  const migrating = { "zookeeper.metadata.migration.enable": true };
  const [, clusterId] = /cluster\.id=(.*)/.exec(readFileSync(join(site.logDirs(1)[0], "meta.properties"), "utf8"));
  const listeners = {
    "inter.broker.listener.name": "PLAINTEXT",
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
  };
  const restart = async (ids, shape, settings = {}) => {
    await site.stopNodes("SIGTERM", { only: ids });
    site.configure({ ...shape, settings }, ids);
    site.startKafka(ids);
    await awaitReady();
  };

  const controller = { ...migrating, ...listeners, "zookeeper.connect": site.zooKeeperAddress() };
  site.configure({ ...onKraft, settings: controller }, site.voters);
  await site.format(site.voters, clusterId);
  site.startKafka(site.voters);
  const quorum = { "controller.quorum.voters": site.quorum(), "controller.listener.names": "CONTROLLER" };
  await restart(site.brokers, onZooKeeper, { ...migrating, ...listeners, ...quorum });
  const log = join(site.logDirs(site.voters[0])[0], "__cluster_metadata-0", "00000000000000000000.log");
  await until(120, "the metadata is migrated", () => readFileSync(log).includes("load-transactions"));
  await restart(site.brokers, onKraft);
  await restart(site.voters, onKraft);
  await site.stopZooKeeper();
}
