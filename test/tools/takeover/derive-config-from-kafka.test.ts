/**
 * Kafka's settings, both as shipped and as customized, are converted to the takeover's settings and then to the node's.
 */
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer, type Server } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { createServer as createTlsServer } from "node:tls";
import { afterAll, describe, expect, onTestFinished, test } from "vitest";
import { inWorld } from "../../../src/cli/run-cluster-command.js";
import { nodeConfig } from "../../../src/node/config.js";
import { checkDirectories } from "../../../src/node/data-directory-checks.js";
import { imageSettings, imageSource } from "../../../src/node/container-image/image-settings.js";
import { loadSettings, settingsSource, type SettingsSource } from "../../../src/node/load-settings.js";
import type { TakeoverState } from "../../../src/node/kafka-migration-marker-file.js";
import { allDirectories, newRecord, writeRecord } from "../../../src/tools/takeover/state-file.js";
import { cameLater, prepareTakeover, readVoters } from "../../../src/tools/takeover/derive-config-from-kafka.js";
import { checkCertificates } from "../../../src/tools/takeover/settings/check-certificate-compatibility.js";
import { checkNetwork } from "../../../src/tools/takeover/settings/network-checks.js";
import { oldClientNotes } from "../../../src/tools/takeover/settings/old-client-warnings.js";
import type { Findings, TakeoverReport, TakeoverSetup } from "../../../src/tools/takeover/types.js";
import { Authority, type Identity, pkcs12 } from "../../protocol/security/certificates.js";

const root = mkdtempSync(join(tmpdir(), "kontiki-takeover-")).replaceAll("\\", "/");
afterAll(() => rmSync(root, { recursive: true, force: true }));

const DATE = "#\n#Mon Jan 05 10:00:00 UTC 2026\n";
const onZooKeeper = (id: number) => `${DATE}version=0\nbroker.id=${id}\ncluster.id=c\n`;
const onKraft = (id: number) => `${DATE}version=1\nnode.id=${id}\ncluster.id=c\n`;

function write(path: string, text: string): string {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
  return path;
}

let sites = 0;

/** `@` in the settings stands for the site's directory. Kafka's log directory is `@/data`. */
function site(meta: string | null, settings: string, environment: Record<string, string> = {}) {
  const at = `${root}/${sites++}`;
  const save = (text: string) => write(`${at}/server.properties`, text.replaceAll("@/", `${at}/`));
  const file = save(settings);
  if (meta !== null) write(`${at}/data/meta.properties`, meta);
  return {
    at,
    save,
    source: settingsSource(file, environment),
    node: () => nodeConfig(loadSettings(file, environment).settings),
  };
}

const prepare = (source: SettingsSource, voters?: string) =>
  inWorld((world) => prepareTakeover(world, source, { voters: voters ? readVoters(voters, "") : undefined }));

async function record(setup: TakeoverSetup, state: TakeoverState = "done"): Promise<void> {
  for (const { from, into } of allDirectories(setup))
    for (const path of [into, `${from}/kontiki`]) mkdirSync(path, { recursive: true });
  await inWorld(async (world) => writeRecord(world.disk, { ...(await newRecord(world, setup, "c")), state }));
}

/** Also checks that a start has the settings which the takeover has validated. */
async function takenOver(meta: string | null, settings: string, voters?: string) {
  const place = site(meta, settings);
  const prepared = await prepare(place.source, voters);
  await record(prepared.setup);
  expect(place.node().settings.given()).toEqual(prepared.config.settings.given());
  checkDirectories(place.node());
  return { ...place, ...prepared };
}

