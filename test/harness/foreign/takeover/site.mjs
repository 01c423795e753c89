/** One cluster's folders, settings and ports, on which Apache Kafka and Kontiki run in turn. It ends only what it started. */
import "../../../no-profile.mjs";
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { closeSync, mkdirSync, readdirSync, readFileSync } from "node:fs";
import { connect } from "node:net";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { writeSettings } from "../../../node-files.mjs";
import { openLogFile } from "../../../node-logs.mjs";
import { ended, freeRow, pause, until } from "../nodes.mjs";

const MAIN = resolve(import.meta.dirname, "../../../../dist/main.js");
const HOST = "127.0.0.1";
const SMALL_JVM = ["-Xmx384m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"];
const SECURITY = "org.apache.kafka.common.security";
/** So that a row sees snapshots, cleaning and retention within seconds, and needs little room. */
const PROMPT = {
  "metadata.log.max.record.bytes.between.snapshots": 4_096,
  "log.retention.check.interval.ms": 1_000,
  "log.flush.start.offset.checkpoint.interval.ms": 500,
  "log.initial.task.delay.ms": 500, // Before 3.8 it is always 30 s.
  "log.index.size.max.bytes": 262_144,
  "log.cleaner.backoff.ms": 300,
  "log.cleaner.dedupe.buffer.size": 4_194_304,
};

/** A dash in front would be an option. */
const uuid = () => `K${randomBytes(16).toString("base64url").slice(1)}`;

/** The logger comes first, since older versions bring another one. */
export function classPath(version) {
  const folder = join(process.env.KONTIKI_FOREIGN_CACHE, `jars-${version}`);
  return `${join(folder, "slf4j-simple-1.7.36.jar")}:${folder}/*`;
}

/**
 * @typedef {object} Shape
 * @property {string} version      of Apache Kafka
 * @property {boolean} [zooKeeper]
 * @property {string} [chroot]
 * @property {number} [transactionVersion]
 * @property {number} [brokers]
 * @property {number} [controllers] nodes that are no brokers
 * @property {number} [folders]     of each broker
 * @property {boolean} [dynamic]    the voters are in the metadata log, and not in the settings
 * @property {boolean} [jks]        users and controllers connect by TLS, with JKS stores
 * @property {object} [settings]    beside the usual ones
 * @property {boolean} [hasDefaults] Kafka's own intervals and sizes
 * @property {string[]} [features]  for the clients, beside those of the version
 * @property {string[]} [jvm]       the flags of Kafka's servers
 */
export class Site {
  #nodes = new Map();
  #children = [];
  #zooKeeper = null;
  #isClosed = false;

  /** @param {Shape} shape */
  static async create(folder, shape) {
    const site = new Site();
    const { brokers = 1, controllers = 0 } = shape;
    site.folder = folder;
    site.brokers = Array.from({ length: brokers }, (_, i) => i + 1);
    site.voters = controllers === 0 ? site.brokers : Array.from({ length: controllers }, (_, i) => i + 101);
    site.ids = [...new Set([...site.voters, ...site.brokers])];
    site.firstPort = await freeRow(1 + 3 * site.ids.length);
    mkdirSync(folder, { recursive: true });
    site.configure(shape);
    return site;
  }

