/**
 * Plain commits, transactional commits, markers, deletions and failovers in random order. Clients always read what a
 * naive replay of the log yields, and the log contains every acknowledged write.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { ErrorName } from "../../../src/protocol/wire/errors.js";
import { readBatchHeader } from "../../../src/protocol/records/batch.js";
import { readControlRecord } from "../../../src/protocol/records/control-records.js";
import { readRecords } from "../../../src/protocol/records/record-reader.js";
import { Consumer, fetchOffset } from "./consumer.js";
import { Producer, TransactionsOf } from "./producer.js";
import { context, GroupSim } from "./sim.js";
import { decodeRecord } from "./stored-records.js";

type Command =
  | { readonly do: "commit" | "delete"; readonly partition: number }
  | { readonly do: "commit in transaction"; readonly who: number; readonly partition: number }
  | { readonly do: "end"; readonly who: number; readonly result: "commit" | "abort" }
  | { readonly do: "crash"; readonly keep: number }
  | { readonly do: "delete group" | "stall" | "flow" | "refuse" | "accept" | "settle" | "look" };

const partition = fc.integer({ min: 0, max: 2 });
const who = fc.integer({ min: 0, max: 2 });
const command: fc.Arbitrary<Command> = fc.oneof(
  { weight: 4, arbitrary: fc.record({ do: fc.constant("commit" as const), partition }) },
  { weight: 8, arbitrary: fc.record({ do: fc.constant("commit in transaction" as const), who, partition }) },
  {
    weight: 5,
    arbitrary: fc.record({
      do: fc.constant("end" as const),
      who,
      result: fc.constantFrom("commit" as const, "commit" as const, "abort" as const),
    }),
  },
  { weight: 1, arbitrary: fc.record({ do: fc.constant("delete" as const), partition }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant("crash" as const), keep: fc.integer({ min: 0, max: 6 }) }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constantFrom("delete group", "stall", "refuse") }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constantFrom("flow", "accept") }) },
  { weight: 5, arbitrary: fc.record({ do: fc.constantFrom("settle", "look") }) },
);

interface Written {
  readonly at: number;
  readonly partition: number;
  readonly value: number | null; // null: a tombstone
  readonly producerId: bigint | null;
}

/** A partition's newest visible offset, and whether no open transaction can change it. */
interface Standing {
  readonly offset: number;
  readonly stable: boolean;
}

/**
 * Replays the log: the record with the highest offset wins, if its transaction has committed and no tombstone follows
 * it.
 */
function readLog(sim: GroupSim): { readonly standings: readonly Standing[]; readonly values: ReadonlySet<number> } {
  const written: Written[] = [];
  const ends: { readonly at: number; readonly producerId: bigint; readonly commit: boolean }[] = [];
  for (const { base, bytes } of sim.partition.batches) {
    const header = readBatchHeader(bytes);
    for (const [i, record] of readRecords(bytes).entries()) {
      const at = base + i;
      if (header.control) {
        ends.push({ at, producerId: header.producerId, commit: readControlRecord(record).type === "commit" });
        continue;
      }
      const read = decodeRecord(record.key ?? Buffer.alloc(0), record.value);
      if (read.kind !== "offset") continue;
      const value = read.value === null ? null : Number(read.value.offset);
      written.push({
        at,
        partition: read.partition,
        value,
        producerId: header.transactional ? header.producerId : null,
      });
    }
  }
  const endOf = (one: Written) => ends.find((end) => end.producerId === one.producerId && end.at > one.at);
  const standings = [0, 1, 2].map((index): Standing => {
    const all = written.filter((one) => one.partition === index);
    const gone = all.findLast(({ value }) => value === null)?.at ?? -1;
    const left = all.filter(({ at }) => at > gone);
    const last = left.findLast((one) => one.producerId === null || endOf(one)?.commit === true);
    const stable = left.every((one) => one.producerId === null || endOf(one) !== undefined);
    return { offset: last?.value ?? -1, stable };
  });
  return { standings, values: new Set(written.flatMap(({ value }) => value ?? [])) };
}

