/**
 * When a cluster that an older build bootstrapped upgrades to the newest feature level, and what blocks the upgrade.
 */
import { expect, test } from "vitest";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import type { DecisionLog, Outcome } from "../../../src/controller/coordination/metadata-storage-interface.js";
import type { Decision } from "../../../src/controller/coordination/decide/context.js";
import { decideAlterSecurity } from "../../../src/controller/coordination/decide/security.js";
import type { AdminCommand } from "../../../src/controller/coordination/admin-command-types.js";
import { decideAdmin } from "../../../src/controller/coordination/decide/dispatch-admin-command.js";
import {
  decideFeatureUpgrade,
  checkUpgrade,
  olderNodes,
} from "../../../src/controller/coordination/decide/feature-upgrade.js";
import { decideUnregister } from "../../../src/controller/coordination/decide/broker-lifecycle-records.js";
import { needFeatureLevel } from "../../../src/controller/coordination/on-demand-feature-upgrade.js";
import { FeatureUpgrade } from "../../../src/controller/coordination/lifecycle/feature-upgrade.js";
import { DEFAULT_FEATURE_LEVEL } from "../../../src/controller/metadata/records.js";
import { TestNet } from "../quorum/world.js";
import { Model } from "./model.js";

const UNDO = "kontiki.upgrade.undo.ms";
const RISE = [{ kind: "feature-level", level: DEFAULT_FEATURE_LEVEL }];

/** A cluster of the first release. `levels` maps each broker to the newest feature level that it supports. */
function old(levels: Readonly<Record<number, number>>, undoMs = 1_000): Model {
  const model = new Model({ [UNDO]: String(undoMs) }, 1);
  for (const [id, reads] of Object.entries(levels)) model.register(Number(id), { reads });
  return model;
}

const older = (model: Model) => olderNodes(model.image, model.controllers, DEFAULT_FEATURE_LEVEL);

test("any node can block a feature level upgrade, including offline brokers and controllers of unknown level", () => {
  const model = old({ 1: DEFAULT_FEATURE_LEVEL, 2: 1, 3: DEFAULT_FEATURE_LEVEL });
  model.controllers = [{ id: nodeId(3), reads: DEFAULT_FEATURE_LEVEL }, { id: nodeId(7), reads: 1 }, { id: nodeId(8) }];
  expect(older(model)).toEqual([2, 7, 8]);
  model.register(2, { reads: DEFAULT_FEATURE_LEVEL });
  model.controllers = [
    { id: nodeId(7), reads: DEFAULT_FEATURE_LEVEL },
    { id: nodeId(8), reads: DEFAULT_FEATURE_LEVEL },
  ];
  expect(older(model)).toEqual([]);
});

test("an unregistered broker does not block a feature level upgrade", () => {
  const model = old({ 1: DEFAULT_FEATURE_LEVEL, 2: 1 });
  model.do(decideUnregister(model.image, nodeId(2), model.context));
  expect(older(model)).toEqual([]);
});

test("the feature level rises after the rollback window, which restarts whenever an older build returns", () => {
  const model = old({ 1: DEFAULT_FEATURE_LEVEL, 2: 1 });
  const look = (since: number | null, nowMs: number) => checkUpgrade(model.image, since, nowMs, model.context);
  expect(look(null, 5)).toEqual({ readySinceMs: null, records: [] });
  model.register(2, { reads: DEFAULT_FEATURE_LEVEL });
  expect(look(null, 10)).toEqual({ readySinceMs: 10, records: [] });
  expect(look(10, 1_009)).toEqual({ readySinceMs: 10, records: [] });
  model.register(2, { reads: 1 });
  expect(look(10, 1_010)).toEqual({ readySinceMs: null, records: [] });
  model.register(2, { reads: DEFAULT_FEATURE_LEVEL });
  expect(look(10, 1_010)).toEqual({ readySinceMs: 10, records: RISE });
});

test("a dynamic cluster setting overrides the rollback window", () => {
  const model = old({ 1: DEFAULT_FEATURE_LEVEL });
  model.commit([{ kind: "config-changed", type: "broker", name: "", changes: [{ name: UNDO, value: "0" }] }]);
  expect(checkUpgrade(model.image, null, 10, model.context).records).toEqual(RISE);
});

/** The broker's interface to a controller that decides immediately. */
const asking = (model: Model) => ({
  get image() {
    return model.image;
  },
  admin: (command: AdminCommand) => Promise.resolve(model.do(decideAdmin(model.image, command, model.context))),
});

