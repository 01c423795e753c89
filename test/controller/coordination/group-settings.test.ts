/**
 * Group settings (KIP-848) are validated as Apache Kafka 4.3.1 validated the same values, with Kafka's defaults for the
 * broker's bounds.
 */
import { expect, test } from "vitest";
import { decideConfigs } from "../../../src/controller/coordination/decide/configs.js";
import { decideCreateTopics } from "../../../src/controller/coordination/decide/topics.js";
import { brokerSetting } from "../../../src/controller/metadata/broker-settings.js";
import { shareGroupSettings, streamsGroupSettings } from "../../../src/controller/metadata/effective-group-settings.js";
import { GROUP_SETTINGS, groupSettingValues } from "../../../src/controller/metadata/group-settings.js";
import type { ConfigType } from "../../../src/controller/metadata/image-interfaces.js";
import { effectiveTopicSettings } from "../../../src/controller/metadata/topic-settings.js";
import { Model } from "./model.js";

type Operation = { readonly name: string; readonly op: "set" | "delete" | "append"; readonly value: string | null };

const BROKER = Object.fromEntries(
  GROUP_SETTINGS.flatMap(({ minSetting: least, maxSetting: most }) => [least, most])
    .filter((name) => name !== undefined)
    .map((name) => [name, brokerSetting(name)?.default ?? ""]),
);

const alter = (model: Model, group: string, ...operations: readonly Operation[]) =>
  alterAny(model, "group", group, operations);

function alterAny(model: Model, type: ConfigType, name: string, operations: readonly Operation[]) {
  const resources = [{ type, name, operations }] as const;
  const command = { kind: "incremental-alter-configs", validateOnly: false, resources } as const;
  return model.do(decideConfigs(model.image, command, model.context)).results[0]?.error;
}

const set = (name: string, value: string): Operation => ({ name, op: "set", value });

const TAKEN: readonly [name: string, values: readonly string[], refused: readonly string[]][] = [
  ["consumer.session.timeout.ms", ["45000", " 50000 ", "60000"], ["44999", "60001", "x", "", "-1", "1"]],
  ["consumer.heartbeat.interval.ms", ["5000", "15000"], ["0", "4999", "15001"]],
  ["consumer.assignment.interval.ms", ["0", "15000"], ["-1", "15001"]],
  ["share.auto.offset.reset", ["earliest", "latest", "by_duration:PT1H"], ["none", "by_duration:", "by_duration:PT"]],
  ["share.isolation.level", ["read_committed"], ["x"]],
  ["share.record.lock.duration.ms", ["30000"], ["999", "14999", "60001"]],
  ["share.delivery.count.limit", ["5"], ["11"]],
  ["share.partition.max.record.locks", ["2000"], ["4001"]],
  ["share.renew.acknowledge.enable", ["false"], ["no"]],
  ["streams.num.standby.replicas", ["1"], ["3"]],
  ["streams.initial.rebalance.delay.ms", ["100000000"], ["-1"]],
  ["errors.deadletterqueue.topic.name", ["", "dlq.mails"], ["__consumer_offsets", "a b"]],
  ["errors.deadletterqueue.copy.record.enable", ["true"], ["yes"]],
  ["session.timeout.ms", [], ["50000"]],
];

test.each(TAKEN)("%s", (name, values, refused) => {
  const model = new Model(BROKER);
  for (const value of values) expect([value, alter(model, "g", set(name, value))]).toEqual([value, "NONE"]);
  for (const value of refused) expect([value, alter(model, "g", set(name, value))]).toEqual([value, "INVALID_CONFIG"]);
  expect(model.image.config("group", "g").get(name)).toBe(values.at(-1));
});

test("group settings are set, replaced and removed; a group without any is not listed", () => {
  const model = new Model(BROKER);
  const interval = set("consumer.heartbeat.interval.ms", "6000");
  expect(alter(model, "g", set("consumer.session.timeout.ms", "50000"), interval)).toBe("NONE");
  const configs = [{ name: "consumer.session.timeout.ms", value: "55000" }];
  const replace = {
    kind: "alter-configs",
    validateOnly: false,
    resources: [{ type: "group", name: "g", configs }],
  } as const;
  expect(model.do(decideConfigs(model.image, replace, model.context)).results[0]?.error).toBe("NONE");
  expect([...model.image.config("group", "g")]).toEqual([["consumer.session.timeout.ms", "55000"]]);
  expect(alter(model, "g", { name: "consumer.session.timeout.ms", op: "delete", value: null })).toBe("NONE");
  expect(alter(model, "g", { name: "nobody.has.it", op: "delete", value: null })).toBe("NONE");
  expect(model.image.configured("group")).toEqual([]);
});

