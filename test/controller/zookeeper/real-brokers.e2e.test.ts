/**
 * Brokers on Apache ZooKeeper receive continuous writes while the ensemble is killed, frozen and restarted, and while a
 * running broker loses its session. The brokers recover automatically, and no acknowledged record is lost, duplicated
 * or reordered.
 */
import { Kafka, logLevel } from "kafkajs";
import { afterEach, describe, expect, test } from "vitest";
import { processAtPort } from "../../../src/platform/host/network/process-tcp-stats.js";
import { fromService, nodeParty, SERVICE } from "../../../src/testing/lab/compare/network-partitions.js";
import { Cuts, type Party, Relay } from "../../../src/testing/lab/compare/tcp-relay.js";
import type { FoundZooKeeper } from "../../../src/testing/lab/locate-zookeeper-jars.js";
import { startRealZooKeeper } from "../../../src/testing/lab/apache-zookeeper-launcher.js";
import type { ZooKeeperServerProcess } from "../../../src/testing/lab/zookeeper-server-process.js";
import { ProcessCluster, until } from "../../e2e/cluster.js";
import { type HostWorldFactory, hostWorldFactory } from "../../platform/host/world-factory.js";
import { findRealZooKeeper } from "./real-zookeeper.js";
import { RecordLoad } from "./record-load.js";

const NODES = 3;
const SESSION_MS = 2_000;
/** A busy machine takes long to start a JVM, and here several start at once. */
const PATIENCE_MS = 60_000;
const TEST_MS = 300_000;

const cleanUps: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const cleanUp of cleanUps.splice(0).reverse()) await cleanUp();
});

async function startAll(worlds: HostWorldFactory, program: FoundZooKeeper) {
  const world = await worlds.world();
  const ensemble = await startRealZooKeeper(world, {
    program,
    servers: 3,
    directory: `${worlds.root}/zookeeper`,
    settings: { syncLimit: 4 }, // Followers abandon a leader that is silent for 2 s.
  });
  cleanUps.push(() => ensemble.close());
  const cuts = new Cuts();
  let cluster: ProcessCluster | null = null;
  /**
   * Connections opened before all nodes were ready cannot be attributed to a node, so network partitions do not affect
   * them. The ZooKeeper restarts close those connections.
   */
  const whoDials = (port: number, toPort: number): Party => {
    const pids = new Map([...(cluster?.nodes ?? [])].map(([id, { process }]) => [process?.pid ?? 0, id]));
    const id = pids.get(processAtPort(port, pids.keys(), toPort) ?? -1);
    return id === undefined ? null : nodeParty(id);
  };
  const relays: Relay[] = [];
  cleanUps.push(async () => void (await Promise.all(relays.map((relay) => relay.close()))));
  for (const { host, port } of ensemble.servers)
    relays.push(await Relay.start(world, cuts, { party: SERVICE, host, port }, whoDials));
  cluster = await ProcessCluster.start(
    NODES,
    {
      "zookeeper.connect": `${relays.map(({ port }) => `127.0.0.1:${port}`).join()}/kontiki`,
      "zookeeper.session.timeout.ms": String(SESSION_MS),
    },
    "zookeeper",
  );
  cleanUps.push(() => cluster.close());
  return { servers: ensemble.servers, cuts, cluster };
}

async function leaderIn(servers: readonly ZooKeeperServerProcess[]): Promise<ZooKeeperServerProcess> {
  const modes = await Promise.all(servers.map((server) => server.ask("srvr")));
  const leader = servers[modes.findIndex((mode) => mode.includes("Mode: leader"))];
  if (leader === undefined) throw new Error(`none leads: ${modes.join("\n")}`);
  return leader;
}

describe("brokers on Apache ZooKeeper", async () => {
  const found = await findRealZooKeeper();
  if ("missing" in found) return test.skip(found.missing);
  test(
    "no acknowledged write is lost if ZooKeeper is killed, frozen or restarted, or a session expires",
    async () => {
      const worlds = await hostWorldFactory();
      cleanUps.push(() => worlds.end());
      const { servers, cuts, cluster } = await startAll(worlds, found);
      const retry = { retries: 30, initialRetryTime: 50, maxRetryTime: 500 };
      const kafka = new Kafka({ brokers: cluster.brokers, logLevel: logLevel.NOTHING, retry, requestTimeout: 10_000 });
      const load = await RecordLoad.start(kafka, "faults", NODES);
      const admin = kafka.admin({ retry: { ...retry, retries: 5 } });
      await admin.connect();

      async function partitions(topic: string) {
        const { topics } = await admin.fetchTopicMetadata({ topics: [topic] });
        return topics[0]?.partitions ?? [];
      }

      /** Checks that all replicas are in sync, and creates a topic to prove that the controller can write. */
      async function isWhole(after: string): Promise<void> {
        const topic = `after-${after.replaceAll(" ", "-")}`;
        const topics = [{ topic, numPartitions: NODES }];
        // Topic creation is rejected while brokers are still rejoining.
        await until(PATIENCE_MS, "a topic is made", () =>
          admin.createTopics({ topics, waitForLeaders: true }).then(
            () => true,
            () => false,
          ),
        );
        for (const name of ["faults", topic])
          await until(PATIENCE_MS, `${name} is in sync`, async () => {
            const all = await partitions(name);
            return all.length === NODES && all.every((one) => one.leader > 0 && one.isr.length === NODES);
          });
        await load.moves(`after ${after}`, PATIENCE_MS);
        marks.push(`${after}: ${Date.now() - startMs} ms`);
      }

      const marks: string[] = [];
      const startMs = Date.now();
      try {
        await isWhole("the start");

        await (await leaderIn(servers)).kill();
        await isWhole("its leader was killed");

        for (const server of servers) server.signal("SIGSTOP");
        await load.moves("while ZooKeeper is frozen", PATIENCE_MS);
        await new Promise((resolve) => setTimeout(resolve, 1.5 * SESSION_MS));
        for (const server of servers) server.signal("SIGCONT");
        await isWhole("all of it was frozen");

        await Promise.all(servers.map((server) => server.kill()));
        await load.moves("while ZooKeeper is away", PATIENCE_MS);
        await Promise.all(servers.map((server) => server.start()));
        await isWhole("all of it was killed");

        const cut = (await partitions("faults"))[0]?.leader ?? 0;
        cuts.set(fromService(cut, "both ways"));
        await until(PATIENCE_MS, "others lead what it led", async () =>
          (await partitions("faults")).every((one) => ![cut, -1].includes(one.leader)),
        );
        cuts.set([]);
        await isWhole("a session expired");
        expect(cluster.nodes.get(cut)?.lines.some((line) => line.includes("zookeeper-session-expired"))).toBe(true);
      } catch (error) {
        load.abandon();
        throw new Error(`${String(error)}\n${marks.join("\n")}\n${cluster.tail()}`, { cause: error });
      }
      await load.stop();
      await admin.disconnect();
      expect(await load.verdict()).toEqual({ lost: [], doubled: [], reordered: [], unexpected: [] });
      console.log(`${load.acknowledged} acknowledged`, marks);
    },
    TEST_MS,
  );
});
