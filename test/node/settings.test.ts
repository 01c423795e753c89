/**
 * A node's settings: a file for Apache Kafka starts a node, but a typo or an unsupported security setting prevents
 * startup.
 */
import { describe, expect, test } from "vitest";
import { nodeConfig } from "../../src/node/config.js";
import { readProperties, settingsOfEnvironment } from "../../src/node/properties.js";
import { isSettingName, nearestSetting, readSettings } from "../../src/node/settings.js";

const MINIMAL = {
  "node.id": "1",
  "process.roles": "broker,controller",
  "controller.quorum.voters": "1@localhost:9093",
  "controller.listener.names": "CONTROLLER",
  listeners: "PLAINTEXT://:9092,CONTROLLER://:9093",
  "log.dirs": "data",
};
const read = (more: Readonly<Record<string, string>>) => readSettings(new Map(Object.entries({ ...MINIMAL, ...more })));
const config = (more: Readonly<Record<string, string>>, without: readonly string[] = []) => {
  const given = new Map(Object.entries({ ...MINIMAL, ...more }));
  for (const name of without) given.delete(name);
  return nodeConfig(readSettings(given).settings);
};

const environment = (variables: Readonly<Record<string, string | undefined>>) =>
  Object.fromEntries(
    settingsOfEnvironment(variables, { isSetting: isSettingName, nearest: nearestSetting }).map(({ name, value }) => [
      name,
      value,
    ]),
  );

describe("properties", () => {
  test("comments, separators, continuation lines and escapes are parsed as in Java", () => {
    const text = [
      "# a comment \\",
      "! another",
      "a=1",
      "b : 2",
      "c 3",
      "d=x\\",
      "   y",
      "e=",
      "f\\:g=h=i",
      "u=\\u0041\\t.",
      "  a = 4 ",
      "win\r",
    ].join("\n");
    expect([...readProperties(text).values]).toEqual([
      ["a", "4 "],
      ["b", "2"],
      ["c", "3"],
      ["d", "xy"],
      ["e", ""],
      ["f:g", "h=i"],
      ["u", "A\t."],
      ["win", ""],
    ]);
  });

  test("environment variables use KAFKA_ names, with __ for _ and ___ for -, and non-settings are skipped", () => {
    expect(
      environment({
        KAFKA_NODE_ID: "7",
        KAFKA_HEAP_OPTS: "-Xmx1G",
        PATH: "/bin",
        KONTIKI_ACKS_DURABLE: "true",
        KAFKA_LOG_DIRS: undefined,
      }),
    ).toEqual({ "node.id": "7", "kontiki.acks.durable": "true" });
    const found = settingsOfEnvironment(
      { KAFKA_A__B_C___D: "x" },
      { isSetting: (name) => name === "a_b.c-d", nearest: () => null },
    );
    expect(found).toEqual([{ name: "a_b.c-d", value: "x", variable: "KAFKA_A__B_C___D" }]);
  });

  test("a variable with a typo is treated as a setting, and so is any that Bitnami's image would accept", () => {
    const given = environment({
      KAFKA_AUTO_CREATE_TOPIC_ENABLE: "false",
      KAFKA_CFG_NUM_PARTITIONS: "7",
      KAFKA_CFG_NO_SUCH_THING: "1",
    });
    expect(given).toEqual({ "auto.create.topic.enable": "false", "num.partitions": "7", "no.such.thing": "1" });
    expect(() => read(given)).toThrow("did you mean auto.create.topics.enable?");
  });

  test("other programs' variables do no harm", () => {
    const others = [
      "BROKERS",
      "BROKER",
      "BROKER_URL",
      "BROKER_IP",
      "TOPIC",
      "TOPICS",
      "GROUP_ID",
      "CLIENT_ID",
      "HOST",
      "HOSTS",
      "PORT",
      "URL",
      "SERVERS",
      "BOOTSTRAP_SERVERS",
      "USERNAME",
      "PASSWORD",
      "SSL",
      "SASL_MECHANISM",
      "SERVICE_HOST",
      "SERVICE_PORT",
      "PORT_9092_TCP",
      "PORT_9092_TCP_ADDR",
      "HOME",
      "VERSION",
      "HEAP_OPTS",
      "OPTS",
      "JMX_PORT",
      "LOG4J_OPTS",
      "DEBUG",
      "CLUSTER_ID",
      "REST_PROXY",
      "ACKS",
      "RETRIES",
      "FETCH_MIN_BYTES",
    ];
    expect(environment(Object.fromEntries(others.map((name) => [`KAFKA_${name}`, "x"])))).toEqual({});
  });
});

