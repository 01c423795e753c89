/** When a node without a quorum counts as ready all the same: only where it is certain that nothing runs which an update could harm. */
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
  [3, 1, 1, true, false], // two are a quorum
  [3, 2, 1, true, false], // the one that is silent may be there
  [3, 2, 2, true, true],
  [5, 2, 2, true, false],
  [5, 4, 3, true, true], // whether the silent one is there or not
  [7, 3, 3, true, false],
  [7, 4, 4, true, true],
  [3, 1, 1, false, true], // all are needed to found a cluster
  [3, 2, 1, false, false], // the silent one may belong to one
  [3, 0, 0, false, false],
])(
  "of %i voters %i are missing and %i do not run, in a cluster that is founded (%s): none can form is %s",
  (...row) => {
    const [count, missing, absent, isFounded, isSo] = row;
    expect(afterCheck(NO_WATCH, { count, missing, absent, isFounded }, 5).sinceMs).toBe(isSo ? 5 : null);
  },
);

/** Looks every 3 s, as a probe does, while so many of three voters do not run. */
function probes(absent: readonly number[], everyMs = 3_000) {
  let vigil = NO_WATCH;
  absent.forEach(
    (one, i) => (vigil = afterCheck(vigil, { count: 3, missing: one, absent: one, isFounded: true }, i * everyMs)),
  );
  return vigil;
}

test("it takes 20 s without a break, and longer before a first start", () => {
  const looks = (ms: number) => Array.from({ length: ms / 1_000 + 1 }, () => 2);
  expect(waitsInVain(probes(looks(RESTART_MS - 1_000), 1_000), true)).toBe(false);
  expect(waitsInVain(probes(looks(RESTART_MS), 1_000), true)).toBe(true);
  expect(waitsInVain(probes(looks(RESTART_MS), 1_000), false)).toBe(false);
  expect(waitsInVain(probes(looks(FIRST_START_MS), 1_000), false)).toBe(true);
  expect(waitsInVain(probes([2, 2, 2, 2, 1, 2, 2, 2, 2]), true)).toBe(false); // somebody was there for a moment
  expect(waitsInVain(probes([2, 2, 2, 2, 2, 2, 2, 2, 1]), true)).toBe(false); // and here somebody is there again
  expect(waitsInVain(probes([2, 2, 2, 2], CHECK_GAP_MS + 1), true)).toBe(false); // nobody has looked in between
});

test("only a machine that says so, or a name that is gone, tells that a voter does not run", async () => {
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
    expect(told.length).toBe(ready ? 1 : 0); // once, not with each probe
    return ready;
  };
  expect(await looksFor(new NetworkFault("refused", ""))).toBe(true);
  expect(await looksFor(new NoSuchName(""))).toBe(true);
  for (const code of ["unresolved", "unreachable", "timed-out", "reset", "untrusted"] satisfies NetworkFaultCode[])
    expect(await looksFor(new NetworkFault(code, "")), code).toBe(false);
  expect(await looksFor(null)).toBe(false); // somebody listens, whoever it is
});

test("voters that have moved while no name server answers are not taken for dead", async () => {
  let nowMs = 0;
  const voter = new LoneVoter({
    clock: { nowMs: () => nowMs } as never,
    logger: { warn: () => undefined } as never,
    network: {
      connect: ({ anew = false }) => Promise.reject(new NetworkFault(anew ? "unresolved" : "refused", "")), // where they were before, nothing listens
    } as never,
  });
  const missing = [1, 2].map((id) => ({ id, address: { host: `n${id}`, port: 9093 }, end: null }));
  for (; nowMs <= 2 * RESTART_MS; nowMs += 3_000)
    expect(await voter.check({ count: 3, missing, isFounded: true })).toBe(false);
});

test("a set whose pods are all broken is mended one by one, founded or not: each lets the next one be replaced", async () => {
  const set = await PodSet.make();
  try {
    for (const round of ["a first start", "over the disks of before"]) {
      /** Kubernetes: the last pod first, and no other before it is ready. */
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