const ZOOKEEPER = "log.dirs=@/data\nzookeeper.connect=localhost:2181\n";
const SHIPPED_2_8 = `broker.id=0
num.network.threads=3
socket.request.max.bytes=104857600
num.recovery.threads.per.data.dir=1
offsets.topic.replication.factor=1
log.retention.hours=168
${ZOOKEEPER}zookeeper.connection.timeout.ms=18000
group.initial.rebalance.delay.ms=0
`;
const KRAFT = `process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://:9092,CONTROLLER://:9093
controller.listener.names=CONTROLLER
log.dirs=@/data
`;
const VOTER = "controller.quorum.voters=1@localhost:9093\n";
const THREE = "1@a:9095,2@b:9095,3@c:9095";
const SASL = `listeners=IN://:9092
listener.security.protocol.map=IN:SASL_PLAINTEXT
inter.broker.listener.name=IN
sasl.enabled.mechanisms=PLAIN
sasl.mechanism.inter.broker.protocol=PLAIN
`;

test("a migrated broker counts as KRaft, although its meta.properties has the ZooKeeper format", async () => {
  const origin = async (settings: string) => {
    const { at, source } = site(onZooKeeper(1), settings);
    mkdirSync(`${at}/data/__cluster_metadata-0`);
    return (await prepare(source)).setup.origin;
  };
  expect([await origin(KRAFT + VOTER), await origin(ZOOKEEPER)]).toEqual(["kraft", "zookeeper"]);
});

describe("a broker on ZooKeeper", () => {
  test("becomes a quorum of one on loopback, with the file that Kafka ships", async () => {
    const { at, setup, config, notes } = await takenOver(onZooKeeper(0), SHIPPED_2_8);
    expect(setup).toMatchObject({ origin: "zookeeper", nodeId: 0, isQuorumAssumed: true });
    expect(setup.kafkaSettings["zookeeper.connect"]).toBe("localhost:2181");
    expect(config).toMatchObject({
      dataDirectories: [join(at, "data/kontiki")],
      controllerListener: { host: "127.0.0.1" },
      listeners: [{ name: "PLAINTEXT", bind: { host: "", port: 9092 } }],
    });
    expect(notes).toEqual([]);
  });

  test("chooses a port that neither its settings nor another program uses", async () => {
    const settings = `${ZOOKEEPER}listeners=PLAINTEXT://:9777\nkontiki.http.listener=:12777\n`;
    const first = (await prepare(site(onZooKeeper(1), settings).source)).config.controllerListener?.port;
    expect(first).toBeGreaterThan(12_777);
    const other = createServer();
    await new Promise<void>((resolve) => other.listen(first, "127.0.0.1", resolve));
    const second = await prepare(site(onZooKeeper(1), settings).source).finally(() => other.close());
    expect(second.config.controllerListener?.port).toBeGreaterThan(first ?? 0);
  });

  test.each(["", "broker.id=-1\nreserved.broker.max.id=1000\n"])(
    "takes its id from its log directory with %j",
    async (id) => {
      expect((await takenOver(onZooKeeper(1001), ZOOKEEPER + id)).config.nodeId).toBe(1001);
    },
  );

  test("keeps the addresses and limits from settings that Kafka has removed", async () => {
    const old = `host.name=10.0.0.1\nport=9192\nadvertised.host.name=kafka\nlog.message.timestamp.difference.max.ms=5
log.message.format.version=2.8\ninter.broker.protocol.version=2.8\nzookeeper.set.acl=true
authorizer.class.name=kafka.security.auth.SimpleAclAuthorizer\nlog.dir=@/data\nzookeeper.connect=zk:2181\n`;
    const { config, notes } = await takenOver(onZooKeeper(1), old);
    expect(config.listeners).toMatchObject([
      { bind: { host: "10.0.0.1", port: 9192 }, advertised: { host: "kafka", port: 9192 } },
    ]);
    expect(config.settings.text("log.message.timestamp.before.max.ms")).toBe("5");
    expect(config).toMatchObject({ access: { allowsUnruled: false }, exposure: null });
    expect(notes.join("\n")).toMatch(/log\.message\.format\.version is no longer a setting/);
  });

  test.each([
    ["stays closed beside a new listener", undefined, "127.0.0.1"],
    ["becomes that of the controllers if it has the voter's port", THREE, "a"],
  ])("serves no client on its control plane, which %s", async (_, voters, host) => {
    const plane = `listeners=CONTROLLER://a:9095,PLAINTEXT://:9092\ncontrol.plane.listener.name=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT\n`;
    const { config } = await takenOver(onZooKeeper(1), ZOOKEEPER + plane, voters);
    expect(config.listeners.map(({ name }) => name)).toEqual(["PLAINTEXT"]);
    expect(config.controllerListener?.host).toBe(host);
  });

  test.each([
    [2, { broker: true, controller: true }, { host: "", port: 9095 }],
    [4, { broker: true, controller: false }, null],
  ])("with --voters, node %i has its roles", async (id, roles, controllerListener) => {
    const { config, setup } = await takenOver(onZooKeeper(id), ZOOKEEPER, THREE);
    expect(config).toMatchObject({ roles, controllerListener });
    expect(setup.isQuorumAssumed).toBeUndefined();
  });

  test("that runs Kontiki loses its coordination settings", async () => {
    const own = "version=1\ncluster.id=c\nnode.id=1\n";
    const { setup } = await takenOver(own, `${ZOOKEEPER}broker.id=1\nkontiki.coordination=zookeeper\n`);
    expect(setup).toMatchObject({ origin: "kontiki-zookeeper", roles: { controller: true } });
  });
});

