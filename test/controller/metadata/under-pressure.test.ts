/** Which clusters default to `kontiki.retention.under.pressure=delete`. */
import { expect, test } from "vitest";
import { decideConfigs } from "../../../src/controller/coordination/decide/configs.js";
import { bootstrapRecords } from "../../../src/controller/coordination/decide/bootstrap-records.js";
import { UNDER_PRESSURE, UNDER_PRESSURE_DEFAULT } from "../../../src/controller/metadata/setting-layers.js";
import { topicSetting, topicSettingValues } from "../../../src/controller/metadata/topic-settings.js";
import { Model } from "../coordination/model.js";

function cluster(founder: "this build" | "bcfcd22", file: Readonly<Record<string, string>> = {}) {
  const model = new Model(file);
  model.commit(bootstrapRecords("c", model.context).filter(({ kind }) => kind === "config-changed"));
  const changes = [{ name: UNDER_PRESSURE_DEFAULT, value: "delete" }];
  if (founder === "bcfcd22") model.commit([{ kind: "config-changed", type: "broker", name: "", changes }]);
  const setting = topicSetting(UNDER_PRESSURE);
  if (setting === null) throw new Error("no such setting");
  return {
    values: () =>
      topicSettingValues(model.image, "t", setting, model.context.defaults).map((one) => `${one.source} ${one.value}`),
    /** Like AlterConfigs, removes every setting that is not listed. */
    replace: (settings: Readonly<Record<string, string>>) => {
      const configs = Object.entries(settings).map(([name, value]) => ({ name, value }));
      const resources = [{ type: "broker", name: "", configs } as const];
      const command = { kind: "alter-configs", resources, validateOnly: false } as const;
      return model.do(decideConfigs(model.image, command, model.context)).results[0]?.error;
    },
  };
}

test("a new cluster keeps records under disk pressure, unless the static configuration overrides that", () => {
  expect(cluster("this build").values()).toEqual(["default keep"]);
  expect(cluster("this build", { [UNDER_PRESSURE]: "delete" }).values()).toEqual(["static delete", "default keep"]);
});

test("a cluster with a stored policy of delete keeps deleting, unless the static configuration overrides that", () => {
  expect(cluster("bcfcd22").values()).toEqual(["default delete"]);
  expect(cluster("bcfcd22", { [UNDER_PRESSURE]: "keep" }).values()).toEqual(["static keep", "default delete"]);
});

test.each([
  ["bcfcd22", "delete"],
  ["this build", "keep"],
] as const)(
  "altering settings cannot change the default disk pressure policy of a cluster bootstrapped by %s",
  (founder, standard) => {
    const { values, replace } = cluster(founder);
    expect(replace({ [UNDER_PRESSURE]: "delete" })).toBe("NONE");
    expect(values()).toEqual(["cluster delete", `default ${standard}`]);
    expect(replace({})).toBe("NONE");
    expect(replace({ [UNDER_PRESSURE_DEFAULT]: "delete" })).toBe("INVALID_CONFIG");
    expect(replace({ [UNDER_PRESSURE]: "kept" })).toBe("INVALID_CONFIG");
    expect(values()).toEqual([`default ${standard}`]);
  },
);
