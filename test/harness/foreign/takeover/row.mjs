/**
 * Rows of rows.mjs, side by side: Kafka is filled, stopped under load and taken over, then given back. Each check is one line.
 *
 * Where KONTIKI_FOREIGN_NODES is "kafka", Kafka is only started again, which shows that the checks ask for what Kafka does.
 * KONTIKI_TAKEOVER_KEEP=1 keeps the folder of a row that has failed.
 */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { until } from "../nodes.mjs";
import { checksums, differences, expectedOnKontiki, parseReading, readingDifferences } from "./compare.mjs";
import { migrateToKraft } from "./migration.mjs";
import { ROWS } from "./rows.mjs";
import { Site } from "./site.mjs";

class Row {
  #beganMs = Date.now();
  #hasFailed = false;

  constructor(name, site) {
    this.name = name;
    this.row = ROWS[name];
    this.site = site;
    this.signal = name.endsWith("killed") ? "SIGKILL" : "SIGTERM";
    this.zooKeeperData = this.row.fromFiles ? [join(site.folder, "zookeeper")] : [];
    this.client = site.clients();
  }

  async run() {
    const { row, site } = this;
    await this.#fill();
    const before = await this.#read("before");
    if (!before.get("records read_committed").has("ancient-0@0")) throw new Error("Kafka has deleted its old records");
    const acknowledged = (await this.client("acknowledged")).split(" ");
    await site.stopNodes(this.signal, row);
    if (row.fromFiles) await site.stopZooKeeper(this.signal);
    else if (site.shape.zooKeeper) await site.awaitBrokersGone();
    this.#say("Kafka has stopped");
    if (process.env.KONTIKI_FOREIGN_NODES === "kafka") return this.#startKafkaAgain().then(() => this.#goOn(before));

    const files = this.#kafkaFiles();
    const options = [
      ...(site.shape.zooKeeper && site.brokers.length > 1 ? ["--voters", site.quorum()] : []),
      ...this.zooKeeperData.flatMap((folder) => ["--zookeeper-data", folder]),
    ];
    if (row.loss) {
      const said = await this.#onEachNode(1, options);
      const names = /--accept-loss\s+(\S+)/.exec(said)?.[1] ?? "";
      this.check(`the takeover stops with ${row.loss}`, names.split(",").includes(row.loss) ? [] : [said]);
      options.push("--accept-loss", names);
    }
    for (const words of [["--dry-run", ...options], options]) {
      const said = await this.#onEachNode(row.refusal ? 1 : 0, words);
      const what = words === options ? "the takeover" : "a dry run";
      if (row.refusal) this.check(`${what} refuses by name`, row.refusal.test(said) ? [] : [said]);
      if (row.refusal || words !== options) this.check(`${what} writes nothing`, differences(files, this.#kafkaFiles())); // prettier-ignore
    }
    if (row.refusal) return;

    await site.stopZooKeeper();
    await this.#startKontiki();
    const last = await this.#goOn(expectedOnKontiki(before, row));
    await this.#ask("change");
    await this.#onEachNode(0, ["finish", "--dry-run"]);
    this.check("finish finds no loss after compaction and requested deletions");
    await site.stopNodes("SIGTERM");
    await this.#onEachNode(0, ["undo", "--yes"]);
    this.check(`after undo Kafka's ${files.size} files and folders are the same`, differences(files, this.#kafkaFiles())); // prettier-ignore

    await this.#startKafkaAgain();
    const undone = await this.#read("undone");
    const [onKafka, onOurs] = [undone, last].map((reading) => reading.get("load read_uncommitted"));
    this.check("after undo Kafka reads the same", [
      ...readingDifferences(before, undone),
      ...acknowledged.filter((record) => !onKafka.has(record)).map((record) => `${record} is gone`),
      // Of several replicas, each may have a tail of its own that was never acknowledged.
      ...(site.brokers.length === 1 ? differences(onKafka, onOurs, { mayGrow: true }) : []),
    ]);
  }

  async #fill() {
    const { row, site } = this;
    await site.prepare();
    site.startKafka();
    await this.#ask("ready", "create", "write");
    if (row.restarts) {
      await site.stopNodes("SIGTERM");
      site.startKafka();
    }
    if (row.migrates) await migrateToKraft(site, () => this.#ask("ready"));
    if (site.brokers.length > 1) await this.#ask("elect");
    if (row.restarts || row.migrates || site.brokers.length > 1) await this.#ask("ready", "write");
    if (row.stale) {
      await site.stopNodes("SIGTERM", { only: [row.stale] });
      await this.#ask("absent 1", "ready", "write");
    }
    await this.#ask("complete", "guards", "load");
    if (this.signal !== "SIGKILL") return;
    // Kafka stores a deleted start only now and then, and has forgotten it after a crash before that.
    const hasStart = (folder) => readFileSync(join(folder, "log-start-offset-checkpoint"), "utf8").includes("trimmed 0 150"); // prettier-ignore
    await until(60, "the deleted start is stored", () => site.brokers.every((id) => site.logDirs(id).some(hasStart)));
  }

  /** @returns all that is read once the clients have gone on, and have ended */
  async #goOn(before) {
    this.check("clients read the same", readingDifferences(before, await this.#read("after")));
    await this.#ask("guards");
    this.check("passwords and ACLs are in force");
    await this.#ask("commit");
    this.check("the open transaction is committed by its producer");
    await this.#ask("progress");
    this.check(`running clients go on without a gap or a double (${await this.client("verify")})`);
    return this.#read("last");
  }

  async #startKafkaAgain() {
    const { site } = this;
    if (site.shape.zooKeeper) site.startZooKeeper();
    if (site.shape.zooKeeper && this.signal === "SIGKILL") await site.awaitBrokersGone();
    const { stale } = this.row;
    if (stale === undefined) return site.startKafka();
    // Kafka itself would elect the stale replica if it started first.
    site.startKafka(site.ids.filter((id) => id !== stale));
    await this.#ask("absent 1", "ready", "absent 0");
    site.startKafka([stale]);
  }

  async #startKontiki() {
    const { row, site } = this;
    if (row.stale === undefined) return site.startKontiki();
    site.startKontiki([...site.voters, row.stale]);
    const log = join(site.folder, `kontiki-${row.stale}.out`);
    await until(90, "the stale broker is ready", () => readFileSync(log, "utf8").includes("node-ready"));
    site.startKontiki(site.brokers.filter((id) => id !== row.stale));
    await this.#ask("absent 0");
  }

  /** Runs `kontiki takeover` on all nodes at the same time. Each has to end with this code. @returns what they have said */
  async #onEachNode(code, words) {
    const { site } = this;
    const run = (id) => site.kontiki("takeover", ...words, "--config", site.config(id));
    const results = await Promise.all(site.ids.map(run));
    const said = results.map(({ text }) => text).join("");
    this.#say(`takeover ${words.join(" ")}\n${said}`);
    const wrong = results.find((result) => result.code !== code);
    if (wrong !== undefined) throw new Error(`takeover ${words.join(" ")} ended with ${wrong.code}: ${wrong.text}`);
    return said;
  }

  #kafkaFiles() {
    return checksums([...this.site.ids.flatMap((id) => this.site.logDirs(id)), ...this.zooKeeperData]);
  }

  async #read(moment) {
    const file = join(this.site.folder, `${moment}.tsv`);
    await this.#ask("ready", `read ${file}`);
    return parseReading(file);
  }

