/** Three combined nodes, of a build or of Apache Kafka. They are told where they are and to keep three replicas, and nothing else. */
import { randomBytes } from "node:crypto";
import { closeSync, openSync } from "node:fs";
import { join } from "node:path";
import { ended, freeRow } from "../foreign/nodes.mjs";
import { nodeSettings, writeSettings } from "../../node-files.mjs";
import { launch } from "./processes.mjs";
import { NODES } from "./schedule.mjs";

/** The heap and collector of Kafka's start script, and log lines that begin with their time. */
const JAVA = [
  "java",
  "-Xmx1G",
  "-XX:+UseG1GC",
  "-XX:MaxGCPauseMillis=20",
  "-Dorg.slf4j.simpleLogger.showDateTime=true",
  "-Dorg.slf4j.simpleLogger.dateTimeFormat=yyyy-MM-dd'T'HH:mm:ss.SSSXXX",
];

export const logOf = (folder, id) => join(folder, `node-${id}.log`);

/** @param system `{ main }` of a build, or `{ jars }` of Apache Kafka. @returns the nodes, which may not answer yet */
export async function startNodes(folder, { main, jars }) {
  const first = await freeRow(2 * NODES.length);
  const controllerPorts = NODES.map((_, i) => first + NODES.length + i);
  const clusterId = `K${randomBytes(16).toString("base64url").slice(1)}`; // A dash in front would be an option.
  const start = async (id, i) => {
    const [config, data] = [join(folder, `node-${id}.properties`), join(folder, "data", `node-${id}`)];
    const settings = nodeSettings({ id, controllerPorts, listeners: { PLAINTEXT: first + i }, data });
    delete settings["group.initial.rebalance.delay.ms"];
    writeSettings(config, settings);
    const log = openSync(logOf(folder, id), "a");
    const stdio = ["ignore", log, log];
    const java = (...words) => launch([...JAVA, "-cp", join(jars, "*"), ...words], stdio);
    if (jars !== undefined) await ended(java("kafka.tools.StorageTool", "format", "-t", clusterId, "-c", config));
    const child =
      jars === undefined
        ? launch([process.execPath, main, "node", "--config", config], stdio)
        : java("kafka.Kafka", config);
    closeSync(log);
    return { id, address: `127.0.0.1:${first + i}`, data, child };
  };
  return Promise.all(NODES.map(start));
}