  configure(shape, ids = this.ids) {
    this.shape = shape;
    for (const id of ids) writeSettings(this.config(id), this.#settings(id));
  }

  config = (id) => join(this.folder, `server-${id}.properties`);
  address = (id, listener) => `${HOST}:${this.firstPort + 1 + 3 * this.ids.indexOf(id) + ["PLAINTEXT", "USERS", "CONTROLLER"].indexOf(listener)}`; // prettier-ignore
  servers = (listener = "PLAINTEXT") => this.brokers.map((id) => this.address(id, listener)).join(",");
  zooKeeperAddress = () => `${HOST}:${this.firstPort}${this.shape.chroot ?? ""}`;
  quorum = () => this.voters.map((id) => `${id}@${this.address(id, "CONTROLLER")}`).join(",");

  logDirs(id) {
    const count = this.brokers.includes(id) ? (this.shape.folders ?? 1) : 1;
    return Array.from({ length: count }, (_, i) => join(this.folder, `node-${id}`, `data${i === 0 ? "" : i + 1}`));
  }

  get features() {
    const { version, zooKeeper, settings = {}, features = [] } = this.shape;
    const release = parseFloat(version);
    return [
      ...(zooKeeper || release >= 3.5 ? ["scram"] : []),
      ...(release >= 3 ? ["list-transactions"] : []),
      ...(release >= 4 ? ["consumer-protocol"] : []),
      ...(settings["inter.broker.protocol.version"] === "2.7" ? [] : ["topic-ids"]),
      ...features,
    ];
  }

  #settings(id) {
    const { zooKeeper, dynamic, hasDefaults, settings } = this.shape;
    const [isBroker, isVoter] = [this.brokers.includes(id), !zooKeeper && this.voters.includes(id)];
    const listeners = (names) => names.map((name) => `${name}://${this.address(id, name)}`).join(",");
    const forClients = isBroker ? ["PLAINTEXT", "USERS"] : [];
    const replicas = Math.min(3, this.brokers.length);
    return {
      ...(zooKeeper
        ? {
            "broker.id": id,
            "zookeeper.connect": this.zooKeeperAddress(),
            "zookeeper.session.timeout.ms": 10_000,
            "zookeeper.connection.timeout.ms": 60_000,
            "authorizer.class.name": "kafka.security.authorizer.AclAuthorizer",
          }
        : {
            "node.id": id,
            "process.roles": [isBroker && "broker", isVoter && "controller"].filter(Boolean).join(","),
            "controller.listener.names": "CONTROLLER",
            ...(dynamic
              ? { "controller.quorum.bootstrap.servers": this.quorum().replaceAll(/\d+@/g, "") }
              : { "controller.quorum.voters": this.quorum() }),
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
          }),
      listeners: listeners([...forClients, ...(isVoter ? ["CONTROLLER"] : [])]),
      "listener.security.protocol.map": `PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT${zooKeeper ? "" : ",CONTROLLER:PLAINTEXT"}`,
      ...(isBroker && { "advertised.listeners": listeners(forClients), "inter.broker.listener.name": "PLAINTEXT" }),
      ...(isBroker && this.#logins()),
      "super.users": "User:ANONYMOUS",
      ...(this.shape.jks && this.#tlsSettings()),
      "log.dirs": this.logDirs(id).join(","),
      // With the hours alone, Kafka 3.6 itself deletes old records of this cluster, while it describes no limit.
      [parseFloat(this.shape.version) < 3.9 ? "log.retention.ms" : "log.retention.hours"]: -1,
      ...(!hasDefaults && PROMPT),
      "auto.create.topics.enable": false,
      "group.initial.rebalance.delay.ms": 0,
      "min.insync.replicas": Math.min(2, replicas),
      "offsets.topic.num.partitions": 3,
      "offsets.topic.replication.factor": replicas,
      "transaction.state.log.num.partitions": 2,
      "transaction.state.log.replication.factor": replicas,
      "transaction.state.log.min.isr": Math.min(2, replicas),
      ...settings,
    };
  }

  /** No store type is set: JKS is Kafka's default. */
  #tlsSettings() {
    return {
      "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,USERS:SASL_SSL,CONTROLLER:SSL",
      "listener.name.controller.ssl.client.auth": "required",
      "ssl.keystore.location": join(this.folder, "keystore.jks"),
      "ssl.keystore.password": "store-secret",
      "ssl.key.password": "key-secret",
      "ssl.truststore.location": join(this.folder, "truststore.jks"),
      "ssl.truststore.password": "store-secret",
      "super.users": "User:ANONYMOUS;User:CN=node",
    };
  }

  async #createStores() {
    const certificate = join(this.folder, "node.der");
    const keytool = (store, ...words) => {
      const common = ["-alias", "node", "-storetype", "JKS", "-storepass", "store-secret", "-noprompt"];
      return ended(this.#spawn("keytool", "keytool", [...words, ...common, "-keystore", join(this.folder, store)]));
    };
    const subject = ["-dname", "CN=node", "-ext", `SAN=ip:${HOST}`];
    await keytool("keystore.jks", "-genkeypair", "-keyalg", "RSA", "-keypass", "key-secret", ...subject);
    await keytool("keystore.jks", "-exportcert", "-file", certificate);
    await keytool("truststore.jks", "-importcert", "-file", certificate);
  }

  #logins() {
    const modules = this.features.includes("scram")
      ? Object.fromEntries([256, 512].map((bits) => [`SCRAM-SHA-${bits}`, "scram.ScramLoginModule required"]))
      : { PLAIN: 'plain.PlainLoginModule required user_alice="the same as before"' };
    const each = Object.entries(modules).map(([mechanism, module]) => [
      `listener.name.users.${mechanism.toLowerCase()}.sasl.jaas.config`,
      `${SECURITY}.${module};`,
    ]);
    return { "sasl.enabled.mechanisms": Object.keys(modules).join(","), ...Object.fromEntries(each) };
  }

