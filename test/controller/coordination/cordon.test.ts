/**
 * A cordoned broker gets no new replicas automatically (KIP-1066). It can be cordoned by its configuration file or by a
 * dynamic setting, which takes precedence.
 */
import { expect, test } from "vitest";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { decideConfigs } from "../../../src/controller/coordination/decide/configs.js";
import { decideReassignments } from "../../../src/controller/coordination/decide/reassign.js";
import { decideCreatePartitions, decideCreateTopics } from "../../../src/controller/coordination/decide/topics.js";
import { isCordoned } from "../../../src/controller/metadata/cordon.js";
import { ids, Model } from "./model.js";

function create(model: Model, name: string, replicas: number) {
  const topics = [{ name, partitions: 6, replicationFactor: replicas, assignments: [], configs: [] }];
  return model.do(
    decideCreateTopics(model.image, { kind: "create-topics", topics, validateOnly: false }, model.context),
  ).results[0];
}

function cordon(model: Model, id: number, value: string | null) {
  const operations = [
    { name: "cordoned.log.dirs", op: value === null ? ("delete" as const) : ("set" as const), value },
  ];
  return model.do(
    decideConfigs(
      model.image,
      {
        kind: "incremental-alter-configs",
        validateOnly: false,
        resources: [{ type: "broker", name: String(id), operations }],
      },
      model.context,
    ),
  ).results[0];
}

const holders = (model: Model, name: string) => {
  const topic = model.image.topic(name);
  return new Set(
    Array.from({ length: topic?.partitionCount ?? 0 }, (_, i) => topic?.partition(i)?.replicas ?? []).flat(),
  );
};

test("new topics and partitions avoid a cordoned broker, and the error says so if too few brokers remain", () => {
  const model = new Model({});
  model.up(1, 2, 3);
  expect(create(model, "before", 3)?.error).toBe("NONE");
  expect(cordon(model, 3, "*")?.error).toBe("NONE");
  expect(create(model, "t", 2)?.error).toBe("NONE");
  model.do(
    decideCreatePartitions(
      model.image,
      { kind: "create-partitions", topics: [{ name: "t", count: 12, assignments: null }], validateOnly: false },
      model.context,
    ),
  );
  expect(model.image.topic("t")?.partitionCount).toBe(12);
  expect(holders(model, "t")).toEqual(new Set([1, 2]));
  expect(create(model, "wide", 3)).toMatchObject({
    error: "INVALID_REPLICATION_FACTOR",
    message:
      "replication factor 3 exceeds the number of brokers that accept new partitions (2): broker 3 is cordoned (cordoned.log.dirs)",
  });
  expect(holders(model, "before").size).toBe(3); // the cordoned broker keeps its existing replicas

  const named = model.do(
    decideReassignments(
      model.image,
      {
        kind: "reassign-partitions",
        partitions: [{ topic: "t", partition: 0, replicas: ids(3, 1) }],
        factorMayChange: true,
      },
      model.context,
    ),
  );
  expect(named.results[0]?.error).toBe("NONE"); // an explicit assignment overrides the cordon
  cordon(model, 3, null);
  expect(create(model, "wide", 3)?.error).toBe("NONE");
});

test("a broker registers as cordoned from its static configuration, and a dynamic setting overrides that", () => {
  const model = new Model({});
  model.up(1, 2);
  model.register(3, { cordoned: true });
  const is = () => isCordoned(model.image, nodeId(3));
  expect(is()).toBe(true);
  cordon(model, 3, "");
  expect(is()).toBe(false);
  cordon(model, 3, null);
  expect(is()).toBe(true);
  expect(cordon(model, 3, "*,data")).toMatchObject({
    error: "INVALID_CONFIG",
    message: "cordoned.log.dirs: * means all directories, and cannot be combined with other entries",
  });
});

test("an older broker, which registers no log directory paths, is cordoned by an entry with any path", () => {
  const model = new Model({});
  model.up(1);
  cordon(model, 1, "/any");
  expect(isCordoned(model.image, nodeId(1))).toBe(true);
});