describe("names and values", () => {
  test("a typo prevents startup, and the error suggests the intended name", () => {
    expect(() => read({ "min.insync.replica": "2" })).toThrow("did you mean min.insync.replicas?");
  });

  test.each([
    ["ssl.keystore.locaton", "ssl.keystore.location"],
    ["sasl.enabled.mechanism", "sasl.enabled.mechanisms"],
    ["authorizer.clas.name", "authorizer.class.name"],
    ["listener.name.plaintext.ssl.trustore.location", "listener.name.plaintext.ssl.truststore.location"],
  ])("a typo in a security setting prevents startup: %s", (typed, meant) => {
    expect(() => read({ [typed]: "x" })).toThrow(`${typed}: no such setting; did you mean ${meant}?`);
  });

  test("an unknown name that may concern security prevents startup, and is not called a planned feature", () => {
    expect(() => read({ "ssl.some.new.name": "x" })).toThrow("ssl.some.new.name: unknown setting, and ignoring it");
  });

  test("any other unknown name causes one warning", () => {
    expect(read({ "com.example.plugin.colour": "blue" }).warnings).toEqual([
      "com.example.plugin.colour: unknown setting, ignored",
    ]);
  });

  test("all problems are reported together, one per line, with passwords hidden", () => {
    expect(() => read({ "num.partitions": "many", "auto.create.topics.enable": "maybe" })).toThrow(
      /num\.partitions=many: must be a whole number\nauto\.create\.topics\.enable=maybe: must be true or false/,
    );
    expect(() => read({ "ssl.key.password": "secret-word", "num.partitions": "many" })).toThrow(
      expect.not.objectContaining({ message: expect.stringContaining("secret-word") as string }),
    );
  });

  test.each([
    { "listener.name.ssl.ssl.engine.factory.class": "com.example.Engine" },
    { "ssl.provider": "BCFIPS" },
    { "create.topic.policy.class.name": "com.example.NoPublicTopics" },
  ])("an unsupported security setting prevents startup: %j", (more) => {
    expect(() => read(more as Readonly<Record<string, string>>)).toThrow("not supported yet");
  });

  test("security settings with harmless values are accepted", () => {
    expect(
      read({
        "ssl.client.auth": "none",
        "sasl.enabled.mechanisms": "GSSAPI",
        "authorizer.class.name": "",
        "ssl.enabled.protocols": "TLSv1.2,TLSv1.3",
        "ssl.keystore.type": "JKS",
      }).warnings,
    ).toEqual([]);
  });

  test("security variables are detected even without an exact setting name, but foreign passwords are not", () => {
    const given = {
      KAFKA_LISTENER_NAME_EXTERNAL_SSL_KEYSTORE_LOCATION: "k",
      KAFKA_AUTHORIZER_CLASS_NAME: "a",
      KAFKA_ALLOW_EVERYONE_IF_NO_ACL_FOUND: "false",
      KAFKA_SASL_USERNAME: "me",
      KAFKA_SASL_PASSWORD: "secret",
    };
    expect(Object.keys(environment(given))).toEqual([
      "listener.name.external.ssl.keystore.location",
      "authorizer.class.name",
      "allow.everyone.if.no.acl.found",
    ]);
  });
});

test.each([
  [{ "max.connections.per.ip": "0" }, "rejects every client"],
  [{ "max.connections.per.ip": "0", "max.connections.per.ip.overrides": "127.0.0.1:9" }, null],
])("settings that contradict each other are rejected: %o", (given, wrong) => {
  if (wrong === null) expect(() => read(given)).not.toThrow();
  else expect(() => read(given)).toThrow(wrong);
});

test("inverted compaction lag limits are reported but allowed, because earlier builds started with them", () => {
  const given = { "log.cleaner.min.compaction.lag.ms": "6", "log.cleaner.max.compaction.lag.ms": "5" };
  expect(read(given).warnings).toEqual([
    "log.cleaner.min.compaction.lag.ms (6) must be at most log.cleaner.max.compaction.lag.ms (5)",
  ]);
});