  async #ask(...commands) {
    for (const command of commands) await this.client(command);
    this.#say(commands.join(", "));
  }

  #say(what) {
    console.error(`${this.name}, ${Math.round((Date.now() - this.#beganMs) / 1000)} s: ${what}`);
  }

  check(what, faults = []) {
    if (faults.length === 0) return console.log(`ok: takeover ${this.name}: ${what}`);
    this.#hasFailed = true;
    console.log(`FAILED: takeover ${this.name}: ${what}: ${faults[0]}${faults.length > 1 ? ` (1 of ${faults.length})` : ""}`); // prettier-ignore
    console.error(faults.slice(1, 15).join("\n"));
  }

  async close() {
    await this.site.close();
    if (this.#hasFailed) console.error(this.site.tail());
    if (this.#hasFailed && process.env.KONTIKI_TAKEOVER_KEEP) this.#say(`kept ${this.site.folder}`);
    else rmSync(this.site.folder, { recursive: true, force: true });
  }
}

const stopped = new Promise((_, reject) => {
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => reject(new Error(`stopped by ${signal}`)));
});

await Promise.all(
  process.argv.slice(2).map(async (name) => {
    const row = new Row(name, await Site.create(mkdtempSync(join(tmpdir(), "kontiki-takeover-")), ROWS[name]));
    try {
      await Promise.race([row.run(), stopped]);
    } catch (error) {
      row.check("it runs to its end", [error.message.replaceAll("\n", " ")]);
    }
    await row.close();
  }),
);
process.exit();
