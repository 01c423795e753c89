/** Slow hardware: bandwidth, distance, slow and stalled disks, and suspended machines. */
import { expect, onTestFinished, test } from "vitest";
import { Simulation } from "../../../src/testing/sim-host/simulation.js";

function machines() {
  const sim = new Simulation({ seed: 1, guarded: false });
  onTestFinished(() => sim.end());
  const a = sim.machine("a", { disk: { syncMs: 0.1, volumes: { "/d1": 2 ** 20, "/d2": 2 ** 20 } } });
  const near = a.start().world({ role: "client" });
  const far = sim.machine("b").start({ rpcPort: 9093 }).world({ role: "server" });
  /** Sends on a new connection, and counts the bytes that arrive. */
  const upload = (port: number, bytes: number) =>
    sim.drive(async () => {
      const received = { bytes: 0 };
      await far.network.listen({ host: "", port }, (one) => one.onData((chunk) => (received.bytes += chunk.length)));
      (await near.network.connect({ host: "b", port, timeoutMs: 1_000 })).write([new Uint8Array(bytes)]);
      return received;
    });
  return { sim, a, near, far, upload };
}

test("bytes arrive progressively, and connections share the bandwidth", async () => {
  const { sim, upload } = machines();
  sim.network.shape(["b"], ["a"], { bytesPerSecond: 1e6 });
  sim.network.heal();
  const [large, small] = [await upload(1, 5e6), await upload(2, 1e6)];
  await sim.run(1_000);
  expect(large.bytes / 1e6).toBeCloseTo(0.5, 0.8);
  expect(small.bytes / 1e6).toBeCloseTo(0.5, 0.8);
  await sim.run(4_000);
  expect(large.bytes / 1e6).toBeCloseTo(3, 1);
  sim.network.shape(["a"], ["b"], { bytesPerSecond: Infinity });
  await sim.run(4_500);
  expect([large.bytes, small.bytes]).toEqual([5e6, 1e6]);
});

test("a power loss discards the bytes that wait for bandwidth", async () => {
  const { sim, a, upload } = machines();
  sim.network.shape(["a"], ["b"], { bytesPerSecond: 10_000 });
  const received = await upload(1, 30_000);
  sim.at(1_000, () => a.powerLoss());
  await sim.run(10_000);
  expect(received.bytes / 10_000).toBeCloseTo(1, 0.5);
});

test("an rpc message waits behind other streams of its connection", async () => {
  const { sim, near, far } = machines();
  sim.network.shape(["a"], ["b"], { bytesPerSecond: 100_000, roundTripMs: 200 });
  const arrivals: number[][] = [];
  far.rpc.serve("test/Send", (stream) =>
    stream.onMessage(({ length }) => arrivals.push([length, Math.round(sim.nowMs / 100) * 100])),
  );
  for (const bytes of [200_000, 10]) {
    const stream = near.rpc.open({ host: "b", port: 9093 }, "test/Send");
    sim.at(1_000, () => stream.send(new Uint8Array(bytes)));
  }
  await sim.run(5_000);
  expect(Object.fromEntries(arrivals)).toEqual({ 200_000: 3_100, 10: 3_100 });
});

test("a stalled volume holds its own calls only, and a sync delay applies to all", async () => {
  const { sim, a, near } = machines();
  a.disk.syncDelayMs = 300;
  a.disk.stallVolume("/d1");
  sim.at(5_000, () => a.disk.stallVolume("/d1", false));
  const syncedAt = async (path: string) => {
    await near.disk.open(path, { create: true }).sync();
    return Math.round(sim.nowMs / 10) * 10;
  };
  expect(await sim.drive(() => Promise.all(["/d1/f", "/d2/f"].map(syncedAt)))).toEqual([5_300, 300]);
});

test("a suspend stops the monotonic clock and its timers, but not the wall clock", async () => {
  const { sim, a, near } = machines();
  const { clock } = near;
  const [startMs, startWallMs] = [clock.nowMs(), clock.wallMs()];
  const fired: number[][] = [];
  const note = () =>
    fired.push([clock.nowMs() - startMs, clock.wallMs() - startWallMs].map((ms) => Math.round(ms / 1000)));
  clock.after(2_000, note);
  clock.after(20_000, note);
  const cancelled = clock.after(3_000, note);
  sim.at(1_000, () => a.suspend());
  sim.at(11_000, () => a.resume());
  sim.at(12_500, () => cancelled.cancel());
  await sim.run(60_000);
  expect(fired).toEqual([
    [2, 12],
    [20, 30],
  ]);
});
