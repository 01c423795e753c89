/** The settings of the image's default command. test/harness/foreign/image.sh runs it. */
import { chmodSync, mkdtempSync, readdirSync, readFileSync, rmdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { addBitnamiStores } from "../../src/node/container-image/bitnami.js";
import { imageSettings } from "../../src/node/container-image/image-settings.js";
import { processConfig } from "../../src/node/process-config.js";
import { readScramUser } from "../../src/cli/image/start-script-emulation.js";
import { insteadOfZooKeeper, ToolArguments } from "../../src/cli/image/tool-arguments.js";
import { containerBroker } from "../../src/cli/connect/container-default-broker.js";
import { checkWritable } from "../../src/node/data-directory-checks.js";
import type { ShellOutput } from "../../src/platform/host/process/run-shell-command.js";
import { exists } from "../../src/platform/host/process/container-file-helpers.js";
import { BrokerSettings } from "../../src/broker/server/broker-settings.js";
import { nodeId } from "../../src/platform/base/branded-id-types.js";
import { Model } from "../controller/coordination/model.js";

const ROOT = join(__dirname, "../..");
const text = (path: string) => readFileSync(join(ROOT, path), "utf8");
const OUTPUTS: Record<string, ShellOutput> = { id: "7\n", silent: "", curl: { wrong: "curl: not found" } };
const load = (environment: Record<string, string>, mounts: readonly string[] = []) =>
  imageSettings({ environment, mounts, exists: () => false, run: (command) => OUTPUTS[command] ?? "10.0.0.1\n" });
const given = (environment: Record<string, string>, mounts: readonly string[] = []) =>
  Object.fromEntries(load(environment, mounts).settings.given());

test("by default the image runs a single node whose controller is reachable only inside its container", () => {
  const { settings, warnings } = load({});
  expect(warnings).toEqual([]);
  expect(processConfig(settings)).toMatchObject({
    nodeId: 1,
    dataDirectory: resolve("/data"),
    controllerListener: { host: "127.0.0.1", port: 9093 },
    listeners: [{ bind: { host: "", port: 9092 }, isDialled: true }],
  });
  const model = new Model();
  model.up(1);
  expect(new BrokerSettings(nodeId(1), settings, () => model.image).number("offsets.topic.replication.factor")).toBe(1);
});

test("a variable changes its own setting and leaves the others", () => {
  expect(given({ KAFKA_NUM_PARTITIONS: "6" })).toEqual({ ...given({}), "num.partitions": "6" });
  expect(given({ KAFKA_BROKER_ID: "7", KAFKA_ADVERTISED_LISTENERS: "PLAINTEXT://a:9093" })).toMatchObject({
    listeners: "PLAINTEXT://:9093,CONTROLLER://127.0.0.1:9094",
    "controller.quorum.voters": "7@127.0.0.1:9094",
  });
  expect(processConfig(load({ KONTIKI_ADVERTISE_DIALLED: "false" }).settings).listeners[0]?.isDialled).toBeUndefined();
});

test("a node that may be one of several gets neither its own quorum nor a lower replication factor", () => {
  const listeners = { KAFKA_LISTENERS: "PLAINTEXT://:9092,CONTROLLER://:9093" };
  expect(() => load(listeners)).toThrow(/is required.*\(KAFKA_CONTROLLER_QUORUM_VOTERS\)/);
  const three = load({ ...listeners, KAFKA_CONTROLLER_QUORUM_VOTERS: "1@a:9093,2@b:9093,3@c:9093" });
  expect(three.settings.number("offsets.topic.replication.factor")).toBe(3);
  const { settings } = load({ KAFKA_DEFAULT_REPLICATION_FACTOR: "3" });
  expect(settings.number("offsets.topic.replication.factor")).toBe(3);
});

test("records go to the mounted volume, and two volumes require KAFKA_LOG_DIRS", () => {
  expect(given({}, ["/", "/bitnami"])["log.dirs"]).toBe(resolve("/bitnami/kafka/data"));
  expect(() => load({}, ["/data", "/var/lib/kafka/data"])).toThrow("set KAFKA_LOG_DIRS");
  expect(given({ KAFKA_LOG_DIRS: "/data" }, ["/data", "/kafka"])["log.dirs"]).toBe(resolve("/data"));
});

test("KAFKA_CREATE_TOPICS is parsed, and invalid entries are rejected", () => {
  expect(load({ KAFKA_CREATE_TOPICS: "a:3:1, b:1:2:compact,c," }).topics).toMatchObject([
    { name: "a", partitions: 3, replicationFactor: 1, configs: [] },
    { name: "b", partitions: 1, replicationFactor: 2, configs: [{ name: "cleanup.policy", value: "compact" }] },
    { name: "c", partitions: -1, replicationFactor: -1 },
  ]);
  const lines = { KAFKA_CREATE_TOPICS: "a:1:1:compact,delete\r\nb:1:1", KAFKA_CREATE_TOPICS_SEPARATOR: "$'\\n'" };
  expect(load(lines).topics).toHaveLength(2);
  for (const wrong of ["a:0:1", "a:x", "a b:1:1", "a:1:1:keep"])
    expect(() => load({ KAFKA_CREATE_TOPICS: wrong })).toThrow(`${wrong} must have the form NAME:PARTITIONS:REPLICAS`);
});

test("Bitnami's users need a password each, which may have quotes", () => {
  const sasl = { KAFKA_CFG_LISTENERS: "SASL_PLAINTEXT://:9092", KAFKA_CLIENT_USERS: "a,b" };
  expect(() => load({ ...sasl, KAFKA_CLIENT_PASSWORDS: "x" })).toThrow("specify a password for each user");
  const { settings, users } = load({ ...sasl, KAFKA_CLIENT_PASSWORDS: 'x,y"\\z' });
  expect(Object.fromEntries(users.map(({ name, password }) => [name, password]))).toEqual({ a: "x", b: 'y"\\z' });
  // PLAIN also authenticates against the users stored in the cluster.
  expect(processConfig(settings).listeners[0]?.security.sasl?.plainUsers).toBeNull();
});

test("a sole voter gives internal topics a replica on each joined broker, or obeys a configured factor", () => {
  const voter = { KAFKA_LISTENERS: "PLAINTEXT://:9092,CONTROLLER://:9093", KAFKA_CONTROLLER_QUORUM_VOTERS: "1@a:9093" };
  const replicasWith = (brokers: number, more = {}) => {
    const model = new Model();
    model.up(...Array.from({ length: brokers }, (_, i) => i + 1));
    const settings = new BrokerSettings(nodeId(1), load({ ...voter, ...more }).settings, () => model.image);
    return (["offsets.topic", "transaction.state.log"] as const).map((topic) =>
      settings.number(`${topic}.replication.factor`),
    );
  };
  expect([1, 2, 3, 4].flatMap((brokers) => replicasWith(brokers))).toEqual([1, 1, 2, 2, 3, 3, 3, 3]);
  expect(replicasWith(1, { KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: "3" })).toEqual([3, 3]);
  expect(replicasWith(1, { KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: "1" })).toEqual([1, 1]);
  expect(replicasWith(1, { KONTIKI_BROKERS_EXPECTED: "3" })).toEqual([3, 3]);
});

test("--zookeeper selects the container's broker only if it names that broker's ZooKeeper", () => {
  const own = { KAFKA_ZOOKEEPER_CONNECT: "zk1:2181,zk2:2181/shop" };
  expect(insteadOfZooKeeper("zk2/shop/", undefined, own)).toContain("this container's broker");
  for (const other of ["zk1:2181", "zk1:2181/test", "zk1:2182/shop", "zk3:2181/shop", ""])
    expect(() => insteadOfZooKeeper(other, undefined, own)).toThrow("use --bootstrap-server");
  expect(() => insteadOfZooKeeper("zk1:2181", undefined, {})).toThrow("use --bootstrap-server");
  expect(() => insteadOfZooKeeper("zk1:2181/shop", "kafka:9092", own)).toThrow("use only --bootstrap-server");
});

test("ineffective Bitnami variables are reported, and an empty KAFKA_TLS_CLIENT_AUTH means required", () => {
  expect(load({ KAFKA_CLIENT_USERS: "a", KAFKA_TLS_CLIENT_AUTH: "required" }).warnings).toEqual([
    expect.stringMatching(/^KAFKA_CLIENT_USERS: .*without a password/),
    expect.stringMatching(/^KAFKA_TLS_CLIENT_AUTH: .*without a certificate/),
  ]);
  const values = new Map([["listeners", "SSL://:9092"]]);
  addBitnamiStores(values, { KAFKA_TLS_CLIENT_AUTH: "" }, () => true);
  expect(values.get("ssl.client.auth")).toBe("required");
});

test.skipIf(process.platform !== "linux")("settings in an inaccessible directory are not treated as absent", () => {
  const folder = mkdtempSync(join(tmpdir(), "kontiki-"));
  const isRoot = process.geteuid?.() === 0; // Root can enter any directory.
  try {
    expect(exists(join(folder, "server.properties"))).toBe(false);
    chmodSync(folder, 0);
    if (isRoot) process.seteuid?.(10_001);
    expect(exists(join(folder, "server.properties"))).toBe(true);
  } finally {
    if (isRoot) process.seteuid?.(0);
    rmdirSync(folder);
  }
});

test("tools reject unsupported operations, and print no password", () => {
  const syntax = { valued: ["topic"], instead: "kontiki topics" };
  expect(new ToolArguments(["--topic=a", "--topic", "b"], syntax).all("topic")).toEqual(["a", "b"]);
  expect(() => new ToolArguments(["--alter"], syntax)).toThrow(/--alter is not supported.*"kontiki topics"/);
  expect(readScramUser('SCRAM-SHA-256=[name="a",password=b=c]')).toMatchObject({ name: "a", password: "b=c" });
  expect(() => readScramUser("SCRAM-SHA-256=[name=a,password=hid,den]")).toThrow(/^(?!.*hid)/);
});

const COMPOSE = "test/harness/foreign/image/compose";
const files = readdirSync(join(ROOT, COMPOSE)).filter((file) => file.endsWith(".yaml"));
type Service = { image: string; ports?: unknown; environment?: string[] | Record<string, unknown> };

test.each(files)("%s is accepted or rejected as docs/reference/image.md says", (file) => {
  const row = text("docs/reference/image.md")
    .split("\n")
    .find((line) => line.includes(file));
  expect(row).toBeDefined();
  const yaml = text(`${COMPOSE}/${file}`).replace(/\$\{\w+:-([^}]*)\}/g, "$1");
  if (/secrets|jaas\.conf|server\.properties/.test(yaml)) return; // These examples need mounted files.
  const services = Object.values((parse(yaml, { merge: true }) as { services: Record<string, Service> }).services);
  for (const { environment = {} } of services.filter(({ ports }) => ports !== undefined)) {
    const pairs = Array.isArray(environment)
      ? environment.map((one) => one.split(/=(.*)/))
      : Object.entries(environment);
    const start = () => load(Object.fromEntries(pairs.map(([name, value]) => [String(name), String(value)])));
    if (/\| nothing +\|$/.test(row ?? "")) expect(start).not.toThrow();
    else expect(start).toThrow(/KAFKA_|KONTIKI_CONTROLLER_ACCEPTS/);
  }
});

