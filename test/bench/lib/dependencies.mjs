/** Apache Kafka's jars and librdkafka, fetched and cached by the same functions as for the foreign client tests. */
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join, resolve } from "node:path";

/** Calls a function of lib.sh, and returns the variable that it sets. */
function fetchWith(shellFunction, variable, packages) {
  const cache = resolve(
    process.env.KONTIKI_FOREIGN_CACHE ??
      join(process.env.XDG_CACHE_HOME ?? join(homedir(), ".cache"), "kontiki-foreign"),
  );
  mkdirSync(cache, { recursive: true });
  const script = `. ./lib.sh; ${shellFunction} >&2 || { echo "$why"; exit 1; }; echo "$${variable}"`;
  const { status, stdout, error } = spawnSync("bash", ["-c", script], {
    cwd: join(import.meta.dirname, "../../harness/foreign"),
    env: { ...process.env, KONTIKI_FOREIGN_CACHE: cache },
    stdio: ["ignore", "pipe", "inherit"],
    encoding: "utf8",
  });
  if (status !== 0) throw new Error(`${error?.message ?? stdout.trim()}. This benchmark needs ${packages}`);
  return stdout.trim();
}

let kafka;

/** KAFKA_JARS names a directory to use instead of the pinned version, such as `libs` of a Kafka download. */
export function kafkaJars() {
  if (kafka !== undefined) return kafka;
  const needs = "JDK 17 or later and Maven (Debian: apt-get install default-jdk-headless maven)";
  const directory = resolve(process.env.KAFKA_JARS ?? dirname(fetchWith("find_jars", "jars", needs)));
  const names = existsSync(directory) ? readdirSync(directory) : [];
  const version = names.map((name) => /^kafka-clients-(.+)\.jar$/.exec(name)?.[1]).find(Boolean);
  if (version === undefined) throw new Error(`${directory} has no kafka-clients jar: correct or unset KAFKA_JARS`);
  return (kafka = { classPath: join(directory, "*"), version });
}

/** Returns the `versions` of a result file, and fetches Kafka if the run uses it. */
export const kafkaVersions = (isUsed) => (isUsed ? { "Apache Kafka": kafkaJars().version } : {});

/** Returns a Python interpreter that has confluent-kafka. */
export const librdkafkaPython = () =>
  process.env.PYTHON ?? fetchWith("find_librdkafka", "python", "Python 3 (Debian: apt-get install python3-venv)");
