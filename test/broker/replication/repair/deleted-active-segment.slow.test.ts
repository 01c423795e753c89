/** A log without producer state does not roll when its start reaches its end, so its active segment may be deleted. */
import { expect, test } from "vitest";
import { writeFileAtomically } from "../../../../src/platform/world/atomic-file.js";
import type { Incarnation } from "../../../../src/testing/simulator/cluster/node.js";
import { TieredStage } from "../../tier/tiered-stage.js";

const SEGMENT = "/data/t-0/00000000000000000000.log";

test.each(["at startup", "while running"])(
  "corruption that is found %s in a deleted active segment does not remain in front of new records",
  async (when) => {
    const stage = await TieredStage.make({ "remote.storage.enable": "false" }, [1, 2]);
    await stage.write(2, { bytes: 10 });
    await stage.deleteRecords(2);
    const node = stage.cluster.node(2);
    const { disk } = node.machine;
    expect(stage.replica(2).log.segments.map(({ base }) => base)).toEqual([0]);
    if (when === "at startup")
      await writeFileAtomically((node.current as Incarnation).worlds.broker.disk, "/data/t-0/suspect", Buffer.alloc(0));
    const start = async () => {
      node.start();
      await stage.until("it is ready", () => stage.isReady(2));
      await stage.inSync(2);
    };
    node.stop();
    await stage.until("it has stopped", () => !node.isUp);
    if (when === "while running") await start();
    disk.tree.makeDurable();
    expect(disk.flipBit(SEGMENT, 65, 0)).toBe(true);
    if (when === "at startup") await start();
    else stage.replica(2).log.repair.mark(0);
    const { log } = stage.replica(2);
    await stage.until("it is repaired", () => !log.isCorrupt && !log.repair.isNeeded);

    await stage.write(2, { bytes: 10 });
    await stage.until("it has the records", () => stage.replica(2).highWatermark === 4);
    expect([log.isCorrupt, log.repair.isNeeded]).toEqual([false, false]);
    await stage.moveTo(2);
    expect(await stage.read(2)).toEqual([2, 3]);
  },
);
