/**
 * A node's settings with ZooKeeper coordination: a broker file for Apache Kafka 3.9 starts with one additional line,
 * and quorum settings are reported as not applicable.
 */
import { describe, expect, test } from "vitest";
import { processConfig, type ZooKeeperNodeConfig } from "../../src/node/process-config.js";
import { readProperties } from "../../src/node/properties.js";
import { readSettings, type SettingsReport } from "../../src/node/settings.js";

type Given = Readonly<Record<string, string>>;

const ON_ZOOKEEPER: Given = {
  "kontiki.coordination": "zookeeper",
  "broker.id": "1",
  "zookeeper.connect": "zk1:2181,zk2:2182/prod/kontiki",
  listeners: "PLAINTEXT://b1:9092",
  "log.dirs": "data",
};
const IN_A_QUORUM: Given = {
  "node.id": "1",
  "process.roles": "broker,controller",
  "controller.quorum.voters": "1@localhost:9093",
  "controller.listener.names": "CONTROLLER",
  listeners: "PLAINTEXT://:9092,CONTROLLER://:9093",
  "log.dirs": "data",
};

const read = (given: Given): SettingsReport => readSettings(new Map(Object.entries(given)));
function config(more: Given = {}, without: readonly string[] = []): ZooKeeperNodeConfig {
  const given = Object.entries({ ...ON_ZOOKEEPER, ...more }).filter(([name]) => !without.includes(name));
  const node = processConfig(readSettings(new Map(given)).settings);
  if (node.coordinator !== "zookeeper") throw new Error("that is a node of a quorum");
  return node;
}

describe("a broker on ZooKeeper", () => {
  test("needs an id, a listener, a log directory and the ensemble, but no quorum settings", () => {
    expect(read(ON_ZOOKEEPER).warnings).toEqual([]);
    expect(config()).toMatchObject({
      nodeId: 1,
      roles: { broker: true, controller: false },
      zookeeper: {
        servers: [
          { host: "zk1", port: 2181 },
          { host: "zk2", port: 2182 },
        ],
        chroot: "/prod/kontiki",
        sessionMs: 18_000,
        inFlightMax: 10,
      },
      batched: true,
      interBrokerListener: "PLAINTEXT",
      rpc: { listen: { host: "b1", port: 0 }, advertised: { host: "b1", port: 0 } },
    });
    expect(config({ "node.id": "7" }, ["broker.id"]).nodeId).toBe(7);
    expect(config({ "zookeeper.connect": "zk" }).zookeeper).toMatchObject({
      servers: [{ host: "zk", port: 2181 }],
      chroot: "",
    });
  });

  test.each(["zookeeper", "ZooKeeper", "ZOOKEEPER", " Zookeeper "])("is selected by the spelling %j", (written) => {
    const { settings } = read({ ...ON_ZOOKEEPER, "kontiki.coordination": written });
    expect(settings.coordinator).toBe("zookeeper");
    expect(settings.text("kontiki.coordination")).toBe("zookeeper");
  });

  test("uses Kafka's settings", () => {
    const node = config({
      "zookeeper.session.timeout.ms": "6000",
      "zookeeper.max.in.flight.requests": "100",
      "kontiki.zookeeper.batch": "false",
    });
    expect(node.zookeeper).toMatchObject({ sessionMs: 6_000, inFlightMax: 100 });
    expect(node.batched).toBe(false);
  });

  test("reports missing required settings", () => {
    expect(() => config({}, ["zookeeper.connect"])).toThrow(/^zookeeper\.connect is required: host:port of each/);
    expect(() => config({}, ["broker.id"])).toThrow("node.id is required");
    // In Kafka, -1 lets ZooKeeper assign a broker id.
    expect(() => config({ "broker.id": "-1" })).toThrow("node.id is required");
    expect(() => config({ "zookeeper.connect": "zk1:2181/a,zk2:2181/a" })).toThrow(/^zookeeper\.connect=zk1.*write /);
  });

  test("the file of an Apache Kafka 3.9 broker starts with one additional line", () => {
    const { settings, warnings } = readSettings(readProperties(`${KAFKA_FILE}kontiki.coordination=zookeeper\n`).values);
    expect(processConfig(settings)).toMatchObject({
      coordinator: "zookeeper",
      nodeId: 0,
      zookeeper: { servers: [{ host: "localhost", port: 2181 }], sessionMs: 18_000 },
    });
    expect(warnings.filter((one) => one.startsWith("zookeeper."))).toEqual([
      "zookeeper.connection.timeout.ms: has no effect in Kontiki, ignored",
    ]);
  });
});

describe("the address at which controllers reach the broker", () => {
  const CONTROL = {
    listeners: "PLAINTEXT://b1:9092,CONTROLLER://:9090",
    "control.plane.listener.name": "controller",
  };

  test("is the control plane listener, which does not serve clients", () => {
    const node = config(CONTROL);
    expect(node.rpc).toEqual({ listen: { host: "", port: 9090 }, advertised: { host: "", port: 9090 } });
    expect(node.listeners.map((one) => one.name)).toEqual(["PLAINTEXT"]);
    const told = { "advertised.listeners": "PLAINTEXT://b1:9092,CONTROLLER://b1.example.com:19090" };
    expect(config({ ...CONTROL, ...told }).rpc.advertised).toEqual({ host: "b1.example.com", port: 19_090 });
  });

  test("defaults to the host of the inter-broker listener, with an ephemeral port", () => {
    const inner = {
      listeners: "INNER://10.0.0.1:9091,OUTER://0.0.0.0:9092",
      "advertised.listeners": "INNER://b1.internal:9091,OUTER://b1.example.com:9092",
      "listener.security.protocol.map": "INNER:PLAINTEXT,OUTER:PLAINTEXT",
      "inter.broker.listener.name": "INNER",
    };
    expect(config(inner).rpc).toEqual({
      listen: { host: "10.0.0.1", port: 0 },
      advertised: { host: "b1.internal", port: 0 },
    });
  });

  test("may be neither an undefined listener nor the inter-broker listener", () => {
    expect(() => config({ "control.plane.listener.name": "CONTROL" })).toThrow(
      "control.plane.listener.name: CONTROL is not in listeners: add CONTROL://host:port there",
    );
    expect(() => config({ ...CONTROL, "inter.broker.listener.name": "CONTROLLER" })).toThrow(
      "inter.broker.listener.name: CONTROLLER is not among the broker's listeners",
    );
  });
});