test("the Dockerfile matches the released image configuration, and no bundled tool shadows a CLI command", async () => {
  const { CONFIG, APPLETS, DEBIAN_PACKAGES } = (await import(
    pathToFileURL(join(ROOT, "deploy/image-root.mjs")).href
  )) as {
    CONFIG: { Entrypoint: string[]; Cmd: string[]; Env: string[]; User: string };
    APPLETS: string[];
    DEBIAN_PACKAGES: string[];
  };
  const { Entrypoint, Cmd, Env, User } = CONFIG;
  const lines = [`ENTRYPOINT ${JSON.stringify(Entrypoint)}`, `CMD ${JSON.stringify(Cmd)}`, `ENV ${Env.join(" ")}`];
  for (const line of [...lines, `USER ${User}`, ...DEBIAN_PACKAGES]) expect(text("deploy/Dockerfile")).toContain(line);
  // Since Debian 13, /bin is a symbolic link in the base image, and Docker cannot copy a directory over it.
  expect(text("deploy/Dockerfile")).toMatch(/rmdir \/root-files\/bin\n[^]*^FROM gcr.io\/distroless\/cc-debian13$/m);
  const sources = readdirSync(join(ROOT, "src/cli/commands")).map((file) => text(`src/cli/commands/${file}`));
  const commands = [...sources.join("").matchAll(/program\s*\.command\("([\w-]+)/g)].map(([, name]) => name);
  expect(commands).toContain("topics");
  expect(APPLETS.filter((name) => commands.includes(name))).toEqual([]);
});

test("the output of HOSTNAME_COMMAND and similar variables becomes settings, and a failure stops startup", () => {
  expect(
    given({ HOSTNAME_COMMAND: "host", BROKER_ID_COMMAND: "id", RACK_COMMAND: "id", PORT_COMMAND: "curl" }),
  ).toMatchObject({
    "advertised.listeners": "PLAINTEXT://10.0.0.1:9092",
    "node.id": "7",
    "broker.rack": "7",
  });
  const listeners = {
    KAFKA_LISTENERS: "PLAINTEXT://:9092",
    KAFKA_ADVERTISED_LISTENERS: "PLAINTEXT://_{HOSTNAME_COMMAND}:_{PORT_COMMAND}",
    PORT_COMMAND: "id",
  };
  expect(given({ ...listeners, HOSTNAME_COMMAND: "host" })["advertised.listeners"]).toBe("PLAINTEXT://10.0.0.1:7");
  for (const command of ["silent", "curl"])
    expect(() => load({ ...listeners, HOSTNAME_COMMAND: command })).toThrow(
      /HOSTNAME_COMMAND failed.*KAFKA_ADVERTISED_LISTENERS/,
    );
});

test("backslashes in a variable stay literal with a warning, unless declared or unambiguous escapes", () => {
  const password = { KAFKA_SSL_KEY_PASSWORD: "a\\\\\\\\b" };
  expect(given(password)["ssl.key.password"]).toBe("a\\\\\\\\b");
  expect(load(password).warnings).toEqual([expect.stringContaining("KONTIKI_ENVIRONMENT_ESCAPES=true")]);
  expect(load({ ...password, KONTIKI_ENVIRONMENT_ESCAPES: "false" }).warnings).toEqual([]);
  expect(given({ ...password, KONTIKI_ENVIRONMENT_ESCAPES: "true" })["ssl.key.password"]).toBe("a\\\\b");
  const jaas = 'PlainLoginModule required \\ user_a=\\"x\\" \\\n  user_b="y";';
  expect(given({ KAFKA_SASL_JAAS_CONFIG: jaas })["sasl.jaas.config"]).toBe(
    'PlainLoginModule required  user_a="x" user_b="y";',
  );
});

test.each([
  [{}, null],
  [{ KAFKA_PORT: "tcp://10.0.0.1:9092" }, null],
  [{ KAFKA_LISTENERS: "PLAINTEXT://:29092,SSL://:9092" }, null],
  [{ KAFKA_LISTENERS: "CONTROLLER://:9093,SSL://:7001, PLAINTEXT://0.0.0.0:7002" }, "127.0.0.1:7002"],
  [{ KAFKA_CFG_LISTENERS: "Q://:7000,IN://kafka:9092", KAFKA_CFG_CONTROLLER_LISTENER_NAMES: "Q" }, "kafka:9092"],
  [{ KAFKA_ADVERTISED_LISTENERS: "PLAINTEXT://kafka:29092" }, "127.0.0.1:29092"],
])("commands in a container with %j connect to %s", (variables, address) => {
  expect(containerBroker(variables)).toBe(address);
});

test("an unwritable data directory is reported with the user and the remedy, unless there are other disks", () => {
  const obstacle = (path: string) =>
    path.startsWith(resolve("/data"))
      ? ({ code: "EACCES", path: "/data", owner: "0:0", user: "10001:10001" } as const)
      : null;
  const start = (directories: string) => () =>
    checkWritable(processConfig(load({ KAFKA_LOG_DIRS: directories }).settings), obstacle);
  expect(start("/data")).toThrow(/chown -R 10001:10001 (\/data|'\w:\\data')/);
  expect(start("/first,/data")).not.toThrow();
});

test("a data directory below a file, or on a read-only file system, is reported as such", () => {
  const config = (directory: string) => processConfig(load({ KAFKA_LOG_DIRS: directory }).settings);
  expect(() => checkWritable(config(resolve("package.json/logs")))).toThrow(/package\.json is a file/);
  expect(() => checkWritable(config("/data"), (path) => ({ code: "EROFS", path }))).toThrow(/read-only file system/);
});
