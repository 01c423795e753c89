/** Who gets `kontiki.retention.under.pressure=delete` without asking for it. */
import { expect, test } from "vitest";
import { decideConfigs } from "../../src/coordination/decide/configs.js";
import { foundingRecords } from "../../src/coordination/decide/founding.js";
import { UNDER_PRESSURE, UNDER_PRESSURE_DEFAULT } from "../../src/metadata/setting-layers.js";
import { topicSetting, topicSettingValues } from "../../src/metadata/topic-settings.js";
import { Model } from "../coordination/model.js";

/** Its first records are those of an earlier build, unless it is `founded` by this one. */
function cluster(founded: boolean, file: Readonly<Record<string, string>> = {}) {
  const model = new Model(file);
  if (founded) model.commit(foundingRecords("c", model.context).filter(({ kind }) => kind === "config-changed"));
  const setting = topicSetting(UNDER_PRESSURE);
  if (setting === null) throw new Error("no such setting");
  return {
    values: () =>
      topicSettingValues(model.image, "t", setting, model.context.defaults).map((one) => `${one.source} ${one.value}`),
    /** AlterConfigs: what is not named is removed. */
    replace: (settings: Readonly<Record<string, string>>) => {
      const configs = Object.entries(settings).map(([name, value]) => ({ name, value }));
      const resources = [{ type: "broker", name: "", configs } as const];
      const command = { kind: "alter-configs", resources, validateOnly: false } as const;
      return model.do(decideConfigs(model.image, command, model.context)).results[0]?.error;
    },
  };
}

test("a new cluster deletes, unless the node's file says otherwise", () => {
  expect(cluster(true).values()).toEqual(["default delete"]);
  expect(cluster(true, { [UNDER_PRESSURE]: "keep" }).values()).toEqual(["static keep", "default delete"]);
});

test.each([
  [true, "delete"],
  [false, "keep"],
])("no change of the settings changes the default; founded by this build: %s", (founded, standard) => {
  const { values, replace } = cluster(founded);
  expect(replace({ [UNDER_PRESSURE]: "delete" })).toBe("NONE");
  expect(values()).toEqual(["cluster delete", `default ${standard}`]);
  expect(replace({})).toBe("NONE");
  expect(replace({ [UNDER_PRESSURE_DEFAULT]: "delete" })).toBe("INVALID_CONFIG");
  expect(replace({ [UNDER_PRESSURE]: "kept" })).toBe("INVALID_CONFIG");
  expect(values()).toEqual([`default ${standard}`]);
});