  /** Its output goes to the file NAME.out, as far as it is not piped. */
  #spawn(name, command, words, { isPiped = false } = {}) {
    if (this.#isClosed) throw new Error("the site is closed");
    const log = openLogFile(join(this.folder, `${name}.out`));
    const child = spawn(command, words, { stdio: isPiped ? ["pipe", "pipe", log] : ["ignore", log, log] });
    closeSync(log);
    this.#children.push(child);
    return child.setMaxListeners(0); // Each command of the clients watches for its end.
  }

  #java(name, words, flags = SMALL_JVM) {
    const quiet = ["-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-Dzookeeper.jmx.log4j.disable=true"];
    return this.#spawn(name, "java", [...flags, ...quiet, "-cp", classPath(this.shape.version), ...words]);
  }

  /** Runs one of Kafka's tools to its end. */
  tool(name, ...words) {
    return ended(this.#java(name, [`org.apache.kafka.tools.${name}`, ...words.map(String)], ["-Xmx512m"]));
  }

  /** Formats the folders, or starts ZooKeeper. */
  async prepare() {
    if (this.shape.jks) await this.#createStores();
    return this.shape.zooKeeper ? this.startZooKeeper() : this.format(this.ids, uuid());
  }

  async format(ids, clusterId) {
    const initial = this.voters.map((id) => `${id}@${this.address(id, "CONTROLLER")}:${uuid()}`).join(",");
    for (const id of ids) {
      const voters = this.voters.includes(id) ? ["--initial-controllers", initial] : ["--no-initial-controllers"];
      const words = [
        "format",
        `--cluster-id=${clusterId}`,
        "-c",
        this.config(id),
        ...(this.shape.dynamic ? voters : []),
        ...(this.shape.transactionVersion ? [`--feature=transaction.version=${this.shape.transactionVersion}`] : []),
      ];
      await ended(this.#java(`kafka-${id}`, ["kafka.tools.StorageTool", ...words]));
    }
  }

  startZooKeeper() {
    if (this.#zooKeeper !== null) return;
    const file = join(this.folder, "zookeeper.properties");
    const address = { clientPort: this.firstPort, clientPortAddress: HOST, "admin.enableServer": false, "4lw.commands.whitelist": "dump" }; // prettier-ignore
    writeSettings(file, { dataDir: join(this.folder, "zookeeper"), ...address, snapCount: 200, preAllocSize: 1_024 });
    this.#zooKeeper = this.#java("zookeeper", ["org.apache.zookeeper.server.ZooKeeperServerMain", file]);
  }

  /** While ZooKeeper has the session of a killed broker, that one does not start, and a dry run takes it for running. */
  awaitBrokersGone() {
    return until(90, "ZooKeeper has no brokers", async () => {
      await pause(200);
      // ZooKeeper 3.5 fails to close a connection that arrives while it starts.
      const socket = connect({ port: this.firstPort, host: HOST, signal: AbortSignal.timeout(5_000) });
      socket.write("dump");
      return /Sessions with Ephemerals \(0\)/.test((await socket.toArray()).join(""));
    });
  }

  async stopZooKeeper(signal = "SIGTERM") {
    if (this.#zooKeeper !== null) await stop(this.#zooKeeper, signal);
    this.#zooKeeper = null;
  }

  startKafka(ids = this.shape.zooKeeper ? this.brokers : this.ids) {
    for (const id of ids)
      this.#nodes.set(id, this.#java(`kafka-${id}`, ["kafka.Kafka", this.config(id)], this.shape.jvm));
  }

  startKontiki(ids = this.ids) {
    for (const id of ids)
      this.#nodes.set(id, this.#spawn(`kontiki-${id}`, process.execPath, [MAIN, "node", "--config", this.config(id)]));
  }

  /** All at the same time, but in an orderly stop the controllers wait for the brokers. */
  async stopNodes(signal, { inTurn = false, only = this.ids } = {}) {
    const nodes = this.#nodes;
    this.#nodes = new Map([...nodes].filter(([id]) => !only.includes(id)));
    const brokers = inTurn ? this.brokers.map((id) => [id]) : [this.brokers];
    for (const ids of signal === "SIGKILL" ? [this.ids] : [...brokers, this.ids])
      await Promise.all(
        ids.filter((id) => only.includes(id) && nodes.has(id)).map((id) => stop(nodes.get(id), signal)),
      );
  }

  /** Fails as soon as a node ends that nobody has stopped. */
  watching(work) {
    const exits = [...this.#nodes].map(async ([id, child]) => {
      await ended(child, true);
      if (this.#nodes.get(id) !== child) return work;
      throw new Error(`node ${id} has ended with ${child.exitCode ?? child.signalCode}`);
    });
    return Promise.race([work, ...exits]);
  }

  /** Runs a command of the product. @returns its exit code and all that it has printed */
  async kontiki(...words) {
    const child = spawn(process.execPath, [MAIN, ...words], { stdio: ["ignore", "pipe", "pipe"] });
    this.#children.push(child);
    let text = "";
    for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => (text += chunk));
    const code = await new Promise((done) => child.once("close", done));
    return { code, text };
  }

  /** Starts Clients.java. @returns a function that gives it a command, and resolves to its answer */
  clients() {
    const properties = {
      servers: this.servers(),
      secured: this.servers("USERS"),
      replicas: Math.min(3, this.brokers.length),
      features: this.features.join(","),
      began: Date.now(),
      ...(this.shape.jks && { truststore: join(this.folder, "truststore.jks") }),
      "org.slf4j.simpleLogger.defaultLogLevel": "error",
    };
    const flags = Object.entries(properties).map(([name, value]) => `-D${name}=${value}`);
    const words = [...SMALL_JVM, ...flags, "-cp", process.env.KONTIKI_TAKEOVER_CLIENTS, "Clients"];
    const child = this.#spawn("clients", "java", words, { isPiped: true });
    const answers = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
    return async (command) => {
      child.stdin.write(`${command}\n`);
      const { value = "failed: the clients have ended" } = await this.watching(answers.next());
      if (!value.startsWith("done ")) throw new Error(`${command.split(" ")[0]} ${value}`);
      return value.slice("done ".length);
    };
  }

  /** The last lines of each process, for a failure's message. */
  tail(count = 6) {
    const lines = (name) => readFileSync(join(this.folder, name), "utf8").trimEnd().split("\n").filter((line) => !/^\s+at /.test(line)); // prettier-ignore
    const names = readdirSync(this.folder).filter((name) => name.endsWith(".out"));
    return names.flatMap((name) => [`${name}:`, ...lines(name).slice(-count)].map((line) => line.slice(0, 400))).join("\n"); // prettier-ignore
  }

  async close() {
    this.#isClosed = true;
    this.#nodes = new Map();
    await Promise.all(this.#children.map((child) => stop(child, "SIGKILL")));
  }
}

async function stop(child, signal) {
  child.kill(signal);
  await until(400, `process ${child.pid} ends`, () => child.exitCode !== null || child.signalCode !== null);
}
