/** How many replicas a topic gets that names no number, while brokers come and go (kontiki.brokers.expected). */
import { expect, test } from "vitest";
import { nodeId } from "../../../src/platform/base/ids.js";
import { decideCreateTopics } from "../../../src/controller/coordination/decide/topics.js";
import { decideUnregister } from "../../../src/controller/coordination/decide/brokers.js";
import { Model } from "./model.js";

function replicas(model: Model, name: string, replicationFactor = -1): number | string {
  const topics = [{ name, partitions: 1, replicationFactor, assignments: [], configs: [] }];
  const [made] = model.do(
    decideCreateTopics(model.image, { kind: "create-topics", topics, validateOnly: false }, model.context),
  ).results;
  return made?.error === "NONE" ? (made.replicationFactor ?? 0) : (made?.error ?? "");
}

const TOO_FEW = "INVALID_REPLICATION_FACTOR";

test("one broker, then three, then one again: no number is refused, and none stays at one copy", () => {
  const model = new Model({ "default.replication.factor": "3", "kontiki.brokers.expected": "1" }); // as the first node was started
  model.up(1);
  expect(replicas(model, "alone")).toBe(1);
  model.up(2, 3);
  expect(replicas(model, "grown")).toBe(3);
  model.up(4);
  expect(replicas(model, "wide")).toBe(3);
});

test("the first topics of a new cluster wait for its brokers, and those of one that has shrunk do not", () => {
  const model = new Model({ "default.replication.factor": "3", "kontiki.brokers.expected": "3" });
  model.up(1);
  expect(replicas(model, "early")).toBe(TOO_FEW);
  model.up(2, 3);
  expect(replicas(model, "early")).toBe(3);
  for (const id of [2, 3]) model.fence(id);
  expect(replicas(model, "two-away")).toBe(3); // they come back
  for (const id of [2, 3]) model.do(decideUnregister(model.image, nodeId(id), model.context));
  expect(replicas(model, "shrunk")).toBe(1);
  expect(replicas(model, "named", 3)).toBe(TOO_FEW);
});

test("without that setting Kafka's rule holds", () => {
  const model = new Model({ "default.replication.factor": "3" });
  model.up(1, 2);
  expect(replicas(model, "t")).toBe(TOO_FEW);
});