describe("settings of one listener", () => {
  test("override the global settings, and per-mechanism settings override both", () => {
    const { settings } = read({
      listeners: "PLAINTEXT://:9092,CONTROLLER://:9093,INTERNAL.A://:9094",
      "max.connections": "100",
      "listener.name.internal.a.max.connections": "5",
      "listener.name.internal.max.connections": "6",
      "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,INTERNAL.A:PLAINTEXT,INTERNAL:SSL",
    });
    expect(settings.of("INTERNAL.A").number("max.connections")).toBe(5);
    expect(settings.of("INTERNAL").number("max.connections")).toBe(6);
    expect(settings.of("PLAINTEXT").number("max.connections")).toBe(100);
    expect(settings.of("INTERNAL", "PLAIN").number("max.connections")).toBe(6);
    expect(settings.of("INTERNAL").has("max.connections")).toBe(true);
    expect(
      settings
        .of("INTERNAL")
        .with([["listener.name.internal.max.connections", "7"]])
        .number("max.connections"),
    ).toBe(7);
    expect(settings.number("max.connections")).toBe(100);
  });

  test.each([
    ["listener.name.nobody.ssl.client.auth", "none", "unknown listener"],
    ["listener.name.PLAINTEXT.max.connections", "5", "use lower case"],
    ["listener.name.plaintext.num.partitions", "5", "cannot be set for a single listener"],
    ["listener.name.plaintext.plain.ssl.client.auth", "none", "cannot be set for a single listener"],
    ["listener.name.plaintext.ssl.client.auth", "perhaps", "must be one of required"],
    ["listener.name.plaintext.max.connections", "many", "must be a whole number"],
  ])("are checked like any other: %s=%s", (name, value, wrong) => {
    expect(() => read({ [name]: value })).toThrow(wrong);
  });

  test("brokers use the configured inter-broker listener, and contradictions prevent startup", () => {
    const two = {
      listeners: "ONE://:9092,TWO://:9094,CONTROLLER://:9093",
      "listener.security.protocol.map": "ONE:PLAINTEXT,TWO:PLAINTEXT,CONTROLLER:PLAINTEXT",
    };
    expect(config(two).interBrokerListener).toBe("ONE");
    expect(config({ ...two, "inter.broker.listener.name": "two" }).interBrokerListener).toBe("TWO");
    expect(() => config({ ...two, "inter.broker.listener.name": "THREE" })).toThrow("not among the broker's listeners");
    expect(() => config({ ...two, "security.inter.broker.protocol": "SSL" })).toThrow(
      "no listener of this broker uses",
    );
    expect(() =>
      config({ ...two, "inter.broker.listener.name": "TWO", "security.inter.broker.protocol": "SSL" }),
    ).toThrow("remove one of the two settings");
  });
});

describe("node configuration", () => {
  test.each([
    { "listener.security.protocol.map": "PLAINTEXT:SASL_SSL,CONTROLLER:PLAINTEXT" },
    { listeners: "SSL://:9092,CONTROLLER://:9093" },
    { "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:SSL" },
  ])("a listener that lacks what its protocol needs does not fall back to plaintext: %j", (more) => {
    expect(() => config(more as Readonly<Record<string, string>>)).toThrow(/certificate/);
  });

  test("a listener without a mapped protocol is rejected, but the controller listener needs no map", () => {
    expect(() => config({ listeners: "SECURE://:9092,CONTROLLER://:9093" })).toThrow("add SECURE:PLAINTEXT");
    expect(() =>
      config({
        listeners: "SECURE://:9092,CONTROLLER://:9093",
        "listener.security.protocol.map": "SECUER:SSL,CONTROLLER:PLAINTEXT",
      }),
    ).toThrow("add SECURE:PLAINTEXT");
    expect(() => config({ "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT" })).toThrow(
      "add CONTROLLER:PLAINTEXT",
    );
    expect(
      config({ listeners: "PLAINTEXT://:9092,quorum://:9093", "controller.listener.names": "quorum" })
        .controllerListener,
    ).toEqual({ host: "", port: 9093 });
  });

  test("missing required settings are reported", () => {
    for (const name of ["node.id", "process.roles", "controller.quorum.voters", "controller.listener.names"])
      expect(() => config({}, [name])).toThrow(`${name} is required`);
  });

  test("a new node with a voter's settings is told how to become a broker", () => {
    expect(() => config({ "node.id": "4" })).toThrow("To add a broker, set process.roles=broker.");
    expect(config({ "node.id": "4", "process.roles": "broker" }).controllerListener).toBeNull();
  });

  test("constraints between settings are enforced", () => {
    expect(() => config({ "broker.id": "2" })).toThrow("node.id and broker.id differ");
    expect(() => config({ "controller.quorum.voters": "2@localhost:9093" })).toThrow("add node 1 as id@host:port");
    expect(() => config({ "process.roles": "broker" })).toThrow("process.roles does not include controller");
    expect(() => config({ "controller.quorum.voters": "1@a:1,1@b:2" })).toThrow("duplicate id");
    expect(() => config({ listeners: "PLAINTEXT://:9092" })).toThrow(
      "the controller role requires a controller listener",
    );
    expect(() => config({ listeners: "CONTROLLER://:9093" })).toThrow("a broker requires a client listener");
    expect(() => config({ listeners: "PLAINTEXT://:9093,CONTROLLER://:9093" })).toThrow(
      "CONTROLLER has the same port as another listener",
    );
    expect(config({ listeners: "PLAINTEXT://:0,CONTROLLER://:0" }).listeners).toHaveLength(1);
    expect(() => config({ listeners: "PLAINTEXT://:99999,CONTROLLER://:9093" })).toThrow("not a port");
    expect(() => config({ "advertised.listeners": "OTHER://h:1" })).toThrow("OTHER is not in listeners");
    expect(() => config({ "advertised.listeners": "PLAINTEXT://0.0.0.0:9092" })).toThrow(
      "clients cannot connect to 0.0.0.0",
    );
    expect(() => config({ "inter.broker.listener.name": "OTHER" })).toThrow("not among the broker's listeners");
    expect(config({ "log.dirs": "a,b" }).dataDirectories).toEqual(["a", "b"]);
    expect(() => config({ "log.dirs": "a,a/b" })).toThrow("a/b is inside a");
  });

  test("the file of an Apache Kafka 4.3 broker starts a node", () => {
    const { settings } = readSettings(readProperties(KAFKA_FILE).values);
    const node = nodeConfig(settings);
    expect(node).toMatchObject({
      nodeId: 3,
      roles: { broker: true, controller: true },
      interBrokerListener: "INTERNAL",
      rack: "eu-1a",
      dataDirectory: "/var/lib/kafka/data",
    });
    expect(node.voters.map((voter) => voter.id)).toEqual([1, 2, 3]);
    expect(node.listeners.map((one) => `${one.advertised.name} ${one.advertised.host}:${one.advertised.port}`)).toEqual(
      ["INTERNAL kafka-3.internal:9092", "EXTERNAL kafka-3.example.com:19092"],
    );
    expect(settings.number("log.retention.hours")).toBe(72);
  });
});

