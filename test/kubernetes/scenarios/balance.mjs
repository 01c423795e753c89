/** Scales up a cluster whose topics differ in size. Usage is read from the volumes, independently of the planner. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { Client, k } from "../cluster.mjs";
import { until } from "../processes.mjs";
import { kubectl } from "../target.mjs";
import { clientText, LAYOUTS, seconds, timed } from "./common.mjs";

const POD = "kontiki-broker-0";
const MIB = 2 ** 20;
/** The size of each partition, in MiB. */
const TOPICS = {
  clicks: [64],
  logs: [40],
  audit: [24],
  prices: [8],
  users: [2],
  flags: [1],
  orders: [48, 16, 8, 4, 2, 1],
  events: [20, 20, 10, 10],
};
const PARTITIONS = Object.entries(TOPICS).flatMap(([topic, sizes]) =>
  sizes.map((sizeMib, partition) => ({ args: [topic, "--partition", String(partition)], sizeMib })),
);
const FILLER = randomBytes(MIB / 32).toString("hex");
const linesOf = ({ args, sizeMib }) =>
  Array.from({ length: (sizeMib * MIB) / FILLER.length }, (_, i) => `${args} ${i} ${FILLER}\n`).join("");

const PRINT_REPLICA_SIZES = `const sizes = {};
for (const file of fs.readdirSync("/data/node", { recursive: true })) {
  const replica = /([^/]+-\\d+)\\/\\d+\\.log$/.exec(file)?.[1];
  if (replica) sizes[replica] = (sizes[replica] ?? 0) + fs.statSync("/data/node/" + file).size;
}
console.log(JSON.stringify(sizes));`;

const sum = (numbers) => numbers.reduce((a, b) => a + b, 0);
const bytesOf = (broker) => sum(Object.values(broker));
const usageText = (brokers) => `${brokers.map((broker) => Math.round(bytesOf(broker) / MIB)).join(" ")} MiB`;

/** Ignores replicas that await deletion. @returns for each broker, the bytes of its replicas by name */
const replicaSizes = (cluster) =>
  until("the volumes have three replicas of each partition", 120_000, async () => {
    const brokers = [];
    for (const { name } of await cluster.pods("broker"))
      brokers.push(JSON.parse(await k("exec", name, "--", "/usr/bin/node", "-e", PRINT_REPLICA_SIZES)));
    const replicas = brokers.flatMap(Object.keys);
    return replicas.length === 3 * new Set(replicas).size && brokers;
  });

/** @returns the name and bytes of each replica that is new on its broker */
const movesBetween = (before, after) =>
  after.flatMap((broker, i) => Object.entries(broker).filter(([name]) => before[i]?.[name] === undefined));

async function awaitScheduledRun(cluster) {
  // Otherwise, the hook of this upgrade could do the CronJob's work.
  await cluster.upgrade({ "balance.schedule": "* * * * *", "scaling.rebalanceOnScaleUp": false });
  const { metadata, status } = await until("the CronJob has run", 240_000, async () =>
    JSON.parse(await k("get", "jobs", "-o", "json")).items.find(
      (job) =>
        job.metadata.ownerReferences?.[0].name === "kontiki-balance" && (job.status.succeeded || job.status.failed),
    ),
  );
  console.log(await k("logs", `job/${metadata.name}`));
  assert(status.succeeded, "the scheduled run failed");
}

export const BALANCE = {
  balance: {
    layout: "none",
    what: "3 to 5 brokers with skewed topics: disk usage evens out, and a scheduled run moves nothing",
    async play({ cluster }) {
      // With five brokers in three zones, the only broker of a zone would have to keep a replica of every partition.
      Object.assign(cluster.values, LAYOUTS.apart.values, { "rack.from": "none" });
      await cluster.install();
      const client = await Client.start({ partitions: 12, bytes: 1_000 });
      for (const [topic, { length }] of Object.entries(TOPICS))
        await cluster.kontiki(POD, "topics", "create", topic, "--partitions", String(length), "--replicas", "3");
      for (const partition of PARTITIONS)
        await kubectl(["exec", "-i", POD, "--", "kontiki", "produce", ...partition.args], {
          input: linesOf(partition),
        });
      await client.flows();
      await client.mark();

      const before = await replicaSizes(cluster);
      const scaleMs = await timed(() => cluster.upgrade({ "broker.replicas": 5, "scaling.rebalanceOnScaleUp": true }));
      const after = await replicaSizes(cluster);
      const usage = `before ${usageText(before)}, after ${usageText(after)}`;
      console.log(`${usage}\n${await cluster.kontiki(POD, "brokers")}`);
      const mean = sum(after.map(bytesOf)) / 5;
      for (const broker of after) assert(Math.abs(bytesOf(broker) - mean) <= 0.1 * mean, `uneven usage: ${usage}`);
      const moves = movesBetween(before, after);
      const movedRatio = sum(moves.map(([, bytes]) => bytes)) / (2 * mean);
      const moved = `moved ${movedRatio.toFixed(2)} times the new brokers' share`;
      assert(movedRatio <= 1.3, moved);
      assert(
        moves.some(([name]) => name.startsWith(client.name)),
        "no partition moved under writes",
      );

      await awaitScheduledRun(cluster);
      assert.deepEqual(movesBetween(after, await replicaSizes(cluster)), []);

      const history = await client.finish();
      for (const partition of PARTITIONS) {
        const lines = await cluster.kontiki(POD, "consume", ...partition.args, "--from", "beginning", "--no-follow");
        assert(lines === linesOf(partition), `the records of ${partition.args.join(" ")} have changed`);
      }
      await cluster.remove();
      return `${usage}; ${moved} in ${seconds(scaleMs)}; ${clientText(history)}`;
    },
  },
};
