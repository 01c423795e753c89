/** Copies and restores of tiered topics. */
import { describe, expect, test } from "vitest";
import type { TestCluster } from "../../../src/testing.js";
import { cluster, valuesOf } from "../../testing/kit/stage.js";
import { HISTORY, tiered, withHistory } from "../../testing/kit/tiered-stage.js";
import { fill, MIB, smallCluster } from "../backup/restore-stage.js";
import { backedUp, emptyCluster, folderStore, restored } from "../backup/stage.js";
import { copied, expectEqual } from "./stage.js";

/** @returns a function that transfers what the target lacks, and returns all messages */
async function transfer(command: string, source: TestCluster, target: TestCluster) {
  const store = await folderStore();
  return async () => {
    if (command === "restore") await backedUp(source, store, { chunkBytes: MIB });
    const { text, warnings } = await (command === "copy"
      ? copied({ source, target }, { throttle: 1_000 * MIB })
      : restored(target, store));
    await expectEqual({ source, target });
    return [text, ...warnings].join("\n");
  };
}

describe.each(["copy", "restore"])("%s", (command) => {
  const config = { "local.retention.ms": 60_000, "remote.log.delete.on.disable": true };

  test("keeps a topic tiered, and resumes when both logs end in a slow bucket", async () => {
    const [{ kafka: source, send }, target] = [await withHistory(tiered(config)), await emptyCluster()];
    const run = await transfer(command, source, target);
    expect(await run()).toContain("without remote.log.delete.on.disable");
    expect(await target.settings("orders")).toMatchObject({ "local.retention.ms": "60000" });
    await send(["e"]);
    for (const kafka of [source, target]) {
      await kafka.offload("orders");
      await kafka.restore(await kafka.snapshot()); // empties the cache
      await kafka.failBucket({ delay: 120 });
    }
    await run();
    expect(await valuesOf(target)).toEqual([...HISTORY, "e"]);
  });

  test("omits the settings if the target has no bucket", async () => {
    const { kafka: source } = await withHistory(tiered(config));
    const target = await emptyCluster({ settings: { "remote.log.storage.url": "" } });
    expect(await (await transfer(command, source, target))()).toMatch(
      /without local.retention.ms, .*remote.storage.enable/,
    );
  });

  test.each(["keep", "delete"] as const)("fills a tiered topic beyond the disk's size, with %s", async (pressure) => {
    const source = await cluster();
    const { kafka: target } = await smallCluster(pressure, { ...tiered({ "segment.bytes": MIB }).topics, other: {} });
    await fill(source, 18);
    await fill(target, 3, "other");
    await (
      await transfer(command, source, target)
    )();
    expect(await target.records("other")).toHaveLength(12);
  });
});

test("the size estimate of a copy includes the source's bucket, and counts no byte twice", async () => {
  const source = await cluster(tiered({ "segment.bytes": MIB }));
  await fill(source, 12);
  await source.offload("orders");
  await fill(source, 4);
  await source.advance("1s");
  const { kafka: target } = await smallCluster("keep", { orders: {} });
  await expect(copied({ source, target })).rejects.toThrow(/not enough disk space for 16(\.0)? MiB/);
});
