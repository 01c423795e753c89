/** A cluster under test, with the benchmark's clients and topics. `nodes` is null for an existing cluster. */
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { writeSettings } from "../../node-files.mjs";
import { KafkaNodes } from "../lib/kafka-processes.mjs";
import { Nodes, sleep } from "../lib/processes.mjs";
import { Client, javaArguments, optionArguments } from "./client.mjs";
import { hasUnlinkedSegments } from "./procfs.mjs";

class FloorNodes extends Nodes {
  async launch(id) {
    const directory = join(this.data, `node-${id}`);
    mkdirSync(directory);
    const ports = this.ports.map((port, i) => `${port}:${this.controllerPorts[i]}`);
    const args = [join(import.meta.dirname, "floor/node.mjs"), id, directory, ...ports];
    this.spawn(id, process.execPath, args, { stdio: ["ignore", "ignore", "inherit"] });
  }
}

const LAUNCHERS = { kontiki: Nodes, kafka: KafkaNodes, floor: FloorNodes };
const TOPIC_PREFIX = "kontiki-bench-";
const REMOVAL_TIMEOUT_MS = 120_000;

export class Cluster {
  nodes = null;
  /** The relays between the brokers, if replication is delayed. */
  links = null;
  #plan;
  #system;
  #onCrash;
  #connection;
  #control;
  #loads;
  #clients = [];
  /** The topics that this object has created, or may have created. No other topic is ever deleted. */
  #topics = new Set();
  #isClosed = false;

  constructor(plan, system, onCrash) {
    this.#plan = plan;
    this.#system = system;
    this.#onCrash = onCrash;
    this.#connection = { bootstrap: system.bootstrap, config: system.config };
  }