test("an empty group name, an append, and a session timeout not above the heartbeat interval are rejected", () => {
  const model = new Model({ ...BROKER, "group.consumer.min.session.timeout.ms": "1000" });
  expect(alter(model, "", set("consumer.session.timeout.ms", "50000"))).toBe("INVALID_REQUEST");
  expect(alter(model, "g", { name: "consumer.session.timeout.ms", op: "append", value: "1" })).toBe("INVALID_CONFIG");
  expect(alter(model, "g", set("consumer.session.timeout.ms", "5000"))).toBe("INVALID_CONFIG");
});

test("a group's settings default to the broker's", () => {
  const model = new Model(BROKER);
  const defaults = {
    brokerId: null,
    given: (name: string) => (name === "group.consumer.session.timeout.ms" ? "46000" : null),
  };
  const values = (name: string) =>
    GROUP_SETTINGS.filter((one) => one.name === name).flatMap((one) =>
      groupSettingValues(model.image, "g", one, defaults).map(({ source, value }) => `${source} ${value}`),
    );
  expect(values("consumer.session.timeout.ms")).toEqual(["static 46000", "default 45000"]);
  alter(model, "g", set("consumer.session.timeout.ms", "50000"));
  expect(values("consumer.session.timeout.ms")).toEqual(["group 50000", "static 46000", "default 45000"]);
  expect(values("share.auto.offset.reset")).toEqual(["default latest"]);
});

test("share groups and streams groups read their own values, within the bounds that the broker has now", () => {
  const model = new Model(BROKER);
  const given = new Map([["group.share.delivery.count.limit", 3]]);
  const broker = { number: (name: string) => given.get(name) ?? Number(brokerSetting(name)?.default) };
  const share = () => shareGroupSettings(model.image, "g", broker);
  expect(share()).toMatchObject({
    offsetReset: { kind: "latest" },
    deliveryCountLimit: 3,
    mayRenew: true,
    deadLetterTopic: null,
  });
  alter(
    model,
    "g",
    set("share.auto.offset.reset", " by_duration:P1DT2H3M4.5S"),
    set("share.record.lock.duration.ms", "60000"),
    set("share.renew.acknowledge.enable", "FALSE"),
    set("errors.deadletterqueue.topic.name", "dlq.g "),
    set("streams.num.standby.replicas", "2"),
  );
  given.set("group.share.max.record.lock.duration.ms", 40_000);
  expect(share()).toMatchObject({
    offsetReset: { kind: "by-duration", durationMs: 93_784_500 },
    recordLockDurationMs: 40_000,
    mayRenew: false,
    deadLetterTopic: "dlq.g",
  });
  expect(streamsGroupSettings(model.image, "g", broker)).toMatchObject({
    standbyReplicas: 2,
    sessionTimeoutMs: 45_000,
  });
});

test("subscriptions to client metrics are rejected with Kafka's errors", () => {
  const model = new Model();
  const errorOf = (name: string, ...operations: readonly Operation[]) =>
    alterAny(model, "client-metrics", name, operations);
  expect(["100", "3600000", "99", "3600001", "soon"].map((value) => errorOf("s", set("interval.ms", value)))).toEqual([
    "NONE",
    "NONE",
    "INVALID_REQUEST",
    "INVALID_REQUEST",
    "INVALID_CONFIG",
  ]);
  expect([errorOf("", set("metrics", "*")), errorOf("s", set("metric", "*"))]).toEqual([
    "INVALID_REQUEST",
    "INVALID_REQUEST",
  ]);
  for (const value of ["a.", "b."]) errorOf("s", { name: "metrics", op: "append", value });
  expect(model.image.config("client-metrics", "s").get("metrics")).toBe("a.,b.");
});

test("neither compaction nor retention can be enabled for the share group state topic", () => {
  const model = new Model();
  model.up(1);
  const name = "__share_group_state";
  const topics = [{ name, partitions: 1, replicationFactor: 1, assignments: [], configs: [] }];
  model.do(decideCreateTopics(model.image, { kind: "create-topics", topics, validateOnly: false }, model.context));
  const errorOf = (operation: Operation) => alterAny(model, "topic", name, [operation]);
  for (const one of [set("cleanup.policy", "compact"), set("retention.ms", "1000"), set("retention.bytes", "1000")])
    expect(errorOf(one), one.name).toBe("INVALID_CONFIG");
  expect(errorOf({ name: "retention.ms", op: "delete", value: null })).toBe("NONE");
  expect(effectiveTopicSettings(model.image, name, model.context.defaults).number("retention.ms")).toBe(-1);
});
