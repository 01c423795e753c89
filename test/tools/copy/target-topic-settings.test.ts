import { expect, test } from "vitest";
import { TOPIC_SETTINGS } from "../../../src/controller/metadata/topic-settings.js";
import { settingsFor } from "../../../src/tools/copy/target-topic-settings.js";

test("schema validation is omitted if the target does not support the subject name strategy", () => {
  const source = [
    { name: "confluent.key.schema.validation", value: "true", isOwn: true },
    { name: "confluent.value.schema.validation", value: "true", isOwn: true },
    { name: "confluent.value.subject.name.strategy", value: "RecordNameStrategy", isOwn: true },
  ];
  const defaults = new Map(TOPIC_SETTINGS.map((setting) => [setting.name, setting.default]));
  expect(settingsFor(source, defaults)).toMatchObject({ kept: source.slice(0, 1), leftOut: source.slice(1) });
});
