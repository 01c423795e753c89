/**
 * Whether a node may stop now. Tests the properties of the rule, and compares the impact on partitions with a direct
 * count.
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { nodeId, type NodeId } from "../../../src/platform/base/branded-id-types.js";
import { START, type Cursor } from "../../../src/controller/coordination/decide/partition-change.js";
import {
  impactBlock,
  merged,
  NO_IMPACT,
  type Impact,
} from "../../../src/controller/coordination/shutdown/partition-availability-impact.js";
import { decideShutdown, type StopView } from "../../../src/controller/coordination/shutdown/shutdown-approval.js";
import { decideCreateTopics } from "../../../src/controller/coordination/decide/topics.js";
import { ids, Model } from "./model.js";

const some = (max: number) => fc.subarray(Array.from({ length: max }, (_, i) => nodeId(i)));

const views = fc
  .record({
    brokers: some(6),
    fenced: some(6),
    voters: some(5),
    heard: some(5),
    inStep: some(5),
    leavers: some(6),
    leaves: some(6),
    settled: fc.boolean(),
  })
  .map(({ brokers, fenced, voters, heard, inStep, leavers, leaves, settled }): StopView => ({
    brokers: { all: brokers, up: brokers.filter((id) => !fenced.includes(id)) },
    voters: voters.map((id) => ({ id, heard: heard.includes(id) || inStep.includes(id), inStep: inStep.includes(id) })),
    leavers: leavers.map((id) => ({ id, leaves: leaves.includes(id) })),
    moving: [],
    newcomers: [],
    settled,
  }));
const HARM: Impact = { harmed: 2, harm: "t-0 would have 1 of 3 replicas in sync, but requires 2", unsparing: [] };
const ask = (id: NodeId, impact: Impact = NO_IMPACT) => ({ id, hasWaitedForOthers: true, together: false, impact });

describe("a request to stop", () => {
  test("is granted to one node at a time unless all stop, and never if partitions or the quorum need the node", async () => {
    await fc.assert(
      fc.property(views, fc.integer({ min: 0, max: 5 }).map(nodeId), fc.boolean(), (view, id, harms) => {
        const told = decideShutdown(view, ask(id, harms ? HARM : NO_IMPACT));
        expect(told.may).toBe(told.waits.length + told.harms.length === 0);
        if (told.together || !told.may) return;
        expect(view.leavers.filter((one) => one.leaves && one.id !== id)).toEqual([]);
        if (view.brokers.up.includes(id)) expect(harms).toBe(false);
        const left = view.voters.filter((one) => one.id !== id && one.inStep).length;
        const couldEver = view.voters.length - 1 > view.voters.length / 2;
        if (view.voters.some((one) => one.id === id) && couldEver) expect(left).toBeGreaterThan(view.voters.length / 2);
      }),
    );
  });

  test("is granted to some node immediately if all running nodes want to stop", async () => {
    await fc.assert(
      fc.property(views, (view) => {
        const running = [
          ...new Set([...view.brokers.up, ...view.voters.filter((one) => one.heard).map((one) => one.id)]),
        ];
        fc.pre(running.length > 1);
        const all = { ...view, settled: false, leavers: running.map((id) => ({ id, leaves: false })) };
        const told = running.map((id) => decideShutdown(all, { ...ask(id, HARM), hasWaitedForOthers: false }));
        expect(told.every((one) => one.together)).toBe(true);
        expect(told.some((one) => one.may)).toBe(true);
      }),
    );
  });

  const three = (inStep: readonly number[], leavers: StopView["leavers"] = []): StopView => ({
    brokers: { all: ids(0, 1, 2), up: ids(...inStep) },
    voters: ids(0, 1, 2).map((id) => ({ id, heard: inStep.includes(id), inStep: inStep.includes(id) })),
    leavers,
    moving: [],
    newcomers: [],
    settled: true,
  });

  test("is rejected while another voter is dead, and the response names that voter", () => {
    expect(decideShutdown(three([0, 1]), ask(nodeId(1)))).toMatchObject({
      may: false,
      harms: ["the metadata quorum would have 1 of 3 voters caught up, but requires 2: waiting for node 2"],
    });
    // a sole survivor does not mean that the whole cluster is shutting down
    expect(decideShutdown(three([1]), ask(nodeId(1))).may).toBe(false);
    expect(decideShutdown(three([0, 1, 2]), ask(nodeId(1))).may).toBe(true);
  });

  test("is granted with a warning if the quorum needs all of its voters", () => {
    const two: StopView = {
      ...three([0, 1]),
      brokers: { all: ids(0, 1), up: ids(0, 1) },
      voters: ids(0, 1).map((id) => ({ id, heard: true, inStep: true })),
    };
    expect(decideShutdown(two, ask(nodeId(0)))).toMatchObject({
      may: true,
      costs: ["the metadata quorum has 2 voters and loses its majority if any voter stops"],
    });
  });
});

describe("the impact of a stop on partitions", () => {
  function cluster(
    minIsr: number,
    partitions: readonly { readonly replicas: readonly NodeId[]; readonly away: readonly NodeId[] }[],
  ): Model {
    const model = new Model({ "min.insync.replicas": String(minIsr) });
    model.up(0, 1, 2, 3);
    partitions.forEach(({ replicas }, i) => {
      const topic = {
        name: `t${i}`,
        partitions: -1,
        replicationFactor: -1,
        assignments: [{ partition: 0, brokers: replicas }],
        configs: [],
      };
      expect(
        model.do(
          decideCreateTopics(
            model.image,
            { kind: "create-topics", topics: [topic], validateOnly: false },
            model.context,
          ),
        ).results[0]?.error,
      ).toBe("NONE");
    });
    for (const id of new Set(partitions.flatMap((one) => one.away))) {
      model.fence(id);
      model.up(id); // the broker is back, but not yet in any ISR
    }
    return model;
  }

  function impact(model: Model, id: NodeId, limit: number): Impact {
    let found: Impact = NO_IMPACT;
    for (let from: Cursor | null = START, blocks = 0; from !== null; blocks++) {
      expect(blocks).toBeLessThan(100);
      const block: Impact & { readonly next: Cursor | null } = impactBlock(model.image, id, from, limit, model.context);
      found = merged(found, block);
      from = block.next;
    }
    return found;
  }

  const partition = fc
    .shuffledSubarray(ids(0, 1, 2, 3), { minLength: 1, maxLength: 4 })
    .chain((replicas) => fc.record({ replicas: fc.constant(replicas), away: fc.subarray(replicas, { maxLength: 1 }) }));

  test("equals a direct count of each ISR, for blocks of any size", async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 4 }),
        fc.array(partition, { minLength: 1, maxLength: 6 }),
        fc.integer({ min: 1, max: 5 }),
        (minIsr, partitions, limit) => {
          const model = cluster(minIsr, partitions);
          for (const id of ids(0, 1, 2, 3)) {
            let harmed = 0;
            const unsparing: string[] = [];
            for (const topic of model.image.topics()) {
              const { isr, replicas } = topic.existing(0);
              if (!isr.includes(id)) continue;
              const left = isr.length - 1;
              if (left < replicas.length - 1 && left < minIsr)
                harmed++; // another replica may still rejoin the ISR
              else if (left < Math.min(minIsr, replicas.length)) unsparing.push(topic.name);
            }
            const found = impact(model, id, limit);
            expect([found.harmed, found.unsparing]).toEqual([harmed, unsparing]);
            expect(found.harm === null).toBe(harmed === 0);
          }
        },
      ),
      { numRuns: 60 },
    );
  });
});
