/** Whatever was written, and whatever fails meanwhile, the target ends up equal to the source, record by record. COPY_SEEDS=100 tries more. */
import { CompressionTypes, type Transaction } from "kafkajs";
import { expect, test } from "vitest";
import { drawsFrom, type Draw } from "../../draws.js";
import { client, cluster, producerOf, until } from "../../testing/kit/stage.js";
import { bounds, copied, cutAt, expectEqual } from "./stage.js";

const SEEDS = Array.from({ length: Number(process.env["COPY_SEEDS"] ?? 3) }, (_, i) => i + 1);
const PARTITIONS = 2;

function batchOf(draw: Draw) {
  const partition = draw(PARTITIONS);
  const messages = Array.from({ length: 1 + draw(5) }, () => ({
    partition,
    key: `key ${draw(12)}`,
    value: draw(8) === 0 ? null : `${draw(1e9)} `.repeat(draw(20) === 0 ? 8_000 : 1),
    timestamp: String(Date.now() - draw(1_000)),
    headers: draw(2) === 0 ? {} : { trace: String(draw(1e6)) },
  }));
  return { topic: "orders", messages, compression: draw(2) === 0 ? CompressionTypes.GZIP : CompressionTypes.None };
}

test.each(SEEDS)("source and target are equal, seed %i", async (seed) => {
  const draw = drawsFrom(seed);
  const config = {
    "cleanup.policy": seed % 2 === 0 ? "delete" : "compact,delete",
    "message.timestamp.type": draw(3) === 0 ? "LogAppendTime" : "CreateTime",
    "segment.ms": 60_000,
    "retention.ms": -1,
    "min.cleanable.dirty.ratio": 0,
  };
  const source = await cluster({ clock: "manual", topics: { orders: { partitions: PARTITIONS, config } } });
  const target = await cluster({ clock: "manual", nodes: 3, topics: {}, settings: { "log.cleaner.enable": false } });
  const plain = (await producerOf(client(source), { idempotent: true })).producer;
  const tills = await Promise.all(
    ["one", "two"].map(async (transactionalId) => ({
      ...(await producerOf(client(source), { transactionalId, idempotent: true })),
      open: null as Transaction | null,
    })),
  );
  const end = async (till: (typeof tills)[number]) => {
    await till.open?.[draw(2) === 0 ? "commit" : "abort"]();
    till.open = null;
  };
  const write = async (steps: number) => {
    for (let i = 0; i < steps; i++) {
      const till = tills[draw(3)];
      if (till === undefined) await plain.send(batchOf(draw));
      else if (draw(3) === 0) await end(till);
      else await (till.open ??= await till.producer.transaction()).send(batchOf(draw));
    }
  };

  await write(30);
  for (const till of tills) await end(till);
  await source.advance("10m"); // lets compaction run
  await cutAt(
    source,
    (await bounds(source)).map(({ end }) => draw(Math.ceil(end / 2) + 1)),
  );
  await copied({ source, target });

  let isStopped = false;
  const copiers = [1, 2].map(() => copied({ source, target }, { follow: true, isStopped: () => isStopped }));
  // waits until the copiers have connected
  await source.fail({ api: "Fetch", close: "mid-response", times: 2 }).whenStruck();
  for (let round = 0; round < 3; round++) {
    const leader = (await target.partitions("orders"))[draw(PARTITIONS)]!.leader!;
    const fault = async () => {
      if (draw(2) === 0) return target.moveLeader("orders", draw(PARTITIONS));
      await target.broker(leader).kill();
      await target.broker(leader).start();
    };
    await Promise.all([fault(), write(12)]);
  }
  isStopped = true;
  await Promise.all(copiers);
  for (const till of tills) await end(till);
  await until(async () => expect((await copied({ source, target })).data.complete).toBe(true));

  for (const id of [1, 2, 3]) {
    for (let partition = 0; partition < PARTITIONS; partition++) await target.moveLeader("orders", partition, id);
    expect((await expectEqual({ source, target })).length).toBeGreaterThan(10);
  }
});
