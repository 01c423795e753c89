/** Helpers for tests in which the bucket loses objects. */
import { expect } from "vitest";
import { range, type TieredStage } from "./tiered-stage.js";

export const KEPT = { "local.retention.bytes": "-2" };
export const OFFLOADED = { "local.retention.bytes": "1" };

export async function uploaded(stage: TieredStage, count: number): Promise<void> {
  const last = await stage.write(count);
  await stage.until("the closed segments are uploaded", () => stage.row.end > last - 4);
  await stage.sim.sleep(500);
}

export function damage({ bucket }: TieredStage, keys: readonly string[], how: "remove" | "shorten"): void {
  expect(keys).not.toEqual([]);
  for (const key of keys)
    if (how === "remove") bucket.objects.delete(key);
    else bucket.objects.set(key, bucket.objects.get(key)?.subarray(0, -1) ?? new Uint8Array(0));
}

export async function expectReadableFromBucket(stage: TieredStage, ids = [1, 2, 3]): Promise<void> {
  for (const id of ids) await stage.offloaded(id);
  await stage.restart(); // empties the caches
  expect(stage.keys(".state")).not.toEqual([]);
  expect(await stage.read()).toEqual(range(0, stage.replica().log.end));
}
