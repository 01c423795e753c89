import { expect, test } from "vitest";
import { openLogs } from "../../../src/broker/replication/open-logs.js";
import { MemoryDisk } from "../log/memory-disk.js";
import { append, Incarnation, openLog, SETTINGS, synced } from "../log/world.js";

test.each(["data/t-0/partition.metadata", "data/t-0"])(
  "a log reports a loss if %s disappears after startup has listed it",
  async (path) => {
    const disk = new MemoryDisk();
    const first = new Incarnation(disk);
    const log = await openLog(await first.open());
    append(log);
    await synced(log);
    first.kill();

    const life = new Incarnation(disk);
    const directory = await life.open();
    const found = await directory.found();
    await life.view.removeTree(path);
    directory.found = () => Promise.resolve(found);
    const lost: boolean[] = [];
    await openLogs(
      directory,
      SETTINGS,
      () => true,
      ({ recovery }) => lost.push(recovery.lostBelowDurable),
      () => undefined,
    );
    expect(lost).toEqual([true]);
  },
);
