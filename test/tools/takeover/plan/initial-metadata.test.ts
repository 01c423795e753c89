/**
 * Runs the real controller logic on the first metadata image, for seeded clusters and any order of broker registration.
 */
import { expect, test } from "vitest";
import { decideUnregister } from "../../../../src/controller/coordination/decide/broker-lifecycle-records.js";
import { decideConfigs } from "../../../../src/controller/coordination/decide/configs.js";
import { rebalanceRecords } from "../../../../src/controller/coordination/decide/elections.js";
import { decideIsr } from "../../../../src/controller/coordination/decide/isr.js";
import { decideProducerIds } from "../../../../src/controller/coordination/decide/producer-ids.js";
import { checkImage } from "../../../../src/controller/metadata/image-invariants.js";
import { ClusterImage } from "../../../../src/controller/metadata/image-implementation.js";
import type { PartitionImage } from "../../../../src/controller/metadata/image-interfaces.js";
import { DEFAULT_FEATURE_LEVEL } from "../../../../src/controller/metadata/records.js";
import { conditionOf, isConditionId } from "../../../../src/controller/metadata/replica-disk-condition.js";
import type { NodeId } from "../../../../src/platform/base/branded-id-types.js";
import { SeededRandom } from "../../../../src/testing/sim-host/seeded-random.js";
import { firstRecords } from "../../../../src/tools/takeover/plan/initial-metadata.js";
import { FIRST_BROKER_EPOCH, type PlannedPartition, type TakeoverPlan } from "../../../../src/tools/takeover/types.js";
import { directory, Model } from "../../../controller/coordination/model.js";
import { cluster, idOf, ids, kept, log, partition, planOf, survey, three, topic } from "./surveys.js";

const BROKERS = ids(1, 2, 3, 4, 5);

function founded(plan: TakeoverPlan, present: readonly NodeId[], draws = SeededRandom.from(0)): Model {
  const model = new Model();
  const built = present.map((nodeId) => ({ nodeId, directories: [directory(nodeId, 0)], quorumDirectory: null }));
  const bytes = (count: number) => Uint8Array.from({ length: count }, () => draws.below(256));
  model.image = ClusterImage.empty;
  model.commit(firstRecords({ ...plan, clusterId: "c" }, built, { bytes, uuid: () => idOf("first") }));
  return model;
}

function shuffled<T>(items: readonly T[], draws: SeededRandom): T[] {
  return items
    .map((item) => ({ item, at: draws.next() }))
    .sort((a, b) => a.at - b.at)
    .map(({ item }) => item);
}

/** Broker 5 may be missing. Each partition has another ISR or ELR member, and the logs differ at random. */
function drawnPlan(draws: SeededRandom, without: readonly NodeId[]) {
  const rows = Array.from({ length: 12 }, () => {
    const replicas = shuffled(BROKERS, draws).slice(0, 2 + draws.below(3));
    const member = replicas.find((id) => id !== 5);
    const members = replicas.filter((id) => id === member || draws.below(3) > 0);
    return partition(replicas, draws.below(3) === 0 ? { isr: [], elr: members } : { isr: members });
  });
  const of = cluster({ topics: [topic("orders", ...rows)] });
  const kafka = { "min.insync.replicas": String(1 + draws.below(3)) };
  const surveys = BROKERS.filter((id) => !without.includes(id)).map((id) => {
    const logs = rows.flatMap(({ replicas }, index) =>
      replicas.includes(id)
        ? [
            log("orders", {
              partition: index,
              lastEpoch: draws.below(6) === 0 ? 4 : 5,
              end: draws.below(4) === 0 ? 90 : 100,
            }),
          ]
        : [],
    );
    return survey(id, of, { voters: BROKERS, kafka, logs });
  });
  const plan = planOf(surveys, { without });
  for (const [index, { isr }] of plan.topics[0]!.partitions.entries())
    expect([...rows[index]!.isr, ...rows[index]!.elr]).toEqual(expect.arrayContaining([...isr]));
  return plan;
}

function eachPartition(model: Model, plan: TakeoverPlan, look: (p: PartitionImage, planned: PlannedPartition) => void) {
  for (const [index, planned] of plan.topics[0]!.partitions.entries())
    look(model.image.topic("orders")!.existing(index), planned);
}

