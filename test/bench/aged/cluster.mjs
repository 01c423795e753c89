/** Nodes of Kontiki or Apache Kafka, each in its own memory cgroup. */
import { execFileSync } from "node:child_process";
import { EventEmitter } from "node:events";
import { appendFileSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { createInterface } from "node:readline";
import { nodeSettings, writeSettings } from "../../node-files.mjs";
import { javaCommand } from "../lib/kafka-processes.mjs";
import { Nodes } from "../lib/processes.mjs";
import { Cgroup } from "./cgroups.mjs";
import { built, checked, Client, MIB, until } from "./client.mjs";

const { freePorts } = built("platform/host/network/free-ports.js");

export class Cluster extends Nodes {
  /** Emits "stretch" (ms, whether the node was ready when it began), "logged" (an event's name) and "crash" (a description). */
  events = new EventEmitter();
  client = new Client(this.brokers);
  /** Further settings of Kontiki's nodes. */
  kontikiSettings = {};
  #cgroups = [];
  #stopping = new WeakSet();

  async configure({ system, memoryMib, cgroup, logPrefix, retentionCheckMs, reportsStretches = true }) {
    Object.assign(this, { isKafka: system === "kafka", memoryMib, logPrefix, retentionCheckMs, reportsStretches });
    for (const earlier of this.#cgroups.splice(0)) earlier.remove();
    for (const id of this.ids) this.#cgroups.push(new Cgroup(`${basename(this.data)}-${id}`, memoryMib * MIB, cgroup));
    this.tlsPorts = await freePorts(this.count);
    this.httpPorts = await freePorts(this.count);
    const request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem -out ca.pem";
    const names = ["-subj", "/CN=node", "-addext", "subjectAltName=IP:127.0.0.1"];
    execFileSync("openssl", [...request.split(" "), ...names], { cwd: this.data, stdio: "ignore" });
    this.ca = readFileSync(join(this.data, "ca.pem"), "utf8");
    writeFileSync(join(this.data, "node.pem"), readFileSync(join(this.data, "key.pem"), "utf8") + this.ca);
  }

  logDirectory(id) {
    return join(this.data, `node-${id}`);
  }

  isRunning(id) {
    const child = this.children.get(id);
    return child?.exitCode === null && child.signalCode === null;
  }

  /** @returns the seconds from the start of the process until the broker lists itself as unfenced */
  async launch(id, settings = {}) {
    const cgroup = this.#cgroups[id - 1];
    const [program, ...args] = cgroup.wrap(this.#command(id, settings));
    const [startMs, oomKills] = [performance.now(), cgroup.oomKills()];
    const env = { ...process.env, ...this.environment };
    const child = this.spawn(id, program, args, { cwd: this.data, env, stdio: ["ignore", "pipe", "pipe", "pipe"] });
    this.#follow(id, child);
    child.once("exit", (code, signal) => {
      if (this.#stopping.has(child)) return;
      const cause = cgroup.oomKills() > oomKills ? "the OOM killer" : (signal ?? `exit code ${code}`);
      this.events.emit("crash", `node ${id} ended by ${cause}`);
    });
    const { client } = this;
    await until(`node ${id} to start`, async () => {
      if (!this.isRunning(id)) throw Object.assign(new Error(`node ${id} ended during its start`), { isFinal: true });
      return (await client.ask(id, "metadata", { topics: [] })).brokers.some(({ nodeId }) => nodeId === id);
    });
    return (performance.now() - startMs) / 1000;
  }

  async kill(id, signal) {
    if (!this.isRunning(id)) return;
    this.#stopping.add(this.children.get(id));
    await super.kill(id, signal);
  }

  async untilInSync(timeoutMs) {
    const { client } = this;
    const isInSync = async () => (await client.partitions()).every(({ isrNodes }) => isrNodes.length === this.count);
    await until("full ISRs", isInSync, { timeoutMs, pauseMs: 250 });
  }

  /** Elects the preferred leaders now, so that the periodic election does not fall into a later situation. */
  async balance() {
    const { client } = this;
    await this.untilInSync();
    const elect = async () => {
      if ((await client.partitions()).every(({ leaderId, replicaNodes }) => leaderId === replicaNodes[0])) return true;
      checked(await client.askAny("electLeaders", { electionType: 0, topicPartitions: null }));
      return false;
    };
    await until("preferred leaders", elect, { pauseMs: 500 });
  }

  /** Fails the requests of a situation that was abandoned. */
  replaceClient() {
    this.client.close();
    this.client = new Client(this.brokers);
  }

  async end() {
    this.client.close();
    await super.end();
    for (const cgroup of this.#cgroups) cgroup.remove();
  }

  #follow(id, child) {
    let readyMs = Infinity;
    for (const input of [child.stdout, child.stderr]) {
      createInterface({ input }).on("line", (line) => {
        appendFileSync(`${this.logPrefix}-${id}.log`, `${line}\n`);
        const event = /"event":"([^"]+)"/.exec(line)?.[1];
        if (event === "node-ready") readyMs = Date.parse(JSON.parse(line).time);
        if (event !== undefined) this.events.emit("logged", event);
      });
    }
    createInterface({ input: child.stdio[3] }).on("line", (line) => {
      const [ms, beganMs] = line.split(" ").map(Number);
      this.events.emit("stretch", ms, beganMs >= readyMs);
    });
  }

  #command(id, settings) {
    const file = join(this.data, `node-${id}.properties`);
    const listeners = { PLAINTEXT: this.ports[id - 1], SSL: this.tlsPorts[id - 1] };
    writeSettings(file, {
      ...nodeSettings({ id, controllerPorts: this.controllerPorts, listeners, data: this.logDirectory(id) }),
      "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
      "ssl.keystore.type": "PEM",
      "ssl.keystore.location": join(this.data, "node.pem"),
      "log.retention.check.interval.ms": this.retentionCheckMs,
      ...(this.isKafka ? {} : { "kontiki.http.listener": `127.0.0.1:${this.httpPorts[id - 1]}` }),
      ...(this.isKafka ? {} : this.kontikiSettings),
      ...settings,
    });
    if (!this.isKafka) {
      const preload = this.reportsStretches ? ["--require", join(import.meta.dirname, "stretches.cjs")] : [];
      // A node with a preloaded module does not restart, so it is given the flags of that restart.
      const { collectorFlags } = built("platform/host/process/heap-size.js");
      const collector = this.reportsStretches ? collectorFlags(this.memoryMib * MIB, this.nodeOptions.join(" ")) : [];
      const flags = [...preload, ...collector, ...this.nodeOptions];
      return [process.execPath, ...flags, join(this.dist, "main.js"), "node", "--config", file];
    }
    const java = (...args) => javaCommand([`-Xmx${this.memoryMib >> 1}m`, "-XX:+ExitOnOutOfMemoryError"], ...args);
    if (!existsSync(this.logDirectory(id)))
      execFileSync("java", java("kafka.tools.StorageTool", "format", "-t", "AAAAAAAAQACAAAAAAAAAZA", "-c", file));
    return ["java", ...java("kafka.Kafka", file)];
  }
}
