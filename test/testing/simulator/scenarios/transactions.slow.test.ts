/** Transactions with delayed requests, a dying coordinator, or competing producers. Scenarios C19 to C23. */
import { expect } from "vitest";
import { scenario } from "./stage/scenario.js";

const CAST = {
  nodes: 3,
  replicas: [1, 2, 3],
  minIsr: 2,
  settings: { "transaction.state.log.num.partitions": "1" },
} as const;

for (const late of ["commit", "abort"] as const) {
  scenario(
    `C19: an EndTxn to ${late} was held up, and its client has taken a new epoch: it does not end the next transaction`,
    CAST,
    async (on) => {
      const coordinator = await on.findTransactions();
      const [old, fresh] = [on.transactional(), on.transactional("elsewhere")];
      const epoch = await old.identify();
      expect(await old.write("a", epoch, 0)).toBe("NONE");
      on.hold("client", coordinator);
      const held = old.finish(epoch, late);
      await on.pass(1_000);
      expect(await fresh.settle(epoch, late)).toBe("NONE");
      const next = await fresh.identify();
      expect(await fresh.write("b", next, 0)).toBe("NONE");
      on.heal();
      expect(await on.end("the late one is answered", held)).toBe("PRODUCER_FENCED");
      expect(await fresh.write("c", next, 1)).toBe("NONE");
      expect(await fresh.settle(next, late === "commit" ? "abort" : "commit")).toBe("NONE");
      expect(await on.committedValues()).toEqual(late === "commit" ? ["a"] : ["b", "c"]);
    },
  );
}

for (const moment of ["has written its decision", "has told the partition"] as const) {
  scenario(`C20: a coordinator dies once it ${moment}: its successor carries it out`, CAST, async (on) => {
    const { probes } = on.stage;
    await on.findTransactions();
    const producer = on.transactional();
    const epoch = await producer.identify();
    expect(await producer.write("a", epoch, 0)).toBe("NONE");
    const asked = producer.finish(epoch, "commit");
    const marked = () => [1, 2, 3].some((id) => on.log(id).length > 1);
    const decided = () => probes.transactions.decision(Number(epoch.id), epoch.epoch) !== null;
    await on.until(`it ${moment}`, moment === "has written its decision" ? decided : marked);
    const dead = on.transactionsAt();
    on.kill(dead);
    await on.until("another one coordinates", () => on.transactionsAt() !== dead);
    await on.end("it was answered, or not", asked);
    expect(await producer.settle(epoch, "commit")).toBe("NONE");
    expect(await on.committedValues()).toEqual(["a"]);
  });
}

scenario(
  "C21: a transaction was aborted and its producer begins anew: the same sequences are no repetition of what was aborted",
  CAST,
  async (on) => {
    await on.findTransactions();
    const producer = on.transactional();
    const first = await producer.identify();
    expect(await producer.write("a", first, 0)).toBe("NONE");
    expect(await producer.settle(first, "abort")).toBe("NONE");
    const second = await producer.identify();
    expect(second.epoch).toBeGreaterThan(first.epoch);
    expect(await producer.write("b", second, 0)).toBe("NONE");
    expect(await producer.settle(second, "commit")).toBe("NONE");
    expect(await on.committedValues()).toEqual(["b"]);
  },
);

scenario(
  "C22: a marker is written, and no replica has it yet: nobody reads what it commits until one has",
  { ...CAST, controller: 3 },
  async (on) => {
    await on.findTransactions();
    const producer = on.transactional();
    const epoch = await producer.identify();
    expect(await producer.write("a", epoch, 0)).toBe("NONE");
    expect(await on.committedNow()).toEqual([]);
    const leader = on.leader() ?? 0;
    const marked = () => on.log(leader).length > 1;
    const asked = producer.finish(epoch, "commit");
    await on.until("the leader has the marker", marked);
    expect(on.replica(leader)?.highWatermark).toBe(1);
    expect(await on.committedNow()).toSatisfy(
      (values: readonly string[]) => values.length === 0 || (on.replica(leader)?.highWatermark ?? 0) > 1,
    );
    expect(await on.end("it is answered", asked)).toBe("NONE");
    expect(await on.committedValues()).toEqual(["a"]);
  },
);

scenario(
  "C23: a producer was away while another one took its transactional id: nothing that it sends is taken any more",
  CAST,
  async (on) => {
    await on.findTransactions();
    const [zombie, heir] = [on.transactional(), on.transactional("elsewhere")];
    const old = await zombie.identify();
    expect(await zombie.write("z", old, 0)).toBe("NONE");
    const fresh = await heir.identify();
    expect(await heir.write("h", fresh, 0)).toBe("NONE");
    expect(await zombie.write("y", old, 1)).not.toBe("NONE");
    expect(await zombie.settle(old, "commit")).not.toBe("NONE");
    expect(await heir.settle(fresh, "commit")).toBe("NONE");
    expect(await on.committedValues()).toEqual(["h"]);
  },
);