describe("a KRaft node", () => {
  test.each([VOTER, "controller.quorum.bootstrap.servers=localhost:9093\n"])(
    "needs no changes to its Kafka settings with %j",
    async (line) => {
      const { setup } = await takenOver(onKraft(1), KRAFT + line);
      expect(setup).toMatchObject({ origin: "kraft", overlay: {}, voters: [{ id: 1, port: 9093 }] });
    },
  );

  test("gets a Kontiki directory inside each of Kafka's log directories", async () => {
    const more = "log.dirs=@/data,@/more\nmetadata.log.dir=@/meta\ncordoned.log.dirs=@/more\n";
    const { at, config } = await takenOver(onKraft(1), KRAFT + VOTER + more);
    expect(config.dataDirectories).toEqual([join(at, "data/kontiki"), join(at, "more/kontiki")]);
    expect(config.metadataDirectory).toBe(join(at, "meta/kontiki"));
  });
});

describe("what is rejected before anything is written", () => {
  test.each([
    ["another node's folder", onZooKeeper(2), `${ZOOKEEPER}broker.id=1`, "", /belongs to node 2/],
    ["an empty folder", null, SHIPPED_2_8, "", /nothing to take over in .*data/],
    [
      "an authorizer of Java",
      onZooKeeper(1),
      `${ZOOKEEPER}authorizer.class.name=x.Ranger`,
      "",
      /would not start.*Ranger/,
    ],
    ["a policy of Java", onZooKeeper(1), `${ZOOKEEPER}create.topic.policy.class.name=x.P`, "", /less secure/],
    ["Kerberos", onZooKeeper(1), `${ZOOKEEPER}${SASL}sasl.enabled.mechanisms=GSSAPI`, "", /Kerberos/],
    ["an open controller beside logins", onZooKeeper(1), ZOOKEEPER + SASL, THREE, /accepts=PLAINTEXT if only/],
    ["two lists of voters", onKraft(1), KRAFT + VOTER, THREE, /--voters differs/],
    [
      "a folder inside Kafka's",
      onKraft(1),
      `${KRAFT + VOTER}log.dirs=@/data/x\nkontiki.takeover.from=@/data`,
      "",
      /overlap/,
    ],
  ])("%s", async (_, meta, settings, voters, message) => {
    await expect(prepare(site(meta, settings).source, voters)).rejects.toThrow(message);
  });

  test("the setting suggested for an unauthenticated controller listener makes the takeover pass", async () => {
    const users = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="a";';
    const settings = `${ZOOKEEPER}${SASL}listener.name.in.plain.sasl.jaas.config=${users}
kontiki.controller.accepts=PLAINTEXT`;
    const { refusals, config } = await takenOver(onZooKeeper(1), settings, THREE);
    expect(refusals).toEqual([]);
    expect(config.voters.map(({ id }) => id)).toEqual([1, 2, 3]);
    expect(config.listeners[0]?.security.sasl?.plainUsers).toEqual(new Map([["ann", "a"]]));
  });

  test("a JAAS file that cannot be read, since its users would be locked out", async () => {
    const jaas = `${root}/jaas.conf`;
    const { source } = site(onZooKeeper(1), ZOOKEEPER + SASL, {
      KAFKA_OPTS: `-Djava.security.auth.login.config=${jaas}`,
    });
    expect((await prepare(source)).refusals).toMatchObject([{ code: "jaas-file" }]);
    write(jaas, 'KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="a"; };');
    const { refusals, config } = await prepare(source);
    expect(refusals).toEqual([]);
    expect(config.listeners[0]?.security.sasl?.plainUsers).toEqual(new Map([["ann", "a"]]));
  });
});

