import { describe, expect, test } from "vitest";
import { ClusterImage } from "../../../../src/controller/metadata/image-implementation.js";
import { replay } from "../../../../src/controller/metadata/replay.js";
import { effectiveTopicSettings, type TopicSettingName } from "../../../../src/controller/metadata/topic-settings.js";
import { nodeId } from "../../../../src/platform/base/branded-id-types.js";
import { firstRecords } from "../../../../src/tools/takeover/plan/initial-metadata.js";
import { reportLines } from "../../../../src/tools/takeover/plan/build-takeover-report.js";
import { comparedSettings } from "../../../../src/tools/takeover/plan/compared-settings.js";
import type { KafkaCluster, ConfigEntry, NodeInventory, Values } from "../../../../src/tools/takeover/types.js";
import {
  cluster,
  codesOf,
  DAY_MS,
  decide,
  idOf,
  kept,
  log,
  NOW_MS,
  partition,
  planOf,
  storedIn,
  survey,
  three,
  topic,
} from "./surveys.js";

const AUTHORIZER = { "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer" };
const PRESSURE = "kontiki.retention.under.pressure";
const NO_LIMIT = "9223372036854775807";
const WIDE = cluster({ topics: [topic("orders", partition([1, 2, 3]))] });

const one = (kafka: Values, node = kafka, more: Partial<KafkaCluster> = {}) => [
  survey(1, cluster(more), { kafka, node }),
];
const storing = (...entries: ConfigEntry[]) => one({}, {}, { kept: entries });

/** A setting's effective value on each broker, resolved from the first image and the broker's file. */
function inForce(surveys: readonly NodeInventory[], name: TopicSettingName): (string | null)[] {
  const random = { bytes: (count: number) => new Uint8Array(count), uuid: () => idOf("incarnation") };
  const image = replay(ClusterImage.empty, firstRecords(planOf(surveys), [], random), 1n);
  return surveys.map(({ nodeId: brokerId, settings }) =>
    effectiveTopicSettings(image, "orders", { brokerId, given: (key) => settings.node[key] ?? null }).text(name),
  );
}

