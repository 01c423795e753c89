import { expect, test, vi } from "vitest";
import { DiskFailureGuard } from "../../../src/broker/replication/disks/disk-failure-guard.js";
import { IoScheduler } from "../../../src/platform/host/disk/io-scheduler.js";
import type { HostLifetime } from "../../../src/platform/host/process/host-lifetime.js";
import { hostWorldFactory } from "./world-factory.js";

test.each(["sync", "bounded"] as const)("a hanging %s call stays visible while other calls complete", async (kind) => {
  const traffic = new IoScheduler({ halted: false, check: () => undefined } as unknown as HostLifetime, "raft");
  let complete = (): void => undefined;
  const hanging = traffic.run(kind, "a", () => new Promise<void>((resolve) => (complete = resolve)));
  await vi.waitUntil(() => traffic.silence.ms >= 50, { timeout: 10_000 });
  await traffic.run("sync", "b", () => Promise.resolve());
  expect(traffic.silence.ms).toBeGreaterThanOrEqual(50);
  complete();
  await hanging;
  expect(traffic.silence.ms).toBe(0);
});

test("one of several log directories uses sendfile too", async () => {
  const worlds = await hostWorldFactory();
  try {
    const world = await worlds.world({ disk: "d" });
    const guarded = new DiskFailureGuard(world, ".", 2, () => undefined).world;
    const files = [world, guarded].map(({ disk }) => disk.open("segment", { create: true }));
    expect(files.map((file) => file.region?.(0, 10)?.length)).toEqual([10, 10]);
  } finally {
    await worlds.end();
  }
});