describe("next to Kafka's log directory, with separate settings", () => {
  const OWN = `${KRAFT + VOTER}log.dirs=@/node\nkontiki.takeover.from=@/data\nkontiki.takeover.settings=@/kafka.properties\n`;
  const bitnami = (client: string) => `listeners=CLIENT://:9092,INTERNAL://:9094,CONTROLLER://:9093
advertised.listeners=CLIENT://advertised-address-placeholder:9092
listener.security.protocol.map=CLIENT:${client},INTERNAL:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT
process.roles=controller,broker\ncontroller.listener.names=CONTROLLER\ninter.broker.listener.name=INTERNAL
log.dir=/bitnami/kafka/data\nlog.retention.hours=-1\n`;

  test.each([
    ["PLAINTEXT", []],
    ["SASL_PLAINTEXT", [{ code: "weaker-listener" }]],
    ["SSL", [{ code: "weaker-listener" }]],
  ])("an open listener replaces a Kafka listener that used %s", async (protocol, expected) => {
    const { at, source } = site(onKraft(1), OWN);
    write(`${at}/kafka.properties`, bitnami(protocol));
    const { setup, refusals } = await prepare(source);
    expect(refusals).toMatchObject(expected);
    expect(setup.folders).toEqual([{ from: join(at, "data"), into: join(at, "node") }]);
    expect(setup.kafkaSettings["log.retention.hours"]).toBe("-1");
  });

  test.each([
    [null, "false", true],
    [null, "true", false],
    [onKraft(1), "false", false],
  ])(
    "a node counts as added later if it has no Kafka directory and does not bootstrap (%#)",
    async (meta, found, is) => {
      const { at, source } = site(meta, `${OWN}kontiki.quorum.found=${found}`);
      write(`${at}/kafka.properties`, bitnami("PLAINTEXT"));
      expect(await inWorld((world) => cameLater(world, source))).toBe(is);
    },
  );
});

test.each([
  ["apache/kafka without variables", onKraft(1), {}],
  [
    "cp-kafka on ZooKeeper",
    onZooKeeper(1),
    { KAFKA_BROKER_ID: "1", KAFKA_ZOOKEEPER_CONNECT: "zk:2181", KAFKA_ADVERTISED_LISTENERS: "PLAINTEXT://kafka:29092" },
  ],
  ["Bitnami's on ZooKeeper, with a generated id", onZooKeeper(1001), { KAFKA_CFG_ZOOKEEPER_CONNECT: "zk:2181" }],
])("the image starts after a takeover of %s", async (_, meta, variables) => {
  const { at } = site(meta, "");
  const environment = { ...variables, KAFKA_LOG_DIRS: `${at}/data`, CLUSTER_ID: "c", KONTIKI_TAKEOVER: "true" };
  const container = { environment, mounts: [], exists: () => false };
  const { setup, config } = await prepare(imageSource(container));
  await record(setup);
  const { settings, warnings } = imageSettings(container);
  expect(settings.given()).toEqual(config.settings.given());
  expect(meta).toContain(`.id=${nodeConfig(settings).nodeId}\n`);
  expect(warnings).toEqual([]);
});