describe("broker settings, which Kafka does not store in its log directories", () => {
  test.each<[TopicSettingName, Values, Values, string]>([
    ["retention.ms", { "log.retention.hours": "-1" }, {}, "-1"],
    [
      "retention.ms",
      { "log.retention.minutes": "60", "log.retention.hours": "9" },
      { "log.retention.ms": "5" },
      "3600000",
    ],
    ["retention.ms", {}, { "log.retention.hours": "1" }, "604800000"],
    ["retention.bytes", {}, { "log.retention.bytes": "1GiB" }, "-1"],
    ["cleanup.policy", { "log.cleanup.policy": "compact" }, {}, "compact"],
    ["max.message.bytes", { "message.max.bytes": "20000000" }, {}, "20000000"],
    ["min.insync.replicas", {}, { "min.insync.replicas": "2" }, "1"],
    ["min.insync.replicas", { "min.insync.replicas": "2" }, {}, "2"],
    ["unclean.leader.election.enable", {}, { "unclean.leader.election.enable": "true" }, "false"],
    ["message.timestamp.type", { "log.message.timestamp.type": "LogAppendTime" }, {}, "LogAppendTime"],
  ])("%s keeps Kafka's value with %j for Kafka and %j for the node", (name, kafka, node, expected) => {
    expect(inForce(one(kafka, node), name)).toEqual([expected]);
    expect(planOf(one(kafka, node)).notes).toEqual([expect.stringContaining("Kafka's values are preserved")]);
  });

  test("if Kafka and Kontiki share a settings file, no extra dynamic settings are stored to override it", () => {
    const plan = planOf(one({ "log.retention.hours": "-1", "min.insync.replicas": "2" }));
    expect(plan.kept).toEqual([
      kept("broker", "", { "min.insync.replicas": "2", "kontiki.plain.stored.users": "false" }),
    ]);
    expect(plan.notes).toEqual([]);
  });

  test("each broker keeps its own values, but all share the lowest min.insync.replicas", () => {
    const of = { ...WIDE, kept: [kept("broker", "3", { "log.retention.ms": "77", "min.insync.replicas": "3" })] };
    const surveys = three(of, {
      1: { kafka: { "log.retention.hours": "-1", "min.insync.replicas": "2" }, node: {} },
      2: { kafka: { "min.insync.replicas": "3", "unclean.leader.election.enable": "true" } },
    });
    expect(inForce(surveys, "retention.ms")).toEqual(["-1", "604800000", "77"]);
    expect(inForce(surveys, "min.insync.replicas")).toEqual(["2", "2", "2"]);
    expect(inForce(surveys, "unclean.leader.election.enable")).toEqual(["false", "false", "false"]);
  });

  test("the defaults are those of Kafka's version", () => {
    const ahead = (more: Partial<KafkaCluster>, kafka: Values = {}) =>
      inForce(one(kafka, {}, more), "message.timestamp.after.max.ms")[0];
    expect(ahead({ version: "4.0" })).toBe("3600000");
    expect(ahead({ version: "3.9" })).toBe(NO_LIMIT);
    expect(ahead({ origin: "zookeeper", version: null })).toBe(NO_LIMIT);
    expect(ahead({ origin: "kontiki-zookeeper", version: null })).toBe("3600000");
    expect(ahead({ version: "3.3" }, { "log.message.timestamp.difference.max.ms": "5" })).toBe("5");
    expect(storedIn(planOf(one({}, {}, { version: "3.3" })), "broker", "")["producer.id.expiration.ms"]).toBe(
      "604800000",
    );
  });

  test.each<[Values, Values]>([
    [{ "offsets.retention.minutes": "525600" }, {}],
    [{ "transactional.id.expiration.ms": "2000000000" }, {}],
    [{}, { "auto.create.topics.enable": "false" }],
    [{ "delete.topic.enable": "false" }, {}],
    [AUTHORIZER, {}],
    [
      { ...AUTHORIZER, "super.users": "User:a;User:b" },
      { ...AUTHORIZER, "super.users": "User:b" },
    ],
    [AUTHORIZER, { ...AUTHORIZER, "allow.everyone.if.no.acl.found": "true" }],
  ])("%j for Kafka with %j for the node is rejected, and the suggested line fixes that", (kafka, node) => {
    const { rejections: refusals } = decide(one(kafka, node));
    const [, name = "", value = ""] = / add (\S+?)=(\S+)$/.exec(refusals[0]?.message ?? "") ?? [];
    expect(refusals).toHaveLength(1);
    expect(codesOf(one(kafka, { ...node, [name]: value }))).toEqual([]);
  });

  test("a harmless difference is only noted", () => {
    expect(planOf(one({}, { "offsets.retention.minutes": "20000" })).notes).toEqual([
      "offsets.retention.minutes was 10080 in Kafka, and is 20000 on node 1",
    ]);
  });

  test("ACLs need an authorizer, or an explicit statement that Kafka had none", () => {
    const acls = { kept: [kept("acl", "topic/literal/orders", { "allow read * User:alice": "" })] };
    expect(codesOf(one({}, {}, acls))).toEqual(["authorizer"]);
    expect(codesOf(one({}, AUTHORIZER, acls))).toEqual(["authorizer"]);
    expect(codesOf(one(AUTHORIZER, AUTHORIZER, acls))).toEqual([]);
    expect(codesOf(one({ "authorizer.class.name": "" }, undefined, acls))).toEqual([]);
  });

  test("ACLs need a controller listener that clients cannot use, as in a new cluster", () => {
    const open = { ...AUTHORIZER, "controller.listener.names": "CONTROLLER" };
    expect(codesOf(one(open))).toEqual(["exposed-controllers"]);
    expect(codesOf(one({ ...open, "kontiki.controller.accepts": "PLAINTEXT" }))).toEqual([]);
  });

  describe("retention after a takeover", () => {
    function aged(ageMs: number, kafka: Values, node = kafka, entries: ConfigEntry[] = []) {
      const segments = [
        { base: 0, bytes: 2048, newestMs: NOW_MS - ageMs },
        { base: 50, bytes: 1024, newestMs: NOW_MS },
      ];
      const { rejections: refusals, report } = decide([
        survey(1, cluster({ kept: entries }), { kafka, node, logs: [log("orders", { segments })] }),
      ]);
      return [...refusals.map(({ code }) => code), reportLines(report).at(-1)];
    }
    const NOTHING = "retention deletes nothing that Kafka would have kept";

    test("deletes no old record because of an unconfirmed default", () => {
      expect(aged(30 * DAY_MS, {})[0]).toBe("retention-not-given");
      expect(aged(30 * DAY_MS, { "log.retention.hours": "-1" }, {})).toEqual([NOTHING]);
      expect(aged(30 * DAY_MS, { "log.cleanup.policy": "compact" }, {})).toEqual([NOTHING]);
      expect(aged(30 * DAY_MS, {}, {}, [kept("topic", "orders", { "retention.ms": "-1" })])).toEqual([NOTHING]);
    });

    test("is rejected if the given settings would delete records that Kafka has long kept", () => {
      expect(aged(30 * DAY_MS, { "log.retention.hours": "168" })).toEqual([
        "retention",
        expect.stringMatching(/^retention will delete 2 KiB of orders .* different retention settings/),
      ]);
    });

    test("of recently expired records works as in Kafka", () => {
      expect(aged(7 * DAY_MS + 60_000, {})).toEqual([`${NOTHING}; 2 KiB of orders would expire in Kafka too`]);
    });
  });
});

