/**
 * One row of rows.mjs: Kafka is filled, stopped under load and taken over, then given back. Each check is one line.
 *
 * Where KONTIKI_FOREIGN_NODES is "kafka", Kafka is only started again, which shows that the checks ask for what Kafka does.
 * KONTIKI_TAKEOVER_KEEP=1 keeps the folder of a row that has failed.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { checksums, differences, parseReading, readingDifferences } from "./compare.mjs";
import { migrateToKraft } from "./migration.mjs";
import { ROWS } from "./rows.mjs";
import { Site } from "./site.mjs";

const name = process.argv[2];
const row = ROWS[name];
const signal = name.endsWith("killed") ? "SIGKILL" : "SIGTERM";
const site = await Site.create(mkdtempSync(join(tmpdir(), "kontiki-takeover-")), row);
const beganMs = Date.now();
const say = (what) => console.error(`${Math.round((Date.now() - beganMs) / 1000)} s: ${what}`);
let hasFailed = false;

function check(what, faults = []) {
  hasFailed ||= faults.length > 0;
  const some = `${faults.slice(0, 3).join("; ")}${faults.length > 3 ? ` and ${faults.length - 3} more` : ""}`;
  console.log(faults.length === 0 ? `ok: takeover ${name}: ${what}` : `FAILED: takeover ${name}: ${what}: ${some}`);
  say([what, ...faults.slice(0, 40)].join("\n  "));
}

const client = site.clients();

async function ask(...commands) {
  for (const command of commands) await client(command);
  say(commands.join(", "));
}

async function read(moment) {
  const file = join(site.folder, `${moment}.tsv`);
  await ask("ready", `read ${file}`);
  return parseReading(file);
}

async function fill() {
  await site.prepare();
  site.startKafka();
  await ask("ready", "create", "write");
  if (row.restarts) {
    await site.stopNodes("SIGTERM");
    site.startKafka();
    await ask("ready", "write");
  }
  if (row.migrates) {
    await migrateToKraft(site, () => ask("ready"));
    await ask("write");
  }
  if (site.brokers.length > 1) await ask("elect", "write");
  await ask("complete", "guards", "load");
}

/** Runs `kontiki takeover` on all nodes at the same time. Each has to end with this code. @returns what they have said */
async function onEachNode(code, ...words) {
  const results = await Promise.all(site.ids.map((id) => site.kontiki("takeover", ...words, "--config", site.config(id)))); // prettier-ignore
  say(`takeover ${words.join(" ")}\n${results.map(({ text }) => text).join("")}`);
  const wrong = results.filter((result) => result.code !== code);
  if (wrong.length > 0) throw new Error(`takeover ${words.join(" ")} ended with ${wrong[0].code}: ${wrong[0].text}`);
  return results.map(({ text }) => text).join("");
}

const zooKeeperData = row.fromFiles ? [join(site.folder, "zookeeper")] : [];
const options = [
  ...(row.zooKeeper && site.brokers.length > 1 ? ["--voters", site.quorum()] : []),
  ...zooKeeperData.flatMap((folder) => ["--zookeeper-data", folder]),
];
const kafkaFiles = () => checksums([...site.ids.flatMap((id) => site.logDirs(id)), ...zooKeeperData]);

/** @returns all that is read once the clients have gone on, and have ended */
async function goOn(before) {
  check("clients read the same", readingDifferences(before, await read("after")));
  await ask("guards");
  check("passwords and ACLs are in force");
  await ask("commit");
  check("the open transaction is committed by its producer");
  await ask("progress");
  check(`running clients go on without a gap or a double (${await client("verify")})`);
  return read("last");
}

async function takeOverAndUndo() {
  await fill();
  const before = await read("before");
  const acknowledged = (await client("acknowledged")).split(" ");
  await site.stopNodes(signal, row);
  if (row.fromFiles) await site.stopZooKeeper(signal);
  say("Kafka has stopped");
  if (process.env.KONTIKI_FOREIGN_NODES === "kafka") {
    await startKafkaAgain();
    return goOn(before);
  }
  const files = kafkaFiles();
  if (row.refusal) {
    for (const words of [["--dry-run"], []]) {
      const text = await onEachNode(1, ...words, ...options);
      check(`${words[0] ?? "the takeover"} refuses by name`, row.refusal.test(text) ? [] : [text]);
    }
    return check("nothing is written", differences(files, kafkaFiles()));
  }

  await onEachNode(0, "--dry-run", ...options);
  check("a dry run writes nothing", differences(files, kafkaFiles()));
  await onEachNode(0, ...options);
  await site.stopZooKeeper();
  site.startKontiki();
  const last = await goOn(before);
  await ask("change");
  await site.stopNodes("SIGTERM");

  await onEachNode(0, "undo", "--yes");
  check(`after undo Kafka's ${files.size} files and folders have their checksums`, differences(files, kafkaFiles()));
  await startKafkaAgain();
  const undone = await read("undone");
  const [onKafka, onOurs] = [undone, last].map((reading) => reading.get("load read_uncommitted"));
  check("after undo Kafka reads the same", [
    ...readingDifferences(before, undone),
    ...acknowledged.filter((record) => !onKafka.has(record)).map((record) => `${record} is gone`),
    // Of several replicas each may have a tail of its own that nobody was told of.
    ...(site.brokers.length === 1 ? differences(onKafka, onOurs, { mayGrow: true }) : []),
  ]);
}

async function startKafkaAgain() {
  if (site.shape.zooKeeper) site.startZooKeeper();
  if (site.shape.zooKeeper && signal === "SIGKILL") await site.awaitBrokersGone();
  site.startKafka();
}

async function close() {
  await site.close();
  if (hasFailed && process.env.KONTIKI_TAKEOVER_KEEP) say(`kept ${site.folder}`);
  else rmSync(site.folder, { recursive: true, force: true });
  process.exit();
}

for (const stop of ["SIGINT", "SIGTERM"])
  process.once(stop, () => {
    check("it ends in time", [stop]);
    console.error(site.tail());
    void close();
  });
try {
  await takeOverAndUndo();
} catch (error) {
  check("it runs to its end", [error.message.replaceAll("\n", " ")]);
  console.error(site.tail());
}
await close();
