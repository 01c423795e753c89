/** Which min.insync.replicas is stored: the default, the value in the nodes' files, or a dynamic one. */
import { expect, test } from "vitest";
import { bootstrapRecords } from "../../../src/controller/coordination/decide/bootstrap-records.js";
import { decideConfigs } from "../../../src/controller/coordination/decide/configs.js";
import { clusterMinIsrRecords, topicMinIsrRecords } from "../../../src/controller/coordination/decide/min-isr.js";
import { decideCreateTopics } from "../../../src/controller/coordination/decide/topics.js";
import { MIN_ISR, minIsrConflict } from "../../../src/controller/metadata/default-min-isr.js";
import { effectiveMinIsr, topicSettingText } from "../../../src/controller/metadata/topic-settings.js";
import { Model } from "./model.js";

const FACTORS = [1, 2, 3, 4];

class Cluster extends Model {
  /** Has four brokers, and topics `r1` to `r4` with that many replicas. */
  constructor(inFiles?: number) {
    super();
    this.commit(bootstrapRecords("c", this.context).filter(({ kind }) => kind === "config-changed"));
    for (const id of FACTORS) this.restart(id, inFiles);
    this.created = this.do(decideCreateTopics(this.image, creation(), this.context));
  }

  readonly created;

  restart(id: number, minIsr?: number): void {
    this.register(id, { configured: minIsr === undefined ? {} : { minIsr } });
    this.unfence(id);
    this.update();
  }

  /** Sets or removes the cluster-wide value, or that of a topic. */
  alter(value: string | null, topic?: string): void {
    const operations = [{ name: MIN_ISR, op: value === null ? "delete" : "set", value } as const];
    const resources = [{ type: topic === undefined ? "broker" : "topic", name: topic ?? "", operations } as const];
    const command = { kind: "incremental-alter-configs", resources, validateOnly: false } as const;
    expect(this.do(decideConfigs(this.image, command, this.context)).results).toMatchObject([{ error: "NONE" }]);
    this.update();
  }

  update(): void {
    this.commit(clusterMinIsrRecords(this.image, this.context));
    for (const topic of [...this.image.topics()]) this.commit(topicMinIsrRecords(this.image, topic));
  }

  get effective(): readonly number[] {
    return FACTORS.map((factor) => effectiveMinIsr(this.image, `r${factor}`, factor, this.context.defaults));
  }

  /** Stores a cluster-wide value as version 0.6.0 does, without its origin. */
  storeWithoutOrigin(value: string): void {
    this.commit([{ kind: "config-changed", type: "broker", name: "", changes: [{ name: MIN_ISR, value }] }]);
    this.update();
  }
}

function creation() {
  const shape = { partitions: 1, assignments: [], configs: [] };
  const topics = FACTORS.map((replicationFactor) => ({ ...shape, name: `r${replicationFactor}`, replicationFactor }));
  return { kind: "create-topics", topics, validateOnly: false, sharesConfigs: true } as const;
}

test("the default is 2 for three or more replicas and otherwise 1, and is described as such", () => {
  const cluster = new Cluster();
  const { image, context, created } = cluster;
  expect(cluster.effective).toEqual([1, 1, 2, 2]);
  const described = FACTORS.map((factor) => topicSettingText(image, `r${factor}`, MIN_ISR, context.defaults));
  expect(described).toEqual(["1", "1", "2", "2"]);
  const replied = created.results.map((one) =>
    (one.configs ?? created.sharedConfigs)?.find(({ name }) => name === MIN_ISR),
  );
  expect(replied).toMatchObject(described.map((value) => ({ value, isDefault: true })));
});

test("a configured value also applies to two replicas", () => {
  expect(new Cluster(2).effective).toEqual([1, 2, 2, 2]);
  const cluster = new Cluster();
  cluster.alter("2");
  expect(cluster.effective).toEqual([1, 2, 2, 2]);
  cluster.alter(null);
  expect(cluster.effective).toEqual([1, 1, 2, 2]);
});

test("a topic's own value stays when the cluster-wide value changes", () => {
  const cluster = new Cluster();
  cluster.alter("1", "r2");
  cluster.alter("3");
  expect(cluster.effective).toEqual([1, 1, 3, 3]);
});

test("in a rolling change of the files, a higher value applies from the first restart, and a lower from the last", () => {
  const cluster = new Cluster(1);
  const roll = (minIsr?: number) =>
    FACTORS.map((id) => {
      cluster.restart(id, minIsr);
      return cluster.effective[3];
    });
  expect(roll(3)).toEqual([3, 3, 3, 3]);
  expect(roll(1)).toEqual([3, 3, 3, 1]);
  expect(roll()).toEqual([2, 2, 2, 2]);
});

test("one broker's file does not lower the default of the others", () => {
  const cluster = new Cluster();
  for (const id of [1, 2, 3]) cluster.restart(id, 1);
  expect(cluster.effective).toEqual([1, 1, 2, 2]);
  cluster.restart(4, 1);
  expect(cluster.effective).toEqual([1, 1, 1, 1]);
});

test("a dynamic value overrides the files across restarts, until a file asks for more than it did", () => {
  const cluster = new Cluster(2);
  cluster.alter("1");
  cluster.restart(1, 2);
  expect(cluster.effective).toEqual([1, 1, 1, 1]);
  expect(minIsrConflict(cluster.image, 2)).toBeNull();
  expect(minIsrConflict(cluster.image, 3)).toContain(`"kontiki brokers alter --config ${MIN_ISR}=3"`);
  cluster.alter(null);
  expect(cluster.effective).toEqual([1, 2, 2, 2]);
});

test("a value that version 0.6.0 stored stays, and conflicts only with a higher value in a file", () => {
  const cluster = new Cluster();
  cluster.storeWithoutOrigin("1");
  cluster.restart(1, 2);
  expect(cluster.effective).toEqual([1, 1, 1, 1]);
  expect([1, 2].map((configured) => minIsrConflict(cluster.image, configured) !== null)).toEqual([false, true]);
  cluster.storeWithoutOrigin("3");
  expect(cluster.effective).toEqual([1, 2, 3, 3]);
  expect(minIsrConflict(cluster.image, 2)).toBeNull();
});

test("the value from the files stays while brokers are rolled back to version 0.6.0, which does not report it", () => {
  const cluster = new Cluster(3);
  for (const id of FACTORS) cluster.register(id, { configured: null });
  cluster.update();
  expect(cluster.effective).toEqual([1, 2, 3, 3]);
});
