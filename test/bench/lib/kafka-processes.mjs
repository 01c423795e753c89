/** Starts Apache Kafka with its default settings, and with the JVM flags of its own start scripts. */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { closeSync, openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { nodeSettings, writeSettings } from "../../node-files.mjs";
import { kafkaJars } from "./dependencies.mjs";
import { Nodes } from "./processes.mjs";

const JVM = [
  "-server",
  "-XX:+UseG1GC",
  "-XX:MaxGCPauseMillis=20",
  "-XX:InitiatingHeapOccupancyPercent=35",
  "-XX:+ExplicitGCInvokesConcurrent",
  "-Djava.awt.headless=true",
  "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
];

/** The arguments of `java` for one of Kafka's main classes. */
export function javaCommand(heapFlags, main, ...args) {
  return [...heapFlags, ...JVM, "-cp", kafkaJars().classPath, main, ...args];
}

export class KafkaNodes extends Nodes {
  #clusterId = `K${randomBytes(16).toString("base64url").slice(1)}`;
  #formatted = new Set();

  async format(id) {
    await super.format(id);
    const tool = this.#java(id, "kafka.tools.StorageTool", "format", "-t", this.#clusterId, "-c", this.#configure(id));
    const [code] = await once(tool, "exit");
    if (code !== 0) throw new Error(`cannot format Kafka's storage:\n${this.logTail(id)}`);
    this.#formatted.add(id);
  }

  /** Resolves when the process runs; it is ready when it answers. */
  async launch(id) {
    if (!this.#formatted.has(id)) await this.format(id);
    this.#java(id, "kafka.Kafka", this.#configure(id));
  }

  logTail(id) {
    return readFileSync(join(this.data, `node-${id}.txt`), "utf8").slice(-2_000);
  }

  #java(id, ...args) {
    const log = openSync(join(this.data, `node-${id}.txt`), "a");
    try {
      return this.spawn(id, "java", javaCommand(["-Xmx1G", "-Xms1G"], ...args), { stdio: ["ignore", log, log] });
    } finally {
      closeSync(log);
    }
  }

  #configure(id) {
    const file = join(this.data, `node-${id}.properties`);
    const { controllerPorts } = this;
    const listeners = { PLAINTEXT: this.ports[id - 1] };
    const settings = nodeSettings({ id, controllerPorts, listeners, data: join(this.data, `node-${id}`) });
    writeSettings(file, { ...settings, ...this.overrides.get(id) });
    return file;
  }
}
