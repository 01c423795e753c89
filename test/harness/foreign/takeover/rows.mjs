/**
 * The clusters that are taken over. Beside a Shape of site.mjs, a row may say:
 *   inTurn      the brokers stop one after the other, so that the last is alone in sync
 *   restarts    Kafka is restarted while it is filled, which gives one broker a second leader epoch
 *   migrates    Kafka goes from ZooKeeper to KRaft while it is filled
 *   fromFiles   ZooKeeper stops with Kafka, and its files are read
 *   stale       this broker stops while Kafka is filled, and is the first to start after the takeover
 *   loss        the takeover has to stop until this loss is accepted
 *   refusal     what the takeover has to say instead
 * A name that ends in "killed" means `kill -9`, any other SIGTERM.
 */
const zooKeeper = true;

// prettier-ignore
export const ROWS = {
  "2.8-zk-stopped": { version: "2.8.2", zooKeeper, restarts: true },
  "2.8-zk-killed": { version: "2.8.2", zooKeeper, fromFiles: true, chroot: "/kafka" },
  "2.8-protocol-2.7-killed": { version: "2.8.2", zooKeeper, brokers: 3, settings: { "inter.broker.protocol.version": "2.7" } },
  "2.8-old-format": { version: "2.8.2", zooKeeper, features: ["old-format"], refusal: /old-format.*format|format.*old-format/ },
  "3.3-kraft-stopped": { version: "3.3.2", restarts: true },
  "3.3-kraft-killed": { version: "3.3.2", brokers: 3 },
  "3.6-zk-stopped": { version: "3.6.2", zooKeeper, brokers: 3, inTurn: true },
  "3.6-zk-killed": { version: "3.6.2", zooKeeper, folders: 2 },
  "3.6-kraft-stopped": { version: "3.6.2", controllers: 1 },
  "3.6-kraft-killed": { version: "3.6.2" },
  "3.9-zk-stopped": { version: "3.9.2", zooKeeper },
  "3.9-zk-killed": { version: "3.9.2", zooKeeper, brokers: 3, folders: 2, fromFiles: true },
  "3.9-kraft-stopped": { version: "3.9.2", folders: 2, restarts: true },
  "3.9-kraft-killed": { version: "3.9.2", dynamic: true },
  "3.9-migrated-stopped": { version: "3.9.2", zooKeeper, controllers: 1, migrates: true },
  "4.3-kraft-stopped": { version: "4.3.1", brokers: 3, controllers: 1, inTurn: true },
  "4.3-kraft-killed": { version: "4.3.1" },
  "4.3-jks-stopped": { version: "4.3.1", brokers: 3, jks: true },
  "4.3-stale-replica-stopped": { version: "4.3.1", brokers: 3, controllers: 1, stale: 3, settings: { "unclean.leader.election.enable": true } },
  "4.4-kraft-stopped": { version: "4.4.0", dynamic: true, controllers: 1, folders: 2 },
  "4.4-busy-stopped": { version: "4.4.0", controllers: 1, features: ["many-transactions"] },
  "4.4-busy-replicas-stopped": { version: "4.4.0", brokers: 3, controllers: 1, inTurn: true, features: ["many-transactions"], settings: { "min.insync.replicas": 1, "transaction.state.log.min.isr": 1 } },
  "4.4-transaction-version-1-killed": { version: "4.4.0", transactionVersion: 1, loss: "transactions:pending" },
  "4.4-single-killed": { version: "4.4.0" },
  "4.4-kraft-killed": { version: "4.4.0", dynamic: true, brokers: 3 },
};