describe("settings of the other coordinator", () => {
  test("quorum settings combined with ZooKeeper are rejected in one line that says what to remove", () => {
    const refusal = (more: Given): string => {
      try {
        read({ ...ON_ZOOKEEPER, ...more });
      } catch (error) {
        return (error as Error).message;
      }
      return "";
    };
    expect(refusal({ "process.roles": "broker,controller" })).toBe(
      "process.roles: remove it, because kontiki.coordination=zookeeper does not use a controller quorum",
    );
    expect(refusal({ "process.roles": "controller", "controller.quorum.voters": "1@a:1" })).toBe(
      "process.roles, controller.quorum.voters: remove them, because kontiki.coordination=zookeeper does not use a controller quorum",
    );
    expect(refusal({ "kontiki.quorum.size": "3" })).toMatch(/^kontiki\.quorum\.size: remove it/);
    expect(refusal({ "process.roles": "broker", "controller.quorum.voters": "" })).toBe("");
  });

  test("other controller settings are ignored with ZooKeeper", () => {
    const others = {
      "controller.listener.names": "C",
      "metadata.log.dir": "/m",
      "broker.session.timeout.ms": "9000", // zookeeper.session.timeout.ms applies instead.
      "broker.heartbeat.interval.ms": "2000",
    };
    expect(read({ ...ON_ZOOKEEPER, ...others }).warnings).toEqual(
      Object.keys(others).map((name) => `${name}: has no effect in Kontiki, ignored`),
    );
  });

  test.each([
    { "zookeeper.set.acl": "true" },
    { "zookeeper.ssl.client.enable": "true" },
    { "zookeeper.ssl.keystore.location": "/k" },
    { "zookeeper.ssl.some.new.name": "x" },
    { "zookeeper.clientCnxnSocket": "org.apache.zookeeper.ClientCnxnSocketNetty" },
  ] as readonly Given[])("a ZooKeeper security setting prevents startup, unless ZooKeeper is not used: %j", (more) => {
    expect(() => read({ ...ON_ZOOKEEPER, ...more })).toThrow(/not supported yet|unknown setting, and ignoring it/);
    const { warnings } = read({ ...IN_A_QUORUM, "zookeeper.connect": "zk:2181", ...more });
    expect(warnings).toHaveLength(2);
    for (const warning of warnings) expect(warning).toMatch(/ignored$/);
  });

  test("ZooKeeper security settings with default values are accepted", () => {
    const harmless = { "zookeeper.set.acl": "false", "zookeeper.ssl.protocol": "TLSv1.2" };
    expect(read({ ...ON_ZOOKEEPER, ...harmless }).warnings).toEqual([]);
  });

  test("a node with a Raft quorum ignores leftover ZooKeeper settings, even misspelt ones", () => {
    const left = {
      "zookeeper.connect": "zk:2181",
      "zookeeper.conect": "zk:2181",
      "zookeeper.session.timeout.ms": "soon",
      "control.plane.listener.name": "NONE",
    };
    const { settings, warnings } = read({ ...IN_A_QUORUM, ...left });
    expect(warnings).toEqual([
      "zookeeper.connect: has no effect in Kontiki, ignored",
      "zookeeper.conect: unknown setting, ignored",
      "zookeeper.session.timeout.ms: has no effect in Kontiki, ignored",
      "control.plane.listener.name: has no effect in Kontiki, ignored",
    ]);
    expect(settings.coordinator).toBe("raft");
    expect(settings.given().filter(([name]) => name.startsWith("zookeeper."))).toEqual([]);
  });

  test("if the coordination mode is not set, the error explains both options", () => {
    const { "kontiki.coordination": _, ...kafkas } = ON_ZOOKEEPER;
    expect(() => read(kafkas)).toThrow(
      /^zookeeper\.connect=zk1.*: nodes store the metadata themselves.*controller\.quorum\.voters=.*; or keep ZooKeeper with kontiki\.coordination=zookeeper$/,
    );
    expect(() => read({ ...kafkas, "kontiki.coordination": "zookeper" })).toThrow(
      /^kontiki\.coordination=zookeper: must be one of raft, zookeeper$/,
    );
  });
});

/** What Apache Kafka 3.9 ships for a broker on ZooKeeper, without its comments. */
const KAFKA_FILE = `broker.id=0
num.network.threads=3
num.io.threads=8
socket.send.buffer.bytes=102400
socket.receive.buffer.bytes=102400
socket.request.max.bytes=104857600
log.dirs=/tmp/kafka-logs
num.partitions=1
num.recovery.threads.per.data.dir=1
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
log.retention.hours=168
log.retention.check.interval.ms=300000
zookeeper.connect=localhost:2181
zookeeper.connection.timeout.ms=18000
group.initial.rebalance.delay.ms=0
`;
