/** Real clusters that share a directory as their bucket. Each record of "orders" fills one segment. */
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Kafka, logLevel, Partitioners, type Producer, type ProducerConfig } from "kafkajs";
import { expect, onTestFinished } from "vitest";
import { decodeDocument, type Manifest } from "../../../src/broker/tier/object-formats.js";
import { type Cluster, type ClusterOptions, startCluster } from "../../../src/node/in-process-cluster.js";
import { typed } from "../backup/shell.js";

export const eventually = <T>(read: () => T) => expect.poll(read, { timeout: 20_000, interval: 20 });
export const names = (prefix: string, count: number) => Array.from({ length: count }, (_, i) => `${prefix}${i}`);

export async function send(producer: Pick<Producer, "send">, values: readonly string[]): Promise<void> {
  for (const value of values)
    await producer.send({ topic: "orders", messages: [{ partition: 0, value: value.padEnd(600) }] });
}

export class Sites {
  readonly root = mkdtempSync(join(tmpdir(), "kontiki-tier-"));
  readonly bucket = join(this.root, "bucket");
  readonly #started: Site[] = [];

  constructor() {
    mkdirSync(this.bucket);
    onTestFinished(async () => {
      await Promise.all(this.#started.map((site) => site.stop())).finally(() => rmSync(this.root, { recursive: true }));
    });
  }

  async start(name: string, nodes = 1, more: ClusterOptions["settings"] = {}): Promise<Site> {
    const settings = {
      "remote.log.storage.url": this.bucket,
      "kontiki.remote.log.delete.delay.ms": 600,
      "log.retention.check.interval.ms": 100,
      "transaction.state.log.num.partitions": 1,
      "offsets.topic.num.partitions": 1,
      ...more,
    };
    const site = new Site(await startCluster({ nodes, data: join(this.root, name), settings }));
    this.#started.push(site);
    return site;
  }

  copy(from: string, to: string): void {
    rmSync(join(this.root, to), { recursive: true, force: true });
    cpSync(join(this.root, from), join(this.root, to), {
      recursive: true,
      preserveTimestamps: true,
      filter: (path) => !path.includes(".lock"),
    });
  }

  keys(pattern: RegExp): string[] {
    return readdirSync(this.bucket, { recursive: true, encoding: "utf8" })
      .filter((key) => pattern.test(key))
      .sort();
  }

  /** The end offset of each manifest of partition 0. */
  ends(): number[] {
    const read = (key: string) => decodeDocument(key, readFileSync(join(this.bucket, key))) as Manifest;
    return this.keys(/\/0\/.*\.manifest$/).map((key) => read(key).row.end);
  }

  /** Waits until the cleaners have written this many claims. Each cleaner writes three per deletion delay. */
  async claimed(count: number): Promise<void> {
    const seen = new Set<string>();
    await eventually(() => this.keys(/claims\/\w{16}$/).reduce((all, key) => all.add(key), seen).size).toBeGreaterThan(
      count,
    );
  }
}

export class Site {
  readonly #producers: Producer[] = [];

  constructor(readonly cluster: Cluster) {}

  /** @returns the output of a command, which must have this exit code */
  async run(command: string, exitCode = 0): Promise<string> {
    const { code, said } = await typed(`kontiki ${command}`, this.cluster);
    expect(code, said).toBe(exitCode);
    return said;
  }

  create(partitions = 1): Promise<string> {
    const settings = ["remote.storage.enable=true", "local.retention.bytes=1", "internal.segment.bytes=1000"];
    return this.run(`topics create orders --partitions ${partitions} --config ${settings.join(" --config ")}`);
  }

  async producer(config: ProducerConfig = {}): Promise<Producer> {
    const kafka = new Kafka({ brokers: [...this.cluster.bootstrap], logLevel: logLevel.NOTHING });
    const retry = { initialRetryTime: 50, retries: 8 };
    const producer = kafka.producer({
      idempotent: true,
      createPartitioner: Partitioners.DefaultPartitioner,
      retry,
      ...config,
    });
    this.#producers.push(producer);
    await producer.connect();
    return producer;
  }

  async write(values: readonly string[]): Promise<void> {
    await send(await this.producer(), values);
  }

  /** A manifest is in the bucket before it is committed. The local log start advances only afterwards. */
  async committed(end: number): Promise<void> {
    await eventually(() => this.run("explain partition orders 0")).toContain(`the local log starts at offset ${end}`);
  }

  async read(topic = "orders"): Promise<string[]> {
    return (
      (
        await this.run(`consume ${topic} --from-beginning --no-follow --isolation-level read_committed 2>/dev/null`)
      ).match(/\S+/g) ?? []
    );
  }

  async stop(): Promise<void> {
    for (const producer of this.#producers.splice(0)) await producer.disconnect();
    await this.cluster.close();
  }
}
