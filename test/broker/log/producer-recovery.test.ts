/** A recovery with little memory drops expired producers, but never live ones. */
import { expect, test } from "vitest";
import { ENTRY_BYTES } from "../../../src/broker/log/producers/producer-memory.js";
import { MemoryDisk } from "./memory-disk.js";
import { append, Incarnation, NOW, openLog, synced } from "./world.js";

const COUNT = 100;

test("a scan of the whole log keeps the live producers, although all timestamps are old", async () => {
  const disk = new MemoryDisk();
  const first = new Incarnation(disk);
  const directory = await first.open();
  const log = await openLog(directory);
  const write = (id: number) => append(log, { timestamp: 1, producer: { id: BigInt(id), epoch: 0, sequence: 0 } });
  for (let id = 0; id < COUNT; id++) write(id);
  await log.producers.expire(first.world.slices.task("expiry"), NOW + 1, 1);
  for (let id = COUNT; id < 2 * COUNT; id++) write(id);
  await synced(log);
  await log.close();
  await directory.close(1n);
  await first.view.unlink("data/t-0/leader-epoch-checkpoint"); // recovery then scans the whole log

  const second = new Incarnation(disk);
  second.world.memoryBudget.shares.producers.limitBytes = COUNT * ENTRY_BYTES;
  const recovered = await openLog(await second.open());
  expect([...recovered.producers.describe()].map(({ producerId }) => Number(producerId))).toEqual(
    Array.from({ length: COUNT }, (_, i) => COUNT + i),
  );
  expect(recovered.producers.expiredBelow).toBe(COUNT);
});