test("the first leader is the first planned replica that registers with the disk prepared by the takeover", () => {
  for (let seed = 0; seed < 40; seed++) {
    const draws = SeededRandom.from(seed);
    const without = draws.below(2) === 0 ? ids(5) : [];
    const plan = drawnPlan(draws, without);
    const present = BROKERS.filter((id) => !without.includes(id));
    const model = founded(plan, present, draws);
    const emptied = ids(1 + draws.below(8));
    const [registered, up] = [new Set<NodeId>(), new Set<NodeId>()];
    checkImage(model.image);
    model.mend();
    for (const id of shuffled([...BROKERS, ...BROKERS], draws)) {
      if (registered.has(id)) {
        model.unfence(id);
        up.add(id);
      } else {
        const disk = emptied.includes(id) ? 1 : 0;
        // An excluded broker can register with directories that a takeover has just built, but not with a disk on which
        // a node has run.
        if (without.includes(id)) expect(model.register(id, { disk }).ok).toBe(false);
        expect(model.register(id, { disk, previousBrokerEpoch: FIRST_BROKER_EPOCH }).ok).toBe(true);
      }
      registered.add(id);
      checkImage(model.image);
      eachPartition(model, plan, (p, planned) => {
        const whole = planned.isr.filter((one) => !emptied.includes(one));
        const where = `seed ${seed}, partition ${p.index}`;
        const mayLead = whole.filter((one) => up.has(one));
        if (mayLead.length > 0) expect(mayLead, where).toContain(p.leader);
        else expect([p.leader, whole.filter((one) => ![...p.isr, ...p.elr].includes(one))], where).toEqual([null, []]);
        // A leader that commits alone leaves no other replica eligible.
        const minIsr = Number(model.image.config("broker", "").get("min.insync.replicas"));
        if (p.leader !== null && minIsr === 1) expect(p.elr, where).toEqual([]);
        expect(p.leaderEpoch, where).toBeGreaterThan(5);
      });
    }
    expect(model.image.uncleanElections).toBe(0);
  }
});

test("leadership returns to Kafka's preferred replicas once the followers are in sync", () => {
  const plan = drawnPlan(SeededRandom.from(1), []);
  const model = founded(plan, BROKERS);
  model.up(...BROKERS);
  eachPartition(model, plan, ({ topicId, index, leader, leaderEpoch, partitionEpoch, replicas }) => {
    const isr = replicas.map((id) => ({ id, brokerEpoch: model.image.broker(id)!.epoch }));
    const ask = { topicId, partition: index, leaderEpoch, partitionEpoch, isr, recovered: true };
    model.do(decideIsr(model.image, leader!, [ask], model.context));
  });
  model.commit(rebalanceRecords(model.image, Infinity, model.context));
  eachPartition(model, plan, ({ leader }, { replicas }) => expect(leader).toBe(replicas[0]));
});

test("trap 3: no replica has one of Kafka's reserved directory ids, which would mark its disk as failed", () => {
  const plan = planOf(three(cluster({ topics: [topic("orders", partition([1, 2, 3]))] })).slice(0, 2), {
    without: ids(3),
  });
  const { image } = founded(plan, ids(1, 2));
  const p = image.topic("orders")!.existing(0);
  expect(p.directories.slice(0, 2)).toEqual([directory(1, 0), directory(2, 0)]);
  expect(p.replicas.map((id) => conditionOf(p, id))).toEqual(["online", "online", "online"]);
  expect(image.directories.ids.filter(isConditionId)).toEqual([]);
});

test("the initial metadata has the default feature level, Kafka's next producer id, and broker secrets", () => {
  const { image } = founded(planOf(three(cluster())), ids(1, 2, 3));
  expect(image.featureLevel).toBe(DEFAULT_FEATURE_LEVEL);
  expect(decideProducerIds(image, BROKERS[0]!).reply.first).toBe(1000n);
  expect(new Set(image.brokers().map(({ secret }) => secret)).size).toBe(3);
});

test("an unclean election waits until the planned leader has started once, or is given up", () => {
  const topics = [topic("orders", partition([1, 2], { isr: ids(2) }))];
  const entries = [kept("topic", "orders", { "unclean.leader.election.enable": "true" })];
  const plan = planOf(three(cluster({ topics, kept: entries })));
  const leaderAfter = (...steps: readonly ((model: Model) => unknown)[]) => {
    const model = founded(plan, ids(1, 2, 3));
    for (const step of steps) step(model);
    return model.image.topic("orders")!.existing(0).leader;
  };
  const stale = (model: Model) => model.up(1);
  const registers = (model: Model) => model.register(2);
  const complete = (model: Model) => model.up(2);
  const sets = (name: string, value: string) => (model: Model) => {
    const resources = [{ type: "topic", name: "orders", operations: [{ op: "set", name, value }] }] as const;
    model.do(
      decideConfigs(model.image, { kind: "incremental-alter-configs", resources, validateOnly: false }, model.context),
    );
  };
  expect(leaderAfter(stale)).toBe(null);
  expect(leaderAfter(stale, sets("min.insync.replicas", "2"))).toBe(null);
  expect(leaderAfter(stale, sets("unclean.leader.election.enable", "true"))).toBe(1);
  expect(leaderAfter(registers, registers, stale, (model) => model.mend())).toBe(null);
  expect(leaderAfter(stale, complete)).toBe(2);
  expect(leaderAfter(complete, (model) => model.fence(2), registers, stale)).toBe(1);
  expect(leaderAfter(stale, (model) => model.register(2, { disk: 1 }))).toBe(1);
  expect(leaderAfter((model) => model.do(decideUnregister(model.image, BROKERS[1]!, model.context)), stale)).toBe(1);
});
