/** What Bitnami's init container and image do in a pod: fill in the settings, format the folder once, and run Apache Kafka. */
import { execFileSync, spawn } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { CLUSTER_ID, inPod, PASSWORDS, POD_FILE } from "./bitnami.mjs";

const { POD_NAME, POD_NAMESPACE, MIN_ID } = process.env;
const JAVA = "/opt/java/bin/java";
const FLAGS = [
  "-Xmx384m",
  "-XX:+UseSerialGC",
  "-XX:TieredStopAtLevel=1",
  "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
];
const run = (...words) => [...FLAGS, "-cp", "/opt/kafka/slf4j-simple-1.7.36.jar:/opt/kafka/*", ...words];

const id = Number(MIN_ID) + Number(POD_NAME.split("-").at(-1));
const host = `${POD_NAME}.${POD_NAME.replace(/\d+$/, "headless")}.${POD_NAMESPACE}.svc.cluster.local`;
writeFileSync(POD_FILE, inPod(readFileSync("/configmaps/server.properties", "utf8"), id, host));
if (!existsSync("/bitnami/kafka/data/meta.properties")) {
  const users = ["user1", "shop"].flatMap((user) => [
    "--add-scram",
    `SCRAM-SHA-512=[name=${user},password=${PASSWORDS[user]}]`,
  ]);
  const format = run("kafka.tools.StorageTool", "format", "--config", POD_FILE, "--cluster-id", CLUSTER_ID, ...users);
  execFileSync(JAVA, format, { stdio: "inherit" });
}
const kafka = spawn(JAVA, run("kafka.Kafka", POD_FILE), { stdio: "inherit" });
process.on("SIGTERM", () => kafka.kill("SIGTERM"));
kafka.on("close", (code) => process.exit(code ?? 1));