describe("a start after the takeover", () => {
  test("applies the settings that the user has changed since", async () => {
    const { at, save, node } = await takenOver(onZooKeeper(0), SHIPPED_2_8);
    save(`${SHIPPED_2_8}log.dirs=@/data,@/new\nlisteners=OUT://:9192\nlistener.security.protocol.map=OUT:PLAINTEXT`);
    expect(node().dataDirectories).toEqual([join(at, "data/kontiki"), join(at, "new")]);
    expect(node().listeners.map(({ name }) => name)).toEqual(["OUT"]);
    const quorum = `${SHIPPED_2_8}listeners=PLAINTEXT://:9092,CONTROLLER://:9093\ncontroller.quorum.voters=0@a:9093,1@b:9093\n`;
    save(quorum);
    expect(node()).toMatchObject({ controllerListener: { host: "", port: 9093 }, voters: [{ id: 0 }, { id: 1 }] });
    save(`${quorum.replace(/controller\.quorum.*/, "")}authorizer.class.name=kafka.security.authorizer.AclAuthorizer`);
    expect(node).toThrow(/every client that reaches the listener CONTROLLER/);
  });

  test("finds its directory by the Kontiki path too, and in a volume that is mounted elsewhere", async () => {
    const { at, save, node } = await takenOver(onZooKeeper(0), SHIPPED_2_8);
    save(`${SHIPPED_2_8}log.dirs=@/data/kontiki`);
    expect(node().dataDirectory).toBe(join(at, "data/kontiki"));
    checkDirectories(node());
    cpSync(`${at}/data`, `${at}/copy`, { recursive: true });
    save(`${SHIPPED_2_8}log.dirs=@/copy`);
    expect(node().dataDirectory).toBe(join(at, "copy/kontiki"));
  });

  test("finds the other directories when the first disk has failed", async () => {
    const { at, node } = await takenOver(onKraft(1), `${KRAFT + VOTER}log.dirs=@/data,@/more`);
    rmSync(`${at}/data`, { recursive: true });
    expect(node().dataDirectories).toEqual([join(at, "data/kontiki"), join(at, "more/kontiki")]);
  });

  test.each([
    ["begun", /not complete: run "kontiki takeover" again/],
    ["built", /not complete: run "kontiki takeover" again/],
    ["undoing", /run "kontiki takeover undo" again/],
  ] as const)("is rejected in the state %s", async (state, message) => {
    const { setup, node } = await takenOver(onKraft(1), KRAFT + VOTER);
    await record(setup, state);
    expect(() => checkDirectories(node())).toThrow(message);
  });

  test("is rejected if Kafka has run since, unless Kafka's files are being removed", async () => {
    const { at, setup, node } = await takenOver(onKraft(1), KRAFT + VOTER);
    const marks = `${at}/data/replication-offset-checkpoint`;
    write(marks, "0\n2\na 0 5\nb 0 1\n");
    await record(setup);
    write(marks, "0\n2\nb 0 1\na 0 5\n");
    checkDirectories(node());
    write(marks, "0\n2\nb 0 1\na 0 6\n");
    expect(() => checkDirectories(node())).toThrow(/Kafka has run on .* since the takeover/);
    await record(setup, "finishing");
    rmSync(marks);
    checkDirectories(node());
  });

  test.each(["", "null", '{"version":2}'])(
    "is rejected if takeover.json is corrupt or from a later version: %j",
    async (text) => {
      const { at, node } = await takenOver(onKraft(1), KRAFT + VOTER);
      write(`${at}/data/kontiki/takeover.json`, text);
      expect(node).toThrow(/takeover\.json (is corrupt|was written by a later version)/);
    },
  );
});

test("a voter at its broker's port is rejected, and the error names the option", async () => {
  const { source } = site(onZooKeeper(1), "broker.id=1\nlog.dirs=@/data\nzookeeper.connect=zk:2181\n");
  await expect(prepare(source, "1@a:9092,2@b:9092,3@c:9092")).rejects.toThrow(/port 9092.*--voters/);
});

