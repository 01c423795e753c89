import { expect, test } from "vitest";
import { TOPIC_SETTINGS } from "../../../src/controller/metadata/topic-settings.js";
import { settingsFor } from "../../../src/tools/copy/target-topic-settings.js";

test("a demand for schemas is left out with a subject strategy that the target does not follow", () => {
  const source = [
    { name: "confluent.key.schema.validation", value: "true", isOwn: true },
    { name: "confluent.value.schema.validation", value: "true", isOwn: true },
    { name: "confluent.value.subject.name.strategy", value: "RecordNameStrategy", isOwn: true },
  ];
  const defaults = new Map(TOPIC_SETTINGS.map((setting) => [setting.name, setting.default]));
  expect(settingsFor(source, defaults)).toMatchObject({ kept: source.slice(0, 1), leftOut: source.slice(1) });
});
