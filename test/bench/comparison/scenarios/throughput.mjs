/** Throughput and its CPU cost. The defaults: 1 KiB records, 64 KiB batches, 12 partitions, acks=all. */
import { execFileSync, spawnSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { plural } from "../../report/markdown.mjs";
import { fixedRate, fullSpeed, readTopic, warmUp } from "../load.mjs";
import { sum } from "../procfs.mjs";

const SIZES = { "1 KiB": 1024, "100 B": 100 };

/** Starts a warm cluster, and returns a function that measures one case on a new topic. */
async function warmCluster(context, defaultLoad = fullSpeed) {
  const cluster = await context.startCluster();
  await warmUp(context, cluster);
  const volume = context.pick({ "warmup-ms": 3000, bytes: 400e6 }, { "warmup-ms": 1000, bytes: 30e6 });
  return (name, topicOptions, options, load = defaultLoad) =>
    context.measure(name, () =>
      cluster.withTopic(topicOptions, (topic) => load(cluster, { topic, ...volume, ...options })),
    );
}

export async function produce(context) {
  const measure = await warmCluster(context);
  for (const [size, recordBytes] of Object.entries(SIZES))
    for (const compression of context.pick(["none", "lz4", "zstd"], ["none"]))
      for (const producers of context.pick([1, 8], [1])) {
        const options = { "record-bytes": recordBytes, producers, compression };
        if (recordBytes === 100) options.bytes = context.pick(120e6, 10e6);
        await measure(`${size}, ${plural(producers, "producer")}, compression ${compression}`, {}, options);
      }
  for (const partitions of context.pick([1, 100, 1000], [1]))
    await measure(plural(partitions, "partition"), { partitions });
  await measure("acks=1, one replica", { replicas: 1 }, { acks: 1 });
}

export async function wire(context) {
  const measure = await warmCluster(context, (cluster, options) => fullSpeed(cluster, options, "Wire"));
  for (const [size, recordBytes] of Object.entries(SIZES))
    for (const batchKiB of [64, 4]) {
      const options = {
        "record-bytes": recordBytes,
        "batch-bytes": batchKiB * 1024,
        connections: batchKiB === 64 ? 2 : 4,
        ms: context.pick(10_000, 2000),
      };
      await measure(`${size} records in ${batchKiB} KiB batches`, {}, options);
    }
}

const ACKNOWLEDGEMENTS = {
  kafka: { "from disk": ["flush.messages=1"], "from memory": [] },
  kontiki: { "from disk": [], "from memory": ["kontiki.acks.durable=false"] },
};

export async function durability(context) {
  const measure = await warmCluster(context);
  const paced = {
    rate: 500,
    "linger-ms": 0,
    "warmup-ms": context.pick(10_000, 2000),
    "measure-ms": context.pick(20_000, 3000),
  };
  for (const [name, settings] of Object.entries(ACKNOWLEDGEMENTS[context.system.kind])) {
    for (const producers of context.pick([1, 8], [1]))
      await measure(`${name}, ${plural(producers, "producer")}`, { settings }, { producers });
    await measure(`${name}, 500 records/s`, { settings }, paced, fixedRate);
  }
}

/** Evicts a topic's segments from the page cache: `dd` with `nocache` and no data calls posix_fadvise. */
function evict({ data }, topic) {
  const files = readdirSync(data, { recursive: true }).filter((path) => path.includes(topic) && path.endsWith(".log"));
  const run = (command, ...args) => execFileSync(command, args, { cwd: data, encoding: "utf8", stdio: "pipe" });
  for (const file of files) run("dd", `of=${file}`, "oflag=nocache", "conv=notrunc,fdatasync", "count=0");
  const resident = sum(run("fincore", "--bytes", "--noheadings", "--output", "RES", ...files).split("\n"));
  if (resident > 20e6)
    throw new Error(`${resident} bytes remain in the page cache: set TMPDIR to a directory on a disk`);
}

export async function consume(context) {
  if (context.system.kind !== undefined && spawnSync("fincore", ["--version"]).error)
    throw new Error("this scenario needs fincore (Debian: apt-get install util-linux-extra)");
  const cluster = await context.startCluster();
  const filled = async (bytes) => {
    const topic = await cluster.createTopic();
    await fullSpeed(cluster, { topic, bytes, "warmup-ms": 0 });
    return topic;
  };
  const bytes = context.pick(350e6, 30e6);
  const topics = { "warm-topic": await filled(bytes / 2), topic: await filled(bytes) };
  if (!context.plan.quick) await readTopic(cluster, { ...topics, consumers: 4 }); // This warms up the brokers.
  const sources =
    cluster.nodes === null
      ? { "recent records": null }
      : { "page cache": null, disk: () => evict(cluster.nodes, topics.topic) };
  for (const [source, beforeStart] of Object.entries(sources))
    for (const consumers of context.pick([1, 4], [1]))
      await context.measure(`${source}, ${plural(consumers, "consumer")}`, () =>
        readTopic(cluster, { ...topics, consumers }, beforeStart),
      );
}