test("a node with the settings of a ZooKeeper-based Kafka suggests the takeover command", () => {
  const { node } = site(onZooKeeper(1), "broker.id=1\nlog.dirs=@/data\nzookeeper.connect=zk:2181\n");
  expect(node).toThrow('run "kontiki takeover" with the settings unchanged');
});

const errorsOf = ({ refusals }: Findings) => refusals.map(({ message }) => message).join("\n");

describe("settings that Kafka ignored", () => {
  const LEFTOVER = "advertised.host.name=old\nadvertised.port=1\n";
  const advertised = async (meta: string, settings: string) =>
    (await takenOver(meta, settings)).config.listeners[0]?.advertised.port;

  test("a Kafka 2 address setting stays ignored, and must be confirmed if the version is unknown", async () => {
    expect(await advertised(onKraft(1), KRAFT + VOTER + LEFTOVER)).toBe(9092);
    const unknown = `${ZOOKEEPER + LEFTOVER}listeners=PLAINTEXT://:9092\n`;
    expect(await advertised(onZooKeeper(1), `${unknown}inter.broker.protocol.version=3.0`)).toBe(9092);
    const line = "advertised.listeners=PLAINTEXT://old:1";
    await expect(advertised(onZooKeeper(1), unknown)).rejects.toThrow(line);
    expect(await advertised(onZooKeeper(1), unknown + line)).toBe(1);
    expect(await advertised(onZooKeeper(1), `${ZOOKEEPER}port=9092`)).toBe(9092);
  });

  test.each(["logs.dir", "ssl.enabled.mechanisms", "ssl.keystore.filename"])("%s stays ignored", async (name) => {
    const { notes } = await takenOver(onKraft(1), `${KRAFT + VOTER + name}=x`);
    expect(notes).toEqual([expect.stringContaining(`${name} is not a setting`)]);
  });

  test.each(["ssl.client.auht", "kontiki.takeover.withou"])("the typo %s is rejected", async (name) => {
    await expect(takenOver(onKraft(1), `${KRAFT + VOTER + name}=1`)).rejects.toThrow("did you mean");
  });

  const containerWith = (variables: Record<string, string>) => ({
    environment: { ...variables, KAFKA_LOG_DIRS: `${site(onZooKeeper(1), "").at}/data` },
    mounts: [],
    exists: () => false,
  });
  const [BITNAMI, APACHE] = [{ KAFKA_CFG_ZOOKEEPER_CONNECT: "zk:2181" }, { KAFKA_ZOOKEEPER_CONNECT: "zk:2181" }];

  test.each([
    [{ ...BITNAMI, KAFKA_LOG_RETENTION_MINUTES: "30" }, /remove it.*set KAFKA_CFG_LOG_RETENTION_MINUTES/],
    [{ ...BITNAMI, KAFKA_LOG_RETENTION_MINUTES: "30", KAFKA_CFG_LOG_RETENTION_MINUTES: "30" }, /^$/],
    [{ ...BITNAMI, KAFKA_LOG_RETENTION_HOURS: "1", KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: "0" }, /^$/],
    [{ ...BITNAMI, KAFKA_LOG_RETENTION_HOURS: "9", KAFKA_CFG_LOG_RETENTION_HOURS: "1" }, /^KAFKA_CFG_LOG_RETENTION_H/],
    [{ ...BITNAMI, KAFKA_MAX_MESSAGE_BYTES: "9000000" }, /rename it to KAFKA_CFG_MESSAGE_MAX_BYTES/],
    [{ ...BITNAMI, KAFKA_ADVERTISED_HOST_NAME: "old" }, /this Kafka ignored it/],
    [{ ...APACHE, KAFKA_CFG_LOG_CLEANUP_POLICY: "compact" }, /set KAFKA_LOG_CLEANUP_POLICY/],
    [{ ...APACHE, KAFKA_LOG_RETENTION_MINUTES: "30", KAFKA_CFG_AUTO_CREATE_TOPICS_ENABLE: "true" }, /^$/],
  ])("the variables %j give the errors %s", async (variables, errors) => {
    expect(errorsOf(await prepare(imageSource(containerWith(variables))))).toMatch(errors);
  });

  test("backslashes in variables are escapes, at later starts too", async () => {
    const container = containerWith({ ...APACHE, KAFKA_SUPER_USERS: "User:O=a\\\\,b" });
    const { setup } = await prepare(imageSource(container));
    await record(setup);
    expect(setup.kafkaSettings["super.users"]).toBe("User:O=a\\,b");
    expect(imageSettings(container).settings.text("super.users")).toBe("User:O=a\\,b");
  });
});

