/**
 * The pipeline of docs/develop/pipeline.md, from the three files that it names: log files, Flume, three nodes, two consumers, a table in HBase. On the way a leader is killed and
 * comes back, and a consumer is killed and does not. Each line has to be in the table exactly once.
 *
 *   node main.mjs FLUME_JARS HBASE_JARS     class paths; PIPELINE_LINES sets the number of lines
 */
import { execFileSync, spawn } from "node:child_process";
import { closeSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ended, freeRow, Nodes, pause, until } from "../nodes.mjs";
import { line, LogFiles } from "./log-files.mjs";

const LINES = Number(process.env.PIPELINE_LINES ?? 200_000);
const LINES_PER_SECOND = 3_000;
const HERE = import.meta.dirname;
const [flumeJars, hbaseJars] = process.argv.slice(2);
const folder = mkdtempSync(join(tmpdir(), "kontiki-pipeline-"));
const classes = join(folder, "classes");
const files = new LogFiles(join(folder, "logs"), LINES);
const nodes = await Nodes.start(join(folder, "nodes"));
const port = await freeRow(3);
const started = new Map();
const began = Date.now();

const say = (what) => console.error(`${Math.round((Date.now() - began) / 1000)} s: ${what}`);
const logOf = (name) => readFileSync(join(folder, `${name}.out`), "utf8");

function startJava(name, heap, ...words) {
  const log = openSync(join(folder, `${name}.out`), "a");
  const [LOGS, STATE] = [join(folder, "logs"), join(folder, "flume")];
  const env = { ...process.env, LOGS, STATE, BOOTSTRAP: nodes.brokers.join(",") };
  const flags = [`-Xmx${heap}`, "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"];
  started.set(name, spawn("java", [...flags, ...words], { cwd: folder, env, stdio: ["ignore", log, log] }));
  closeSync(log);
  return started.get(name);
}

function startWithHBase(name, heap, ...words) {
  const opened = ["java.lang", "java.lang.reflect", "java.nio", "java.util", "java.util.concurrent", "sun.nio.ch"];
  const site = { folder: join(folder, "hbase"), zookeeper: port, master: port + 1, regions: port + 2 };
  const flags = [
    ...opened.map((one) => `--add-opens=java.base/${one}=ALL-UNNAMED`),
    ...Object.entries(site).map(([key, value]) => `-Dpipeline.${key}=${value}`),
    "-Dzookeeper.admin.enableServer=false",
  ];
  return startJava(name, heap, ...flags, "-cp", `${HERE}:${classes}:${hbaseJars}`, ...words);
}

async function kill(name) {
  started.get(name).kill("SIGKILL");
  await ended(started.get(name), true);
}

async function runRows(...words) {
  const rows = startWithHBase("rows", "192m", "Rows", ...words);
  await until(240, `Rows ${words[0]} ends`, () => rows.exitCode !== null || rows.signalCode !== null);
  if (rows.exitCode !== 0) throw new Error(`Rows ${words[0]} has failed`);
}

/** How many records the topic has, and how many of them the group has committed. */
async function progress() {
  await pause(500);
  const sum = (partitions) => partitions.reduce((total, { offset }) => total + Math.max(0, Number(offset)), 0);
  return nodes.ask(async (admin) => {
    const [{ partitions }] = await admin.fetchOffsets({ groupId: "hbase", topics: ["logs"] });
    return { committed: sum(partitions), inTopic: sum(await admin.fetchTopicOffsets("logs")) };
  });
}

async function startAll() {
  mkdirSync(classes);
  execFileSync("javac", ["-cp", hbaseJars, "-d", classes, "LogsToHBase.java", "Rows.java"], { cwd: HERE });
  startWithHBase("hbase", "640m", "org.apache.hadoop.hbase.master.HMaster", "start");
  const apply = ["apply", "-f", "cluster.yaml", "--bootstrap", nodes.brokers[0]];
  execFileSync(process.execPath, ["../../../../dist/main.js", ...apply], { cwd: HERE, timeout: 60_000 });
  await runRows("create");
  const agent = ["org.apache.flume.node.Application", "--name", "a", "--conf-file", join(HERE, "agent.properties")];
  startJava("flume", "256m", "-cp", `${HERE}:${flumeJars}`, ...agent);
  for (const name of ["consumer-1", "consumer-2"]) startWithHBase(name, "192m", "LogsToHBase");
  await until(120, "Flume follows the live files", () => logOf("flume").includes("SOURCE, name: live started"));
  await until(120, "both consumers are in the group", async () => {
    await pause(500);
    const [group] = (await nodes.ask((admin) => admin.describeGroups(["hbase"]))).groups;
    return group.state === "Stable" && group.members.length === 2;
  });
}

/** Writes lines up to this share of all, until half of the new ones have arrived: so the next fault meets lines on their way. */
async function flow(share) {
  const [from, to] = [files.written, Math.round(LINES * share)];
  while (files.written < to) {
    files.writeUpTo(Math.min(to, files.written + LINES_PER_SECOND / 10));
    await pause(100);
  }
  await until(180, `lines arrive after line ${from}`, async () => (await progress()).committed > (from + to) / 2);
  files.writeUpTo(to + LINES / 50);
  await pause(200);
}

/** What the table has too little and too much of. */
function compare(rows) {
  const missing = new Map();
  const add = (text, count) => missing.set(text, (missing.get(text) ?? 0) + count);
  for (let i = 0; i < LINES; i++) add(Buffer.from(line(i)).toString(), 1);
  for (const row of rows) add(row, -1);
  const total = (sign) => [...missing.values()].reduce((sum, count) => sum + Math.max(0, sign * count), 0);
  return { lost: total(1), extra: total(-1) };
}

async function run() {
  await startAll();
  say("all has started");
  await flow(0.25);
  const leader = await nodes.leaderOf("logs", 0);
  await nodes.kill(leader);
  say(`node ${leader} is killed`);
  await flow(0.5);
  nodes.launch(leader);
  say(`node ${leader} is started again`);
  await flow(0.75);
  await kill("consumer-1");
  say("a consumer is killed");
  await flow(1);
  await until(180, "all lines have arrived", async () => {
    const { committed, inTopic } = await progress();
    return inTopic >= LINES && committed === inTopic;
  });
  await until(60, "all replicas are in sync", () => nodes.inSync(["logs"]));
  await runRows("write", join(folder, "rows.txt"));
  const rows = readFileSync(join(folder, "rows.txt"), "utf8").split("\n").slice(0, -1);
  const { lost, extra } = compare(rows);
  if (lost + extra > 0) throw new Error(`${rows.length} rows: ${lost} lines are lost, ${extra} are too many`);
  return rows.length;
}

async function close() {
  for (const name of started.keys()) await kill(name);
  await nodes.close();
  rmSync(folder, { recursive: true, force: true });
}

for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => void close().then(() => process.exit(1)));
try {
  const rows = await run();
  const what = `${LINES} lines into Flume, ${rows} rows in HBase, each once, while a node and a consumer are killed`;
  console.log(`ok: pipeline: ${what} (${Date.now() - began} ms)`);
} catch (error) {
  console.log(`FAILED: pipeline: ${error.message.replaceAll(/\s+/g, " ").slice(0, 600)}`);
  console.error(nodes.tail(8));
  for (const name of started.keys()) {
    const lines = logOf(name).split("\n");
    console.error([`${name}:`, ...lines.filter((one) => !/^\s+at /.test(one)).slice(-15)].join("\n"));
  }
} finally {
  await close();
}
process.exit(0);
