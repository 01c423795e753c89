/**
 * Real nodes migrate from ZooKeeper to their own quorum, and roll back. The three-node test runs only on request:
 *
 *   TEST_KONTIKI_ZOOKEEPER=all npx vitest run --config test/vitest.config.mts takeover/zookeeper/kontiki.e2e
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { Kafka, logLevel, Partitioners } from "kafkajs";
import { expect, test, vi } from "vitest";
import { freePorts } from "../../../../src/platform/host/network/free-ports.js";
import { ProcessCluster, until } from "../../../e2e/cluster.js";

const SETTINGS = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users": "User:ANONYMOUS",
  "offsets.topic.num.partitions": "2",
  "transaction.state.log.num.partitions": "2",
};
const RECORDS = ["consume", "orders", "--no-follow", "--json"];

class Stage {
  readonly ids: number[];
  readonly kafka: Kafka;

  constructor(readonly cluster: ProcessCluster) {
    this.ids = [...cluster.nodes.keys()];
    this.kafka = new Kafka({ brokers: cluster.brokers, logLevel: logLevel.NOTHING, retry: { retries: 10 } });
  }

  static async start(count: number): Promise<Stage> {
    const folders = (id: number, { folder }: ProcessCluster) => ({ "log.dirs": `${folder}/${id}a,${folder}/${id}b` });
    return new Stage(await ProcessCluster.start(count, SETTINGS, "zookeeper", folders));
  }

  async run(...words: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.cluster.command(...words);
    expect(code, `${words.join(" ")}: ${stderr}`).toBe(0);
    return stdout;
  }

  async onEach(...words: string[]): Promise<void> {
    for (const { code, stdout, stderr } of await Promise.all(
      this.ids.map((id) => this.cluster.commandOn(id, ...words)),
    ))
      expect(code, stdout + stderr).toBe(0);
  }

  async stop(): Promise<void> {
    await Promise.all(this.ids.map((id) => this.cluster.stop(id)));
  }

  async launch(): Promise<void> {
    for (const id of this.ids) this.cluster.launch(id);
    await this.cluster.ready();
  }

  /** Uses many small writes, so that a journal is created. */
  async write(prefix: string, count: number): Promise<void> {
    const producer = this.kafka.producer({ idempotent: true, createPartitioner: Partitioners.DefaultPartitioner });
    await producer.connect();
    for (let i = 0; i < count; i++)
      await producer.send({ topic: "orders", messages: [{ partition: i % 4, key: `k${i}`, value: `${prefix}${i}` }] });
    await producer.disconnect();
  }

  async brokerCount(): Promise<number> {
    const admin = this.kafka.admin();
    await admin.connect();
    return (await admin.describeCluster().finally(() => admin.disconnect())).brokers.length;
  }

  async records(): Promise<string[]> {
    return (await this.run(...RECORDS)).trim().split("\n").sort();
  }

  /** Reads everything that the takeover must preserve. */
  async read(lists: readonly string[]) {
    const admin = this.kafka.admin();
    await admin.connect();
    const { clusterId } = await admin.describeCluster();
    // kafkajs does not retry while the coordinator loads.
    const topics = await vi.waitFor(() => admin.fetchOffsets({ groupId: "billing" }), { timeout: 20_000 });
    const offsets = topics.flatMap(({ partitions }) => partitions);
    await admin.disconnect();
    const { id, configs } = JSON.parse(await this.run("topics", "describe", "orders", "--json")) as Record<
      string,
      unknown
    >;
    const listed = await Promise.all(lists.map((noun) => this.run(noun, "list", "--json")));
    return { clusterId, offsets, id, configs, listed, records: await this.records() };
  }

  async fill(): Promise<void> {
    const admin = this.kafka.admin();
    await admin.connect();
    const configEntries = [{ name: "cleanup.policy", value: "compact" }];
    await admin.createTopics({ topics: [{ topic: "orders", numPartitions: 4, configEntries }] });
    await this.write("old", 120);
    await admin.setOffsets({ groupId: "billing", topic: "orders", partitions: [{ partition: 1, offset: "7" }] });
    await admin.disconnect();
  }
}

test("a single broker continues without ZooKeeper", async () => {
  const stage = await Stage.start(1);
  try {
    await stage.fill();
    const before = await stage.read([]);
    expect([before.records.length, before.offsets]).toMatchObject([120, [{ offset: "7" }]]);
    await stage.stop();
    await stage.onEach("takeover");
    await stage.cluster.killZooKeeper();
    await stage.launch();
    expect(await stage.read([])).toEqual(before);
    await stage.write("new", 4);
  } finally {
    await stage.cluster.close();
  }
});

test.runIf(process.env.TEST_KONTIKI_ZOOKEEPER === "all")(
  "on request: three brokers leave ZooKeeper after a crash, and roll back",
  async () => {
    const stage = await Stage.start(3);
    const { cluster } = stage;
    const voters = (await freePorts(3)).map((port, i) => `${i + 1}@127.0.0.1:${port}`).join();
    const lists = ["users", "acls", "quotas"];
    try {
      await stage.fill();
      await stage.run("users", "add", "bob/ops", "--insecure-password", "the same as before");
      await stage.run("acls", "add", "--deny", "bob/ops", "--operation", "read", "--topic", "orders");
      await stage.run("quotas", "set", "--user", "bob/ops", "--client-id", "night job", "--produce", "1MiB");
      await stage.write("last", 120);
      await Promise.all(stage.ids.map((id) => cluster.kill(id)));
      expect(stage.ids.some((id) => existsSync(join(cluster.folder, `${id}a/kontiki-journal`)))).toBe(true);
      for (const refused of await Promise.all(
        stage.ids.map((id) => cluster.commandOn(id, "takeover", "--voters", voters)),
      ))
        expect([refused.code, refused.stdout + refused.stderr]).toEqual([
          1,
          expect.stringContaining("not shut down cleanly"),
        ]);

      await stage.launch();
      const before = await stage.read(lists);
      expect(before.records).toHaveLength(240);
      await stage.stop();
      await stage.onEach("takeover", "--voters", voters);
      await cluster.killZooKeeper();
      await stage.launch();
      expect(await stage.read(lists)).toEqual(before);
      await stage.write("new", 8);
      await cluster.kill(1);
      // kafkajs asks one listed broker for a producer id, and does not try another.
      await until(20_000, "the killed broker is fenced", async () => (await stage.brokerCount()) === 2);
      await stage.write("fewer", 8);
      expect(await stage.records()).toHaveLength(256);

      await stage.stop();
      await stage.onEach("takeover", "undo", "--yes");
      cluster.launchZooKeeper();
      await stage.launch();
      expect(await stage.read(lists)).toEqual(before);
      await stage.write("back", 4);
    } finally {
      await cluster.close();
    }
  },
);