test("PLAIN users that would differ from Kafka's are rejected", async () => {
  expect(errorsOf(await prepare(site(onZooKeeper(1), ZOOKEEPER + SASL).source))).toContain("set KAFKA_OPTS");
  const own = `${KRAFT + VOTER}sasl.enabled.mechanisms=PLAIN\nlistener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT`;
  expect(await prepare(site("version=1\ncluster.id=c\nnode.id=1\n", own).source)).toMatchObject({
    refusals: [],
    isNew: false,
  });
  const file = write(`${root}/users.conf`, 'KafkaServer { PlainLoginModule required user_ann="a"; };');
  const settings = `${ZOOKEEPER + SASL}sasl.jaas.config=PlainLoginModule required user_bob="b";`;
  const { source } = site(onZooKeeper(1), settings, { KAFKA_OPTS: `-Djava.security.auth.login.config=${file}` });
  expect(errorsOf(await prepare(source))).toContain("remove sasl.jaas.config");
});

test("SASL on the controller listener is dropped only on request", async () => {
  const settings = `${KRAFT + VOTER}authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
sasl.mechanism.controller.protocol=PLAIN\nlistener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:`;
  const consent = "kontiki.controller.accepts=PLAINTEXT";
  await expect(takenOver(onKraft(1), `${settings}SASL_PLAINTEXT`)).rejects.toThrow(
    `CONTROLLER:PLAINTEXT with ${consent}`,
  );
  expect((await takenOver(onKraft(1), `${settings}PLAINTEXT\n${consent}`)).config.exposure).toBeNull();
});

