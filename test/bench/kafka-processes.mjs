/**
 * Apache Kafka's nodes beside those of processes.mjs, with the flags that its own scripts give the JVM and its default settings. Needs Java, and
 * KAFKA_JARS: a folder with Kafka's jars, such as the `libs` of its download.
 */
import { execFileSync, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { openSync } from "node:fs";
import { join, resolve } from "node:path";
import { nodeSettings, writeSettings } from "../node-files.mjs";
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
  return [...heapFlags, ...JVM, "-cp", resolve(process.env.KAFKA_JARS ?? ".", "*"), main, ...args];
}

export class KafkaNodes extends Nodes {
  #clusterId = `K${randomBytes(16).toString("base64url").slice(1)}`;
  #formatted = new Set();

  /** Resolves when the process runs; it is ready when it answers. */
  async launch(id) {
    const config = this.#configure(id);
    const log = openSync(join(this.data, `node-${id}.txt`), "a");
    const java = (...args) => javaCommand(["-Xmx1G", "-Xms1G"], ...args);
    if (!this.#formatted.has(id)) {
      const format = java("kafka.tools.StorageTool", "format", "-t", this.#clusterId, "-c", config);
      execFileSync("java", format, { stdio: ["ignore", log, log] });
      this.#formatted.add(id);
    }
    this.children.set(id, spawn("java", java("kafka.Kafka", config), { stdio: ["ignore", log, log] }));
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
