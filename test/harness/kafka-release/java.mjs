/** Compiles and runs the Java programs of this directory against the jars of one Kafka version. */
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";

export const HERE = fileURLToPath(new URL(".", import.meta.url));
const OLDEST = "4.3.1";

/** Parses `VERSION [options]` and runs `command` with a temporary directory. Failures exit with 2. */
export async function main(usage, options, command) {
  let work;
  try {
    const { values, positionals } = parseArgs({
      options: { ...options, help: { type: "boolean", short: "h" } },
      allowPositionals: true,
    });
    if (values.help) return console.log(usage);
    if (positionals.length !== 1 || !/^\d+\.\d+\.\d+$/.test(positionals[0]))
      throw new Error(`expected one Kafka version, such as 4.4.0\n\n${usage}`);
    if (positionals[0].localeCompare(OLDEST, "en", { numeric: true }) < 0)
      throw new Error(`the recorder requires Kafka ${OLDEST} or later`);
    work = mkdtempSync(join(tmpdir(), "kontiki-kafka-"));
    await command(positionals[0], values, work);
  } catch (error) {
    console.error(`error: ${error.message}`);
    process.exitCode = 2;
  } finally {
    if (work !== undefined) rmSync(work, { recursive: true, force: true });
  }
}

/** Runs a main class in `work`. Only the sources that it uses are compiled. */
export function runJava(version, work, mainClass, args) {
  const jars = fetchJars(version);
  const classes = join(work, "classes");
  const classPath = [classes, ...jars].join(delimiter);
  const source = ["-encoding", "UTF-8", "-proc:none", "-sourcepath", HERE, join(HERE, `${mainClass}.java`)];
  run(`compiling ${mainClass}.java for Kafka ${version}`, "javac", ["-cp", classPath, "-d", classes, ...source]);
  const flags = ["-XX:TieredStopAtLevel=1", "-Xmx1g", "-Dfile.encoding=UTF-8", "-Duser.language=en"];
  const logging = `-Dorg.slf4j.simpleLogger.defaultLogLevel=${process.env.KAFKA_LOG_LEVEL ?? "off"}`;
  run(`${mainClass}.java`, "java", [...flags, logging, "-cp", classPath, mainClass, ...args], { cwd: work });
}

function fetchJars(version) {
  const cache = join(process.env.XDG_CACHE_HOME || join(homedir(), ".cache"), "kontiki-foreign");
  mkdirSync(cache, { recursive: true });
  const script = '. ./lib.sh; find_servers "$1" || { echo "$why"; exit 1; }';
  run(`downloading Kafka ${version}`, "bash", ["-c", script, "bash", version], {
    cwd: join(HERE, "../foreign"),
    env: { ...process.env, KONTIKI_FOREIGN_CACHE: cache },
  });
  const directory = join(cache, `jars-${version}`);
  return readdirSync(directory)
    .sort()
    .map((name) => join(directory, name));
}

function run(what, command, args, options) {
  const { status, error } = spawnSync(command, args, { stdio: ["ignore", 2, 2], ...options });
  if (error?.code === "ENOENT") throw new Error(`${command} is not installed: this command needs Bash and JDK 17+`);
  if (status !== 0) throw new Error(`${what} failed: ${error?.message ?? "see the output above"}`);
}
