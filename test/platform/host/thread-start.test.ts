import { expect, onTestFinished, test, vi } from "vitest";
import { isWorkerFailure } from "../../../src/platform/world/worker-failure.js";
import { hostWorldFactory } from "./world-factory.js";

vi.mock("../../../src/platform/host/threads/start-worker.js", () => ({
  startWorker() {
    throw Object.assign(new Error("EAGAIN"), { code: "ERR_WORKER_INIT_FAILED" });
  },
}));

test("if the system cannot create a thread, each job fails with a retriable error", async () => {
  const worlds = await hostWorldFactory({ jobs: { module: "never loaded" } });
  onTestFinished(() => worlds.end());
  const world = await worlds.world();
  const input = Uint8Array.of(1);
  const jobs = [world.offload("a", input, {}), world.offload("b", input, {}), world.worker().run("c", input, {})];
  expect(await Promise.all(jobs.map((job) => job.catch(isWorkerFailure)))).toEqual([true, true, true]);
});