describe("the checks of a dry run", () => {
  const authority = Authority.create();
  const intermediate = authority.below("Intermediate");
  const PARTIAL = "kontiki.ssl.partial.chains";
  const inline = (pem: string) => pem.replaceAll("\n", " ");
  const withTls = ({ key, chain }: Identity, more: string) =>
    prepare(
      site(
        onKraft(1),
        `${KRAFT + VOTER}listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SSL\nssl.keystore.key=${inline(key)}
ssl.keystore.certificate.chain=${inline(chain)}\nssl.truststore.certificates=${inline(authority.certificate)}\n${more}`,
      ).source,
    );

  const rsaRoot = Authority.create("RSA root", { key: "rsa" });
  const shared = rsaRoot.issue({ key: "rsa" });
  writeFileSync(`${root}/shared.p12`, pkcs12({ key: shared.key, chain: shared.chain + rsaRoot.certificate }, "secret"));

  test.each([
    ["valid", authority.issue(), "", /^$/],
    [
      "the only one that Kafka trusted in its key store",
      shared,
      `ssl.truststore.certificates=\nssl.truststore.location=${root}/shared.p12\nssl.truststore.password=secret`,
      /every certificate from the same CA/,
    ],
    [
      "trusted by its intermediate",
      intermediate.issue(),
      `ssl.truststore.certificates=${inline(intermediate.certificate)}\n${PARTIAL}=true`,
      /^$/,
    ],
    [
      "from an intermediate without its root",
      intermediate.issue(),
      `ssl.truststore.certificates=${inline(intermediate.certificate)}`,
      /untrusted/,
    ],
    [
      "from the root of a trusted intermediate",
      authority.issue(),
      `ssl.truststore.certificates=${inline(intermediate.certificate)}`,
      /untrusted/,
    ],
    ["for servers only", authority.issue({ purpose: "server" }), "", /not valid for this purpose.*clientAuth/],
    ["for clients only", authority.issue({ purpose: "client" }), "", /would not connect.*not valid for this purpose/],
    ["for another host", authority.issue({ names: ["other"] }), "", /does not match the host name/],
    ["not checked for names", authority.issue({ names: ["other"] }), "ssl.endpoint.identification.algorithm=", /^$/],
    ["not valid yet", authority.issue({ fromHours: 1 }), "", /not valid yet/],
  ])(
    "a certificate that is %s causes an error only if other nodes would reject it",
    async (_, identity, more, errors) => {
      const { config } = await withTls(identity, more);
      const check = (hasPeers: boolean) =>
        checkCertificates(config, { hasPeers, checksNames: true, nowMs: Date.now() });
      expect(errorsOf(await check(true))).toMatch(errors);
      expect(await check(false)).toEqual({ refusals: [], notes: [expect.stringContaining("expires at")] });
    },
  );

  test("a trusted CA without its root needs a decision if clients have certificates", async () => {
    const errors = async (trusted: string, more = "") => {
      const settings = `listener.security.protocol.map=PLAINTEXT:SSL,CONTROLLER:SSL\nssl.client.auth=required
ssl.truststore.certificates=${inline(trusted)}\n${more}`;
      const { config } = await withTls(authority.issue(), settings);
      return errorsOf(await checkCertificates(config, { hasPeers: false, checksNames: true, nowMs: 0 }));
    };
    expect(await errors(intermediate.certificate)).toMatch(/CN=Intermediate.*partial\.chains=true/);
    expect(await errors(intermediate.certificate + authority.certificate)).toBe("");
    for (const choice of [true, false]) expect(await errors(intermediate.certificate, `${PARTIAL}=${choice}`)).toBe("");
  });

  test("a key that fits no cipher suite is rejected on a single node too", async () => {
    const { config } = await withTls(
      authority.issue(),
      "ssl.enabled.protocols=TLSv1.2\nssl.cipher.suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
    );
    expect(errorsOf(await checkCertificates(config, { hasPeers: false, checksNames: true, nowMs: 0 }))).toContain(
      "no TLS handshake",
    );
  });

  async function listening(server: Server): Promise<number> {
    onTestFinished(() => void server.close());
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    return (server.address() as AddressInfo).port;
  }
  const networkErrors = async (prepared: ReturnType<typeof prepare>) =>
    errorsOf(
      await inWorld(async ({ network }) =>
        checkNetwork(network, { ...(await prepared), without: [], isKafkaRunning: true }),
      ),
    );

  test("a voter whose certificate has a different subject must be listed in super.users", async () => {
    const { key, chain: cert } = authority.issue({ subject: "CN=two" });
    const port = await listening(
      createTlsServer({ key, cert }, (socket) => socket.on("error", () => undefined).resume()),
    );
    const voters = `${VOTER.trim()},2@127.0.0.1:${port}\n`;
    const [own, users] = [authority.issue({ subject: "CN=one" }), "User:CN=one;User:CN=two"];
    expect(await networkErrors(withTls(own, voters))).toContain(`add ${users} to super.users`);
    expect(await networkErrors(withTls(own, `${voters}super.users=${users}`))).toBe("");
  });

  test("the controller's port must be free, unless it is Kafka's", async () => {
    const port = await listening(createServer());
    expect(await networkErrors(prepare(site(onZooKeeper(1), ZOOKEEPER).source, `1@127.0.0.1:${port}`))).toContain(
      "cannot listen",
    );
    expect(
      await networkErrors(prepare(site(onKraft(1), (KRAFT + VOTER).replaceAll("9093", String(port))).source)),
    ).toBe("");
  });

  test("old clients are mentioned unless Kafka has rejected them too", () => {
    const count = (version: string | null) =>
      oldClientNotes({ cluster: { origin: "kraft", version } } as TakeoverReport).length;
    expect([null, "3.9", "4.0"].map(count)).toEqual([1, 1, 0]);
  });
});
