/**
 * A node without a quorum counts as ready only if it is certain that nothing is running that a rolling update could
 * disrupt.
 */
import { expect, test } from "vitest";
import {
  afterCheck,
  FIRST_START_MS,
  CHECK_GAP_MS,
  LoneVoter,
  NO_WATCH,
  RESTART_MS,
  waitsInVain,
} from "../../src/node/lone-voter.js";
import { PodSet } from "./pod-set.js";
import { NetworkFault, NoSuchName, type NetworkFaultCode } from "../../src/platform/world/network.js";

test.each([
  [1, 0, 0, true, false],
  [3, 1, 1, true, false], // The other two form a quorum.
  [3, 2, 1, true, false], // The unresponsive voter may be running.
  [3, 2, 2, true, true],
  [5, 2, 2, true, false],
  [5, 4, 3, true, true], // No quorum can form, even if the unresponsive voter is running.
  [7, 3, 3, true, false],
  [7, 4, 4, true, true],
  [3, 1, 1, false, true], // Bootstrapping a cluster needs all voters.
  [3, 2, 1, false, false], // The unresponsive voter may belong to an existing cluster.
  [3, 0, 0, false, false],
])("%i voters, %i missing, %i known to be down, bootstrapped %s: quorum is impossible is %s", (...row) => {
  const [count, missing, absent, isFounded, isSo] = row;
  expect(afterCheck(NO_WATCH, { count, missing, absent, isFounded }, 5).sinceMs).toBe(isSo ? 5 : null);
});

/**
 * Checks every 3 s, like a readiness probe. `absent` gives the number of the three voters that are down at each check.
 */
function probes(absent: readonly number[], everyMs = 3_000) {
  let vigil = NO_WATCH;
  absent.forEach(
    (one, i) => (vigil = afterCheck(vigil, { count: 3, missing: one, absent: one, isFounded: true }, i * everyMs)),
  );
  return vigil;
}

test("a node stops expecting a quorum after 20 s of continuously missing voters, or later at a first start", () => {
  const looks = (ms: number) => Array.from({ length: ms / 1_000 + 1 }, () => 2);
  expect(waitsInVain(probes(looks(RESTART_MS - 1_000), 1_000), true)).toBe(false);
  expect(waitsInVain(probes(looks(RESTART_MS), 1_000), true)).toBe(true);
  expect(waitsInVain(probes(looks(RESTART_MS), 1_000), false)).toBe(false);
  expect(waitsInVain(probes(looks(FIRST_START_MS), 1_000), false)).toBe(true);
  expect(waitsInVain(probes([2, 2, 2, 2, 1, 2, 2, 2, 2]), true)).toBe(false); // A voter was briefly running.
  // A voter is running again at the last check.
  expect(waitsInVain(probes([2, 2, 2, 2, 2, 2, 2, 2, 1]), true)).toBe(false);
  // The gaps between checks are too long.
  expect(waitsInVain(probes([2, 2, 2, 2], CHECK_GAP_MS + 1), true)).toBe(false);
});

test("only a refused connection or a nonexistent name proves that a voter is down", async () => {
  const looksFor = async (fault: NetworkFault | null) => {
    let nowMs = 0;
    const told: string[] = [];
    const voter = new LoneVoter({
      clock: { nowMs: () => nowMs } as never,
      logger: { warn: (_: unknown, text: string) => told.push(text) } as never,
      network: {
        connect: () => (fault === null ? Promise.resolve({ destroy: () => undefined }) : Promise.reject(fault)),
      } as never,
    });
    const missing = [1, 2].map((id) => ({ id, address: { host: `n${id}`, port: 9093 }, end: null }));
    let ready = false;
    for (; nowMs <= 2 * RESTART_MS; nowMs += 3_000) ready = await voter.check({ count: 3, missing, isFounded: true });
    expect(told.length).toBe(ready ? 1 : 0); // The warning is logged once, not on every probe.
    return ready;
  };
  expect(await looksFor(new NetworkFault("refused", ""))).toBe(true);
  expect(await looksFor(new NoSuchName(""))).toBe(true);
  for (const code of ["unresolved", "unreachable", "timed-out", "reset", "untrusted"] satisfies NetworkFaultCode[])
    expect(await looksFor(new NetworkFault(code, "")), code).toBe(false);
  expect(await looksFor(null)).toBe(false); // Some process is listening, so the voter may be running.
});

test("voters that have moved during a DNS outage are not considered down", async () => {
  let nowMs = 0;
  const voter = new LoneVoter({
    clock: { nowMs: () => nowMs } as never,
    logger: { warn: () => undefined } as never,
    network: {
      // Nothing listens at the voters' old addresses.
      connect: ({ forceNew = false }) => Promise.reject(new NetworkFault(forceNew ? "unresolved" : "refused", "")),
    } as never,
  });
  const missing = [1, 2].map((id) => ({ id, address: { host: `n${id}`, port: 9093 }, end: null }));
  for (; nowMs <= 2 * RESTART_MS; nowMs += 3_000)
    expect(await voter.check({ count: 3, missing, isFounded: true })).toBe(false);
});

test("a rolling update repairs a set of broken pods one by one, whether it was bootstrapped or not", async () => {
  const set = await PodSet.make();
  try {
    for (const round of ["a first start", "over the disks of before"]) {
      /** Like Kubernetes: replace the last pod first, and continue only once it is ready. */
      for (const id of [2, 1, 0]) {
        const { controller, broker } = await set.start(id, 3);
        const voter = new LoneVoter(set.world);
        let probed = set.world.clock.nowMs();
        let inVain: Promise<boolean> = Promise.resolve(false);
        let lone = false;
        await set.until(`node ${id} is ready in ${round}`, () => {
          const { electorate } = controller?.quorum.status() ?? {};
          if (set.world.clock.nowMs() - probed >= 3_000 && electorate !== undefined) {
            probed = set.world.clock.nowMs();
            inVain = voter.check(electorate);
            void inVain.then((is) => (lone = is));
          }
          return lone || broker.isReady();
        });
        expect(lone).toBe(id === 2 || (id === 1 && round === "a first start"));
      }
      await set.ready(0, 1, 2);
      for (const id of [0, 1, 2]) set.kill(id);
    }
    expect(set.faults).toEqual([]);
  } finally {
    await set.end();
  }
});
