import { expect, test, vi } from "vitest";
import { decideFeatureUpgrade, checkUpgrade } from "../../../src/controller/coordination/decide/feature-upgrade.js";
import { effectiveTopicSettings } from "../../../src/controller/metadata/topic-settings.js";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { alteration, ENABLE, newTopic, TIERED, TierModel } from "./tier-model.js";

test("only the first tiered topic raises the feature level to 7", () => {
  const model = new TierModel({}, 1);
  model.commit(checkUpgrade(model.image, 0, Infinity, model.context).records);
  model.do(decideFeatureUpgrade(model.image, 7, model.context));
  model.create("plain", {});
  const [topics, resources] = [[newTopic("a"), newTopic("b")], [alteration("plain", TIERED)]];
  expect(model.run({ kind: "create-topics", topics, validateOnly: true })).toBe("NONE,NONE");
  expect(model.run({ kind: "incremental-alter-configs", resources, validateOnly: true })).toBe("NONE");
  expect(model.create("a", { ...TIERED, "cleanup.policy": "compact" })).toContain("INVALID_CONFIG");
  expect(model.image.featureLevel).toBe(6);
  expect(model.run({ kind: "create-topics", topics, validateOnly: false })).toBe("NONE,NONE");
  expect(model.image.featureLevel).toBe(7);
});

test("a topic's bucket prefix has two short path components, whatever the cluster id and topic name", () => {
  const model = new TierModel();
  model.image = model.image.with({ clusterId: "../a b" });
  model.create("x".repeat(249), { [ENABLE]: " TRUE " });
  expect(model.tier("x".repeat(249))?.prefix).toMatch(/^___a_b\/x{100}-[\w-]{22}$/);
});

test("every way of disabling needs remote.log.delete.on.disable, and a prefix is never reused", () => {
  const model = new TierModel();
  for (const name of ["a", "b"]) model.create(name, {});
  expect(model.alter(alteration("a", TIERED), alteration("b", TIERED))).toBe("NONE,NONE");
  const prefix = model.tier("a")?.prefix;
  for (const result of [
    model.alter(alteration("a", { [ENABLE]: "false" })),
    model.alter(alteration("a", { [ENABLE]: null })),
    model.run({ kind: "alter-configs", resources: [{ type: "topic", name: "a", configs: [] }], validateOnly: false }),
  ])
    expect(result).toMatch(/INVALID_CONFIG.*remote.log.delete.on.disable=true/);
  expect(model.alter(alteration("a", TIERED))).toBe("NONE");
  expect(model.tier("a")?.prefix).toBe(prefix);
  model.alter(alteration("a", { [ENABLE]: null, "remote.log.delete.on.disable": "true" }));
  expect(model.tier("a")).toBeUndefined();
  expect([...model.image.tiers.tombstones.entries()]).toEqual([[prefix, true]]);
  model.alter(alteration("a", TIERED));
  expect(model.tier("a")?.prefix ?? prefix).not.toBe(prefix);
});

test("disabling tiered storage is rejected while a replica is on a broker that is too old to support it", () => {
  const model = new TierModel();
  model.create("a");
  const broker = model.image.broker(nodeId(2));
  vi.spyOn(broker?.features ?? { max: 0 }, "max", "get").mockReturnValue(7);
  const disabling = alteration("a", { [ENABLE]: "false", "remote.log.delete.on.disable": "true" });
  expect(model.alter(disabling)).toMatch(/INVALID_CONFIG.*upgrade broker 2 first/);
});

test.each([
  [100, 100, 100, false, "NONE"],
  [100, -2, -1, true, "NONE"],
  [-1, -1, 5, true, "NONE"],
  [-1, 0, 0, false, "NONE"],
  [100, 101, 0, false, "(101) must be at most retention."],
  [100, -1, 0, false, "not unlimited"],
  [100, 99, 0, true, "must be -2 or equal"],
  [100, 50, 51, false, "(51) must be at most local.retention."],
  [100, -2, 101, false, "(101) must be at most retention."],
])("retention %i, local retention %i, copy lag %i, read-only %s: %s", (total, local, lag, isReadOnly, result) => {
  for (const unit of ["ms", "bytes"]) {
    const model = new TierModel();
    const settings = {
      [`retention.${unit}`]: String(total),
      [`local.retention.${unit}`]: String(local),
      [`remote.copy.lag.${unit}`]: String(lag),
      "remote.log.copy.disable": String(isReadOnly),
    };
    expect(model.create("untiered", settings)).toBe("NONE");
    expect(model.create("new", { ...TIERED, ...settings })).toContain(result);
    model.create("old");
    expect(model.alter(alteration("old", settings))).toContain(result);
  }
});

test.each(["", "2"])("a tiered topic cannot inherit compaction from the default of broker '%s'", (broker) => {
  const model = new TierModel();
  const compact = alteration(broker, { "log.cleanup.policy": "compact,delete" }, "broker");
  for (const name of ["a", "b"]) model.create(name, {});
  expect(model.alter(alteration("a", TIERED), compact)).toMatch(/^NONE,INVALID_CONFIG.*such as a/);
  const fromFile = { brokerId: null, given: (name: string) => (name === "log.cleanup.policy" ? "compact" : null) };
  expect(effectiveTopicSettings(model.image, "a", fromFile).list("cleanup.policy")).toEqual([]);
  model.alter(alteration("a", { "cleanup.policy": "delete" }));
  expect(model.alter(compact, alteration("b", TIERED))).toMatch(/^NONE,INVALID_CONFIG.*compacted/);
  expect(model.alter(alteration("a", { "cleanup.policy": null }))).toContain("compacted");
});

test("internal topics, ZooKeeper mode, older nodes and brokers without a bucket prevent tiering", () => {
  expect(new TierModel({ "kontiki.coordination": "zookeeper" }).create("a")).toContain("ZooKeeper mode");
  const model = new TierModel();
  for (const name of ["_schemas", "__share_group_state", "__consumer_offsets"])
    expect(model.create(name)).toContain(`${name} cannot be tiered`);
  model.controllers = [{ id: nodeId(9), reads: 6 }];
  expect(model.create("a")).toContain("upgrade and start node 9");
  model.controllers = [];
  model.register(4);
  expect(model.create("a")).toMatch(/remote.log.storage.url.*restart broker 4;/);
  model.run({ kind: "unregister-broker", broker: nodeId(4) });
  expect(model.create("a")).toBe("NONE");
});
