/** Outages and errors of the bucket, in a tiered run. */
import type { Bucket, Harm } from "../bucket.js";
import { sleep, within } from "../commands.js";
import { type FaultInjector, NoEffect } from "./fault-injector.js";

/** All nodes may be down when a fault begins. */
const FIRST_REQUEST_MS = 30_000;

type Step = (bucket: Bucket) => unknown;

function fault(name: string, counter: "requests" | "harmed", begin: Step, end: Step): FaultInjector {
  return {
    name,
    lane: "bucket",
    needs: [],
    forMs: [2_000, 14_000],
    afterMs: 5_000,
    nodes: () => [],
    async inject({ cluster }, { forMs }) {
      const { bucket } = cluster.options;
      if (bucket === undefined) throw new NoEffect("the run has no bucket");
      await begin(bucket);
      const before = bucket[counter];
      await sleep(forMs);
      const affected = await within(FIRST_REQUEST_MS, () => bucket[counter] - before || null);
      await end(bucket);
      if (affected === null) throw new NoEffect("no request was affected");
      return `${affected} requests affected`;
    },
  };
}

const inProxy = (name: string, harm: Harm) =>
  fault(
    name,
    "harmed",
    (bucket) => (bucket.harm = harm),
    (bucket) => (bucket.harm = null),
  );

export const BUCKET_FAULTS: readonly FaultInjector[] = [
  fault(
    "bucket-pause",
    "requests",
    ({ server }) => server.signal("SIGSTOP"),
    ({ server }) => server.signal("SIGCONT"),
  ),
  fault(
    "bucket-kill",
    "requests",
    ({ server }) => server.kill(),
    ({ server }) => server.restart(),
  ),
  inProxy("bucket-throttle", "throttle"),
  inProxy("bucket-reset", "lose-response"),
  inProxy("bucket-corrupt", "corrupt"),
];