interface Count {
  committed: number;
  inTransaction: number;
  ended: number;
  unstable: number;
}

async function run(commands: readonly Command[], count: Count): Promise<void> {
  const sim = await GroupSim.started();
  const transactions = new TransactionsOf(sim);
  const producers = [0, 1, 2].map((i) => new Producer(sim, transactions, BigInt(i), i !== 2));
  const plain = new Consumer(sim);
  const asked: Promise<unknown>[] = [];
  const acknowledged = new Set<number>();
  let offset = 0;

  const acknowledge = async (value: number, answer: Promise<ErrorName>, kind: "committed" | "inTransaction") => {
    if ((await answer) !== "NONE") return;
    acknowledged.add(value);
    count[kind]++;
  };
  const look = async () => {
    sim.partition.auto = true;
    sim.partition.commit();
    await sim.clock.settle();
    const { standings, values } = readLog(sim);
    for (const value of acknowledged) expect(values.has(value), `${value} was acknowledged`).toBe(true);
    for (const [index, { offset: last, stable }] of standings.entries()) {
      if (!stable) count.unstable++;
      expect(await fetchOffset(sim, "g", { partition: index })).toBe(last);
      const told = await fetchOffset(sim, "g", { partition: index, requireStable: true });
      expect(told).toBe(stable ? last : "UNSTABLE_OFFSET_COMMIT");
    }
  };

  for (const one of commands) {
    switch (one.do) {
      case "commit":
        asked.push(acknowledge(++offset, plain.commit(offset, { partition: one.partition }), "committed"));
        break;
      case "commit in transaction": {
        const producer = producers[one.who] as Producer;
        if (producer.ending) break; // a client waits for its EndTxn response
        if (!producer.rises) producer.hasGroup = true;
        asked.push(acknowledge(++offset, producer.commit(offset, { partition: one.partition }), "inTransaction"));
        break;
      }
      case "end": {
        const producer = producers[one.who] as Producer;
        if (producer.ending && producer.decided !== one.result) break; // a decided outcome cannot change
        if (!producer.hasGroup) break;
        asked.push(producer.end(one.result).then((error) => void (count.ended += error === "NONE" ? 1 : 0)));
        break;
      }
      case "delete": {
        const topics = [{ name: "t", partitions: [{ partitionIndex: one.partition }] }];
        asked.push(sim.api.offsetDelete({ groupId: "g", topics }, context(0)));
        break;
      }
      case "delete group":
        asked.push(sim.api.deleteGroups({ groupsNames: ["g"] }, context(2)));
        break;
      case "stall":
        sim.partition.auto = false;
        break;
      case "flow":
        sim.partition.auto = true;
        sim.partition.commit();
        break;
      case "refuse":
        sim.partition.refuse = "NOT_ENOUGH_REPLICAS";
        break;
      case "accept":
        sim.partition.refuse = null;
        break;
      case "settle":
        await sim.clock.settle();
        break;
      case "look":
        await look();
        break;
      case "crash":
        await sim.clock.settle();
        sim.partition.auto = true;
        await sim.failover(sim.partition.highWatermark + one.keep);
        await look();
        break;
    }
  }
  await look();
  await sim.clock.advance(10_000);
  expect(await sim.now(Promise.all(asked).then(() => "answered")), "every request has an answer").toBe("answered");
  await sim.failover();
  await look();
  expect(sim.halts).toEqual([]);
}

test("every coordinator serves the offsets that the log contains", { timeout: 60_000 }, async () => {
  const count: Count = { committed: 0, inTransaction: 0, ended: 0, unstable: 0 };
  await fc.assert(
    fc.property(fc.array(command, { minLength: 5, maxLength: 60 }), (commands) => run(commands, count)),
    {
      numRuns: Number(process.env["KONTIKI_RUNS"] ?? 150),
      plugins: [fc.interruptAfterTimeLimit(45_000)],
      seed: Number(process.env["KONTIKI_SEED"] ?? 20261222),
    },
  );
  for (const [what, times] of Object.entries(count))
    expect(times, `${what}: the runs got somewhere`).toBeGreaterThan(50);
});