const KAFKA_FILE = `
############################# Server Basics #############################
process.roles=broker,controller
node.id=3
controller.quorum.voters=1@kafka-1:9093,2@kafka-2:9093,3@kafka-3:9093
controller.listener.names=CONTROLLER
listeners=INTERNAL://0.0.0.0:9092,EXTERNAL://0.0.0.0:19092,CONTROLLER://0.0.0.0:9093
advertised.listeners=INTERNAL://kafka-3.internal:9092,EXTERNAL://kafka-3.example.com:19092
inter.broker.listener.name=INTERNAL
listener.security.protocol.map=INTERNAL:PLAINTEXT,EXTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT
broker.rack=eu-1a
num.network.threads=3
num.io.threads=8
socket.send.buffer.bytes=102400
socket.receive.buffer.bytes=102400
socket.request.max.bytes=104857600
queued.max.requests=500
log.dirs=/var/lib/kafka/data
num.partitions=6
num.recovery.threads.per.data.dir=2
default.replication.factor=3
min.insync.replicas=2
offsets.topic.replication.factor=3
offsets.topic.num.partitions=50
transaction.state.log.replication.factor=3
transaction.state.log.min.isr=2
share.coordinator.state.topic.replication.factor=3
share.coordinator.state.topic.min.isr=2
log.flush.interval.messages=10000
log.flush.interval.ms=1000
log.retention.hours=72
log.retention.bytes=1073741824
log.segment.bytes=1073741824
log.retention.check.interval.ms=300000
log.cleaner.dedupe.buffer.size=134217728
message.max.bytes=1048588
replica.fetch.max.bytes=1048576
replica.lag.time.max.ms=30000
replica.socket.timeout.ms=30000
num.replica.fetchers=2
unclean.leader.election.enable=false
auto.create.topics.enable=false
auto.leader.rebalance.enable=true
leader.imbalance.check.interval.seconds=300
delete.topic.enable=true
controlled.shutdown.enable=true
compression.type=producer
log.message.timestamp.type=CreateTime
group.initial.rebalance.delay.ms=3000
group.min.session.timeout.ms=6000
group.max.session.timeout.ms=1800000
offsets.retention.minutes=10080
connections.max.idle.ms=600000
max.connections.per.ip=1000
metadata.log.segment.bytes=1073741824
broker.heartbeat.interval.ms=2000
broker.session.timeout.ms=9000
background.threads=10
metric.reporters=
confluent.support.metrics.enable=false
`;
