/** Leader epochs that were rebuilt from a corrupt log do not show where the log began. */
import { expect, test } from "vitest";
import { segmentName } from "../../../src/broker/log/files/file-names.js";
import { MemoryDisk } from "./memory-disk.js";
import { append, Incarnation, openLog, synced } from "./world.js";

const OLDEST = `data/t-0/${segmentName(0, "log")}`;

test.each([1, 2])(
  "the log start offset stays if the oldest segment, with %i of 2 batches corrupt, is removed",
  async (corrupt) => {
    const disk = new MemoryDisk();
    const reopen = async () => {
      const incarnation = new Incarnation(disk);
      const directory = await incarnation.open();
      const log = await openLog(directory);
      const close = async () => {
        await log.close();
        await directory.close(1n);
        return incarnation.view;
      };
      return { log, close };
    };

    const first = await reopen();
    for (let i = 0; i < 2; i++) append(first.log, {});
    first.log.repair.parts.appender.roll();
    append(first.log, {});
    await synced(first.log);
    const view = await first.close();
    await view.unlink("data/t-0/leader-epoch-checkpoint");
    const file = view.open(OLDEST);
    for (let i = 1; i <= corrupt; i++) file.writeAt((file.size() / 2) * i - 2, [Uint8Array.of(0xee)]);
    await file.sync();
    file.close();

    const second = await reopen();
    expect(second.log.repair.ranges.at(-1)?.next).toBe(corrupt);
    await (await second.close()).unlink(OLDEST);

    const { log } = await reopen();
    expect(log.start).toBe(0);
    expect(log.repair.ranges).toMatchObject([{ base: 0, next: 2 }]);
  },
);
