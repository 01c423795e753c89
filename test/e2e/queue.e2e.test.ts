/**
 * `kontiki/queue` in real processes, against a cluster of real processes. QUEUE_KILLS=20 kills 20 nodes instead of the
 * default of one.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { applyFile } from "../../src/tools/apply/apply.js";
import { describeGroup } from "../../src/tools/groups/list-and-describe.js";
import { loadClusterFile } from "../../src/tools/cluster-file/load.js";
import { withClient } from "../broker/server/client.js";
import { jobs, numbers, put, QUICK } from "../client/queue/stage.js";
import { ProcessCluster, until } from "./cluster.js";

const ROOT = join(__dirname, "../..");
const KILLS = Number(process.env["QUEUE_KILLS"] ?? 1);
const LIMIT = 5;

let cluster: ProcessCluster;
beforeAll(async () => {
  cluster = await ProcessCluster.start(3, QUICK);
});
afterAll(() => cluster.close());
const at = () => ({ bootstrap: cluster.brokers, bootstrapServers: cluster.brokers.join() });

function node(given: readonly string[], onLine: (line: string) => void): ChildProcess {
  const env = { ...process.env, BROKERS: cluster.brokers.join() };
  const child = spawn(process.execPath, given, { cwd: ROOT, env, stdio: ["ignore", "pipe", "inherit"] });
  createInterface(child.stdout).on("line", onLine);
  onTestFinished(() => void child.kill("SIGKILL"));
  return child;
}

test("the manual's file, worker and sender run unmodified, and the process exits by itself", async () => {
  const manual = readFileSync(join(ROOT, "docs/develop/queues.md"), "utf8");
  const block = (language: string) => new RegExp(`^\`\`\`${language}\\n([^]*?)^\`\`\`$`, "m").exec(manual)?.[1] ?? "";
  const file = join(cluster.folder, "cluster.yaml");
  writeFileSync(file, block("yaml"));
  expect((await withClient(at(), (one) => applyFile(one, loadClusterFile(file), {}))).outcome).toBe("applied");
  await put(at(), "mails", ["{}", "no JSON", '{"to": "ada@example.org"}']);
  const lines: string[] = [];
  const worker = node(["--input-type=module", "--eval", block("js")], (line) => lines.push(line));
  const letters = async () =>
    (await cluster.command("consume", "dlq.mails", "--from", "beginning", "--no-follow", "--json")).stdout;
  await until(60_000, "the mail is sent", () => lines.length > 0);
  await until(60_000, "two dead letters", async () => /no address[^]*no JSON/.test(await letters()));
  const sender = /^\/\/ send\.mjs\n[^]*?(?=^```$)/m.exec(manual)?.[0] ?? "";
  expect(await once(node(["--input-type=module", "--eval", sender], expect.unreachable), "exit")).toEqual([0, null]);
  await until(60_000, "the second mail is sent", () => lines.length > 1);
  worker.kill("SIGTERM");
  expect(await once(worker, "exit")).toEqual([0, null]);
  expect(lines).toEqual(["mail to ada@example.org", "mail to grace@example.org"]);
});

test("with workers and nodes killed, no job is lost, redelivered after completion, or retried too often", async () => {
  const { topic, group } = await jobs(at(), [], { partitions: 3, replicas: 3 });
  const events: { event: string; value: string; count: number }[] = [];
  const worker = () =>
    node([join(__dirname, "queue-worker.mjs"), cluster.brokers.join(), topic, group], (line) => {
      const [event = "", value = "", count] = line.split(" ");
      events.push({ event, value, count: Number(count) });
    });
  const workers = [worker(), worker()];
  const values: string[] = [];
  for (let round = 0; round < KILLS; round++) {
    const seen = events.length;
    for (const partition of [0, 1, 2]) {
      const some = numbers(150).map((i) => `${Number(i) % 25 === 0 ? "bad" : "good"}-${round}-${partition}-${i}`);
      await put(at(), topic, some, { partition });
      values.push(...some);
    }
    await until(60_000, "work has begun", () => events.length > seen + 50);
    const { topics } = await withClient(at(), (one) => one.metadata(["__share_group_state"]));
    // This node also leads a partition of the jobs topic.
    const victim = round % 2 === 0 ? (topics[0]?.partitions[0]?.leaderId ?? 1) : 1 + (round % 3);
    workers.shift()?.kill("SIGKILL");
    workers.push(worker());
    await cluster.kill(victim);
    if (round === KILLS - 1) break;
    cluster.launch(victim);
    await cluster.ready();
    await until(60_000, "all is in sync", async () => (await cluster.command("status")).code === 0);
  }
  const living = cluster.ports.find((_, i) => cluster.nodes.get(i + 1)?.process !== null) ?? 0;
  const described = () => withClient(living, (one) => describeGroup(one, group)).catch(String);
  const finished = { data: { partitions: [{ lag: 0 }, { lag: 0 }, { lag: 0 }] } };
  await expect.poll(described, { timeout: 120_000, interval: 250 }).toMatchObject(finished);

  const wrong = values.filter((value) => {
    const own = events.filter((one) => one.value === value);
    const deliveries = own.filter(({ event }) => event === "delivered");
    const done = own.find(({ event }) => event === "done");
    const counts = deliveries.map(({ count }) => count);
    const cameAgain = done !== undefined && counts.some((count) => count > done.count);
    return counts.length === 0 || cameAgain || Math.max(...counts) > LIMIT || new Set(counts).size < counts.length;
  });
  expect(wrong).toEqual([]);
  expect(events.filter(({ event }) => event === "done").length).toBeGreaterThan(values.length * 0.8);
  expect(events.some(({ count }) => count === LIMIT)).toBe(true);
});