test("a request that needs a feature level raises it immediately, or learns which nodes are too old", async () => {
  const model = old({ 1: DEFAULT_FEATURE_LEVEL, 2: 1, 3: 1 });
  expect(await needFeatureLevel(asking(model), DEFAULT_FEATURE_LEVEL, 1_000)).toMatchObject({
    ok: false,
    error: "UNSUPPORTED_VERSION",
    message: expect.stringContaining("upgrade nodes 2, 3;") as string,
  });
  expect(model.image.featureLevel).toBe(1);
  for (const id of [2, 3]) model.register(id, { reads: DEFAULT_FEATURE_LEVEL });
  expect(await needFeatureLevel(asking(model), DEFAULT_FEATURE_LEVEL, 1_000)).toEqual({ ok: true });
  expect(model.image.featureLevel).toBe(DEFAULT_FEATURE_LEVEL);
  expect(model.do(decideFeatureUpgrade(model.image, DEFAULT_FEATURE_LEVEL, model.context)).results).toMatchObject([
    { error: "NONE" },
  ]); // a repeated upgrade succeeds, because two brokers may request it concurrently
});

test("the feature level rises to the required level even if a node does not support the newest", async () => {
  const model = old({ 1: DEFAULT_FEATURE_LEVEL, 2: 2 });
  expect(await needFeatureLevel(asking(model), 2, 1_000)).toEqual({ ok: true });
  expect(model.image.featureLevel).toBe(2);
  expect(await needFeatureLevel(asking(model), DEFAULT_FEATURE_LEVEL, 1_000)).toMatchObject({
    ok: false,
    message: expect.stringContaining("upgrade node 2") as string,
  });
});

test("the error names an active controller that is too old to support the upgrade request", async () => {
  const model = old({ 1: DEFAULT_FEATURE_LEVEL });
  const none = { error: null, message: null, results: [] };
  expect(await needFeatureLevel({ image: model.image, admin: () => Promise.resolve(none) }, 2, 1_000)).toMatchObject({
    ok: false,
    message: expect.stringContaining("the active controller runs an older build") as string,
  });
});

test("an older build is rejected after the upgrade, with advice", () => {
  const model = old({ 1: DEFAULT_FEATURE_LEVEL });
  model.do(decideFeatureUpgrade(model.image, DEFAULT_FEATURE_LEVEL, model.context));
  expect(model.register(2, { reads: 1 })).toMatchObject({
    ok: false,
    error: "UNSUPPORTED_VERSION",
    message: expect.stringContaining("run a newer build") as string,
  });
});

class ModelLog implements DecisionLog {
  readonly standing = { leader: nodeId(1) };
  active = true;
  constructor(readonly model: Model) {}

  get image() {
    return this.model.image;
  }

  get newest() {
    return this.active ? this.model.image : null;
  }

  decide<Reply>(decision: (image: Model["image"]) => Decision<Reply>): Promise<Outcome<Reply>> {
    return Promise.resolve({ ok: true, reply: this.model.do(decision(this.model.image)), position: 0n });
  }
}

test("the active controller checks automatically, and logs the start of the rollback window and the upgrade", async () => {
  const model = old({ 1: DEFAULT_FEATURE_LEVEL, 2: 1 }, 60_000);
  const net = new TestNet();
  const node = net.node("c");
  const events = () => node.lines.flatMap(({ fields }) => ("event" in fields ? [fields.event] : []));
  const upgrade = new FeatureUpgrade(node.world, new ModelLog(model), model.context);
  upgrade.begin();
  await net.run(120_000);
  expect(model.image.featureLevel).toBe(1);
  expect(events()).toEqual([]);
  model.register(2, { reads: DEFAULT_FEATURE_LEVEL });
  await net.run(30_000);
  expect(events()).toEqual(["upgrade-complete"]);
  upgrade.end(); // a new controller restarts the rollback window
  upgrade.begin();
  await net.run(59_000);
  expect(model.image.featureLevel).toBe(1);
  await net.run(5_000);
  expect(model.image.featureLevel).toBe(DEFAULT_FEATURE_LEVEL);
  expect(events()).toEqual(["upgrade-complete", "upgrade-complete", "feature-level-raised"]);
});

test("no ACLs are stored while a broker that cannot read them could become controller, as with ZooKeeper", () => {
  const model = old({ 1: DEFAULT_FEATURE_LEVEL, 2: 1 });
  const change = {
    type: "acl",
    name: "topic/literal/a",
    changes: [{ name: "allow read * User:a", value: "" }],
  } as const;
  const keep = () =>
    model.do(decideAlterSecurity(model.image, { kind: "alter-security", alterations: [change] }, model.context))
      .results[0];
  const isKept = () => model.image.config("acl", change.name).size > 0;
  expect([keep()?.error, keep()?.message, isKept()]).toEqual([
    "UNSUPPORTED_VERSION",
    expect.stringContaining("upgrade broker 2 first"),
    false,
  ]);
  // a Raft quorum preserves records that a controller cannot interpret
  model.controllers = [{ id: nodeId(7), reads: 1 }];
  expect([keep()?.error, isKept()]).toEqual(["NONE", true]);
});
