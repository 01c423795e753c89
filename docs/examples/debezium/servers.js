// Starts a disposable PostgreSQL server and a Kafka Connect worker on free loopback ports.
import { randomUUID } from "node:crypto";
import { chownSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { directory, freePort, run, serve, until } from "./processes.js";

// Debian and Ubuntu do not put PostgreSQL's server programs on the PATH.
const DEBIAN = "/usr/lib/postgresql";
const searchPath = [
  ...process.env.PATH.split(delimiter),
  ...(existsSync(DEBIAN) ? readdirSync(DEBIAN).map((version) => join(DEBIAN, version, "bin")) : []),
];
const find = (program) => searchPath.map((path) => join(path, program)).find(existsSync);
const succeeds = (promise) => promise.then(() => true).catch(() => false);

export function checkPrerequisites() {
  const missing = ["java", "mvn", "initdb", "postgres", "psql"].filter((program) => !find(program));
  if (missing.length === 0) return;
  throw new Error(
    `cannot find ${missing.join(", ")}: install Java 17 or later, Maven and PostgreSQL. On Debian:\n` +
      "  sudo apt-get install default-jre-headless maven postgresql",
  );
}

export async function startPostgres() {
  const home = join(directory, "postgres");
  const password = randomUUID();
  mkdirSync(home, { mode: 0o700 });
  writeFileSync(join(home, "password"), password);

  // PostgreSQL does not run as root, so root starts it as the user "nobody".
  const user = process.getuid?.() === 0 ? { uid: 65534, gid: 65534 } : null;
  if (user) for (const path of [home, join(home, "password")]) chownSync(path, user.uid, user.gid);
  // Variables such as PGHOSTADDR and PGSERVICE are not inherited, because they could select another database.
  const env = { PATH: process.env.PATH, LC_ALL: "C", PGDATA: join(home, "data"), PGPASSWORD: password };
  const options = { ...user, env, cwd: home };
  await run(
    find("initdb"),
    ["-U", "postgres", "-E", "UTF8", "-A", "scram-sha-256", "--pwfile=password", "-N"],
    options,
  );

  const port = await freePort();
  const address = ["-h", "127.0.0.1", "-p", String(port)];
  const settings = ["--wal_level=logical", "--unix_socket_directories="];
  serve(find("postgres"), [...address, ...settings], { ...options, killSignal: "SIGQUIT" });

  const sql = (statement) => run(find("psql"), [...address, "-U", "postgres", "-XAtc", statement], { env });
  await until("PostgreSQL", () => succeeds(sql("SELECT 1")));
  return { port, password, sql };
}

export async function downloadConnect() {
  await run("mvn", ["--quiet", "--batch-mode", "-f", join(import.meta.dirname, "pom.xml"), `-Doutput=${directory}`]);
}

/** Returns a function that calls the worker's REST API. */
export async function startConnect(brokers) {
  const url = `http://127.0.0.1:${await freePort()}`;
  const properties = [
    readFileSync(join(import.meta.dirname, "worker.properties"), "utf8"),
    `bootstrap.servers=${brokers.join(",")}`,
    `listeners=${url}`,
    "plugin.path=plugins",
  ];
  writeFileSync(join(directory, "worker.properties"), properties.join("\n"));
  const jvm = ["-Xmx512m", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", `-Djava.io.tmpdir=${directory}`];
  const main = "org.apache.kafka.connect.cli.ConnectDistributed";
  serve("java", [...jvm, "-cp", "libs/*", main, "worker.properties"], { killSignal: "SIGKILL" });

  async function request(method, path, body) {
    const headers = { "content-type": "application/json" };
    const response = await fetch(url + path, { method, headers, body: JSON.stringify(body) });
    if (!response.ok) throw new Error(`${method} ${path}: ${await response.text()}`);
    return response.json();
  }
  await until("Kafka Connect", () => succeeds(request("GET", "/health")));
  return request;
}