describe("trap 2: a cluster that is taken over keeps its records under pressure", () => {
  const origin = "kontiki-zookeeper";
  test.each([
    ["by default", one({})],
    ["whatever its file says", one({}, { [PRESSURE]: "delete" })],
    [
      "or an earlier build has stored",
      one({}, {}, { origin, kept: [kept("broker", "", { [`${PRESSURE}.default`]: "delete" })] }),
    ],
    ["or a topic has", one({}, {}, { origin, kept: [kept("topic", "orders", { [PRESSURE]: "delete" })] })],
  ])("%s", (_, surveys) => {
    expect(inForce(surveys, PRESSURE)).toEqual(["keep"]);
  });
});

describe("dynamic settings", () => {
  test("of topics are carried over, adapted, or dropped with a note", () => {
    const values = {
      "cleanup.policy": "compact,delete",
      "segment.bytes": "1000",
      "message.timestamp.difference.max.ms": "9",
      "message.timestamp.before.max.ms": "4",
      "vendor.feature": "on",
    };
    const entries = [kept("topic", "orders", values), kept("topic", "deleted", values)];
    const plan = planOf(one({}, { "log.message.timestamp.after.max.ms": NO_LIMIT }, { version: "3.9", kept: entries }));
    expect(inForce(storing(...entries), "message.timestamp.after.max.ms")).toEqual(["3600000"]);
    expect(plan.kept.filter(({ type }) => type === "topic")).toEqual([
      kept("topic", "orders", {
        "cleanup.policy": "compact,delete",
        "segment.bytes": "1048576",
        "message.timestamp.after.max.ms": "9",
        "message.timestamp.before.max.ms": "4",
      }),
    ]);
    expect(plan.topics[0]?.isCompacted).toBe(true);
    expect(plan.notes).toEqual([
      "segment.bytes is raised to 1048576, the minimum in Kontiki: orders",
      "not carried over: vendor.feature of 1 topic (unknown to Kontiki)",
    ]);
  });

  test.each([
    kept("topic", "orders", { "cleanup.policy": "archive" }),
    kept("broker", "", { "message.max.bytes": "-5" }),
    kept("group", "billing", { "share.isolation.level": "some" }),
  ])("that a $type may not have here are rejected", (entry) => {
    expect(codesOf(storing(entry))).toContain("invalid-setting");
  });

  test.each(["plain.sasl.jaas.config", "ssl.truststore.certificates", "ssl.keystore.key"])(
    "such as %s are rejected whatever their value",
    (key) => {
      const surveys = storing(kept("broker", "1", { [`listener.name.external.${key}`]: "hunter2" }));
      expect(codesOf(surveys)).toEqual(["stored-logins"]);
    },
  );

  test.each([
    { "listener.name.external.ssl.client.auth": "required" },
    { "listener.name.external.ssl.truststore.location": "/etc/kafka/fewer.jks" },
    { "listener.name.external.ssl.keystore.location": "/etc/kafka/renewed.jks" },
  ])("that control authentication must be in the node's file", (values) => {
    const more = { kept: [kept("broker", "1", values)] };
    expect(codesOf(one({}, {}, more))).toEqual(["setting-differs"]);
    expect(codesOf(one({}, values, more))).toEqual([]);
  });

  test.each(["ssl.keystore.location", "ssl.truststore.location"])("that only reloaded %s are accepted", (key) => {
    const more = { kept: [kept("broker", "1", { [`listener.name.external.${key}`]: "/store.jks" })] };
    expect(codesOf(one({}, { [key]: "/store.jks" }, more))).toEqual([]);
  });

  test("with a password appear in neither the plan nor a message, and static passwords are not collected", () => {
    const secrets = { "listener.name.a.ssl.keystore.password": "hunter2", "ssl.key.password": "hunter2" };
    const plan = planOf(storing(kept("broker", "1", secrets)));
    expect(JSON.stringify([plan.kept, plan.report, comparedSettings(secrets, secrets)])).not.toContain("hunter2");
    expect(plan.notes).toHaveLength(2);
  });

  test("of a Kontiki cluster are kept, with its feature level and racks", () => {
    const own = kept("topic", "orders", { "kontiki.first.new.offset.0": "500" });
    const plan = planOf(
      one({ "broker.rack": "a" }, undefined, { origin: "kontiki-zookeeper", featureLevel: 4, kept: [own] }),
    );
    expect(plan.kept).toEqual([own, kept("broker", "", { "min.insync.replicas": "1" })]);
    expect(plan).toMatchObject({ featureLevel: 4, brokers: [{ id: nodeId(1), rack: "a" }] });
  });
});