  /**
   * @param configure receives the local nodes before they are formatted, and returns `{ broker(id), client }`:
   *   additional settings for each broker and for all Java clients
   * @param roundTripMs delays the traffic between brokers
   * @param deleteDelayMs is short, because deleted topics must free their disk space and page cache before the next case
   */
  async prepare({ count = 3, configure, roundTripMs, deleteDelayMs = 1000 }) {
    const settings = { "log.segment.delete.delay.ms": deleteDelayMs };
    const { kind, dist } = this.#system;
    if (kind !== undefined) {
      const nodes = (this.nodes = await LAUNCHERS[kind].make(count, dist));
      if (roundTripMs !== undefined) {
        const { Links } = await import("./links.mjs"); // This import loads the TypeScript compiler.
        this.links = await new Links().start(count, roundTripMs);
      }
      const { broker, client = {} } = (await configure?.(nodes)) ?? {};
      for (const id of nodes.ids)
        nodes.overrides.set(id, { ...settings, ...this.links?.settings(nodes, id), ...broker?.(id) });
      this.#connection = {
        bootstrap: nodes.brokers.join(),
        config: join(nodes.data, "client.properties"),
        local: true,
      };
      writeSettings(this.#connection.config, client);
      await Promise.all(nodes.ids.map((id) => nodes.format(id)));
    }
    this.#assertOpen();
    // The admin client is detached, so that it survives Ctrl-C and can delete the topics. It exits when stdin closes.
    this.#control = new Client("java", javaArguments(this.#plan.classPath, "Control", this.#connection), {
      detached: true,
    });
  }

  async start() {
    if (this.nodes === null) return this.#connect();
    await this.launch();
    await this.ask(`ready ${this.nodes.count} 180000`);
  }

  async #connect() {
    const { name, bootstrap } = this.#system;
    await this.ask("ready 1 20000").catch((error) => {
      const advice = `check the address, the advertised listeners, and TLS and SASL in --client-config ${name}=FILE`;
      throw new Error(`cannot connect to ${bootstrap}: ${advice} (${error.message})`);
    });
  }

  async launch(ids = this.nodes.ids) {
    const launchNode = async (id) => {
      await this.nodes.launch(id);
      const child = this.nodes.children.get(id);
      child.once("exit", (code, signal) => {
        if (!child.killed)
          this.#onCrash(new Error(`node ${id} exited with ${code ?? signal}\n${this.nodes.logTail?.(id) ?? ""}`));
      });
    };
    await Promise.all(ids.map(launchNode));
  }

  /** Sends a command to the admin client; Control.java lists them. */
  async ask(command) {
    this.#assertOpen();
    return this.#control.ask(command);
  }

  java(name, options) {
    return this.client("java", javaArguments(this.#plan.classPath, name, { ...options, ...this.#connection }));
  }

  /** Runs a load in the JVM that all loads share. `read` receives that client, and must consume the load's events. */
  async load(name, options, read) {
    this.#assertOpen();
    const client = (this.#loads ??= new Client("java", javaArguments(this.#plan.classPath, "Loads", this.#connection)));
    try {
      client.send([name, ...optionArguments(options)].join(" "));
      const result = await read(client);
      await client.next();
      return result;
    } catch (error) {
      this.#loads = undefined;
      await client.kill();
      throw error;
    }
  }

  client(command, args) {
    this.#assertOpen();
    this.#clients.push(new Client(command, args));
    return this.#clients.at(-1);
  }

  /** Creates a topic with a unique name, and waits until all replicas are in sync and all leaders respond. */
  async createTopic({ partitions = 12, replicas = this.#plan.replicas, settings = [] } = {}) {
    this.#assertOpen();
    const topic = TOPIC_PREFIX + randomBytes(8).toString("hex");
    this.#topics.add(topic);
    await this.ask(["create", topic, partitions, replicas, ...settings].join(" ")).catch((error) => {
      if (error.isRejection) this.#topics.delete(topic);
      throw error;
    });
    await this.ask(`in-sync ${topic} ${replicas} 120000`);
    await this.ask(`records ${topic}`);
    return topic;
  }

  async withTopic({ awaitsRemoval = true, ...options }, work) {
    const topic = await this.createTopic(options);
    try {
      return await work(topic);
    } finally {
      await this.#stopClients();
      await this.ask(`delete ${topic}`);
      this.#topics.delete(topic);
      if (awaitsRemoval) await this.awaitRemoval();
    }
  }

  /** Waits until the brokers have removed the files of deleted topics, which would disturb the next measurement. */
  async awaitRemoval() {
    if (this.#plan.quick) return sleep(1000);
    if (!["kafka", "kontiki"].includes(this.#system.kind)) return sleep(2500);
    const isDeleted = (name) =>
      name.startsWith(TOPIC_PREFIX) && ![...this.#topics].some((topic) => name.startsWith(topic));
    // Kontiki unlinks a segment first, and then frees its blocks in steps.
    const isFreeing = (id) => this.#system.kind === "kontiki" && hasUnlinkedSegments(this.nodes.children.get(id).pid);
    const hasFiles = (id) => readdirSync(join(this.nodes.data, `node-${id}`)).some(isDeleted) || isFreeing(id);
    for (const deadlineMs = performance.now() + REMOVAL_TIMEOUT_MS; this.nodes.ids.some(hasFiles); await sleep(100))
      if (performance.now() > deadlineMs) throw new Error("the files of a deleted topic were not removed");
    // Otherwise the next fsync, which may be another system's, would commit the deletions and start their discards.
    await promisify(execFile)("sync", ["--file-system", this.nodes.data]);
  }

  /** Clients stop before a topic is deleted, because their metadata requests could recreate it. */
  async #stopClients() {
    await Promise.all(this.#clients.map((client) => client.kill()));
    this.#clients = [];
  }

  #assertOpen() {
    if (this.#isClosed) throw new Error("the cluster is closed");
  }

  async close() {
    this.#isClosed = true;
    await Promise.all([this.#stopClients(), this.#loads?.kill()]);
    const topics = [...this.#topics].join(" ");
    try {
      if (this.nodes === null && topics !== "") await this.#control.ask(`delete ${topics}`);
    } catch (error) {
      throw new Error(`delete these topics from ${this.#system.name} yourself: ${topics} (${error.message})`);
    } finally {
      await this.#control?.kill();
      await this.nodes?.end();
      this.links?.close();
    }
  }
}
