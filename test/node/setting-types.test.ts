/** `npm run check` fails if one of the marked lines compiles. */
import { expectTypeOf, test } from "vitest";
import type { BrokerSettings } from "../../src/broker/server/broker-settings.js";
import type { DecideContext } from "../../src/controller/coordination/decide/context.js";
import type { SettingsReader } from "../../src/controller/metadata/broker-settings.js";
import { groupNumber } from "../../src/controller/metadata/group-settings.js";
import type { EffectiveTopicSettings } from "../../src/controller/metadata/topic-settings.js";
import type { Settings } from "../../src/node/settings.js";

test("a node's static settings are read only by their names and types", () => {
  expectTypeOf((settings: Settings, context: DecideContext) => [
    settings.flag("kontiki.acks.durable"),
    settings.number("zookeeper.session.timeout.ms"),
    settings.list("log.dirs"),
    // @ts-expect-error misspelt
    settings.flag("kontiki.ack.durable"),
    // @ts-expect-error misspelt
    settings.has("logs.dir"),
    // @ts-expect-error misspelt
    context.setting("num.partition"),
    // @ts-expect-error a boolean
    settings.number("kontiki.acks.durable"),
    // @ts-expect-error a number
    settings.list("num.partitions"),
  ]).toBeFunction();
});

test("a broker's effective settings are read only by their names and types", () => {
  expectTypeOf((settings: BrokerSettings, reader: SettingsReader<"number">, name: string) => [
    settings.text(`listener.name.${name}.max.connections`),
    // @ts-expect-error misspelt
    settings.text(`listener.name.${name}.max.connection`),
    // @ts-expect-error an unchecked name
    settings.text(name),
    // @ts-expect-error a number
    settings.flag("num.partitions"),
    // @ts-expect-error a topic setting
    settings.number("retention.ms"),
    // @ts-expect-error a boolean
    reader.number("kontiki.acks.durable"),
  ]).toBeFunction();
});

test("topic and group settings are read only by their names and types", () => {
  expectTypeOf((topic: EffectiveTopicSettings) => [
    topic.number("retention.ms"),
    groupNumber(new Map(), "share.session.timeout.ms", () => 0),
    // @ts-expect-error a broker setting
    topic.number("log.retention.ms"),
    // @ts-expect-error a list
    topic.flag("cleanup.policy"),
    // @ts-expect-error misspelt
    groupNumber(new Map(), "share.session.timeout", () => 0),
  ]).toBeFunction();
});
