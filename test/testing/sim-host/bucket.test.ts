/** The simulated bucket and its faults. */
import { expect, test } from "vitest";
import { assert } from "../../../src/platform/base/assert.js";
import { Simulation } from "../../../src/testing/sim-host/simulation.js";

function setUp() {
  const sim = new Simulation({ seed: 1, guarded: false });
  const open = (name: string) => {
    const store = sim.machine(name).start().world({ role: "broker" }).openObjectStore?.("s3://bucket");
    assert(store !== undefined, "a simulated machine has a bucket");
    return store;
  };
  return { sim, bucket: sim.bucket, store: open("n1"), other: open("n2") };
}
const bytes = () => Uint8Array.of(1, 2, 3);
const fails = (call: Promise<unknown>, code = "unavailable") => expect(call).rejects.toMatchObject({ code });

test("machines share objects, which are read by range and listed in pages", async () => {
  const { sim, bucket, store, other } = setUp();
  bucket.pageSize = 2;
  await sim.drive(async () => {
    for (const key of ["a/3", "a/1", "b/1", "a/2"]) await store.put(key, bytes());
    expect(await other.get("a/1", { start: 1, end: 9 })).toEqual(Uint8Array.of(2, 3));
    expect(await other.list("a/")).toMatchObject({ objects: [{ key: "a/1" }, { key: "a/2" }], isTruncated: true });
    expect(await other.list("a/", "a/2")).toEqual({ objects: [{ key: "a/3", bytes: 3 }], isTruncated: false });
    await other.remove("a/1");
    await fails(store.get("a/1"), "missing");
    bucket.inject({ corruptRate: 1, machine: "n1" });
    expect(await store.get("b/1")).not.toEqual(bytes());
    expect(await other.get("b/1")).toEqual(bytes());
  });
});

test("a write can take effect although it failed or its writer crashed", async () => {
  const { sim, bucket, store } = setUp();
  bucket.inject({ errorRate: 1, when: ({ key }) => key === "error" });
  bucket.inject({ lostResponseRate: 1, when: ({ key }) => key === "lost" });
  bucket.inject({ lateRate: 1, when: ({ key }) => key === "late" });
  for (const key of ["error", "lost", "late"]) await sim.drive(() => fails(store.put(key, bytes())));
  void store.put("crashed", bytes());
  sim.machine("n1").crash();
  expect(bucket.keys()).toEqual(["lost"]);
  await sim.run(5000);
  expect(bucket.keys()).toEqual(["crashed", "late", "lost"]);
});

test("a hanging request ends when it times out, its client is closed, or the outage ends", async () => {
  const { sim, bucket, store, other } = setUp();
  sim.at(40_000, bucket.inject({ outage: "hang" }));
  await sim.drive(() => fails(store.list("")));
  expect(sim.nowMs).toBeGreaterThan(bucket.timeoutMs);
  sim.at(35_000, () => other.close());
  await sim.drive(() => fails(other.list("")));
  expect(sim.nowMs).toBe(35_000);
  await sim.drive(() => store.put("a", bytes()));
  expect(sim.nowMs).toBeGreaterThan(40_000);
});
