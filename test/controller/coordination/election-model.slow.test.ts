/**
 * Enumerates every outage of three replicas with up to two faults, against the controller's real decisions. The
 * expectations follow from what happened to the disks, not from the election's rule.
 */
import { expect, test } from "vitest";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { Cluster, type Ends } from "./election-cluster.js";
import { directory } from "./model.js";

const BROKERS = [1, 2, 3];
const ORDERS = BROKERS.flatMap((a) => BROKERS.filter((b) => b !== a).map((b) => [a, b, 6 - a - b]));
/** The brokers that leave, in this order, while the partition still works. */
const HISTORIES = [[], [1], [3], [1, 2], [3, 2]];
/** The records below this offset were deleted on all replicas. */
const START = 2;
/** A copy from epoch 0 has uncommitted records where the other logs have epoch 1. */
const EPOCHS = [
  { epoch: 0, start: 0 },
  { epoch: 1, start: 3 },
];

/** `loses`: the newest committed record, or the whole log. `isSilent`: neither broker nor controller can notice. */
const FAULTS = {
  "torn write": { loses: "nothing", isSilent: false },
  "lost start checkpoint": { loses: "nothing", isSilent: true },
  "shortened file": { loses: "newest", isSilent: true },
  "corrupt last batch": { loses: "newest", isSilent: false },
  "reported loss": { loses: "newest", isSilent: false },
  "older copy": { loses: "newest", isSilent: false },
  "older copy that diverged": { loses: "newest", isSilent: false },
  "running snapshot that diverged": { loses: "newest", isSilent: true },
  "missing directory": { loses: "all", isSilent: false },
  "new disk": { loses: "all", isSilent: false },
  "never returns": { loses: "all", isSilent: false },
} as const;
type Fault = keyof typeof FAULTS;
type Faults = ReadonlyMap<number, Fault>;

function* faultSets(): Generator<Faults> {
  const all = BROKERS.flatMap((id) => Object.keys(FAULTS).map((fault) => [id, fault as Fault] as const));
  yield new Map();
  for (const first of all) {
    yield new Map([first]);
    for (const second of all) if (second[0] > first[0]) yield new Map([first, second]);
  }
}

/** Commits a record after each departure if it can, and then loses power on all machines. */
function before(minIsr: number, history: readonly number[]) {
  const cluster = new Cluster(minIsr);
  const ends = new Map(BROKERS.map((id) => [id, 5]));
  let holders: readonly number[] = BROKERS;
  for (const id of history) {
    cluster.fence(id);
    if (cluster.p.isr.length < minIsr) continue;
    holders = cluster.p.isr;
    for (const holder of holders) ends.set(holder, (ends.get(holder) ?? 0) + 1);
  }
  return { cluster, image: cluster.image, ends, holders, committed: Math.max(...ends.values()) };
}

function restart(cluster: Cluster, id: number, fault: Fault | undefined): void {
  if (cluster.image.broker(nodeId(id))?.fenced === false && fault === "new disk") cluster.fence(id);
  if (fault === "new disk") cluster.restart(id, { directories: [directory(id, 1)] });
  else if (fault?.startsWith("older copy")) cluster.restartFrom(id, 1n);
  else if (fault === "reported loss") cluster.lose(id);
  else if (fault === "missing directory") cluster.lose(id, { isMissing: true });
  else cluster.crash(id, fault === "torn write" || fault === "corrupt last batch" ? "all" : []);
}

/** @param isMissedFirst whether the controller fences the silent brokers before the first one registers */
function play(state: ReturnType<typeof before>, faults: Faults, order: readonly number[], isMissedFirst: boolean) {
  const { cluster } = state;
  cluster.image = state.image;
  const running: { -readonly [id in keyof Ends]: Ends[id] } = {};
  const elect = () => {
    for (const id of cluster.unheard) if (cluster.image.broker(nodeId(id))?.fenced === false) return;
    const [, id, start] = /^(\d) adopts (\d)$/.exec(cluster.p.leader === null ? cluster.compare(running) : "") ?? [];
    if (start === undefined) return;
    const [lastEpoch = 0, end = 0, more] = running[Number(id)] ?? [];
    running[Number(id)] = [lastEpoch, end, { ...more, start: Number(start) }];
    cluster.compare(running);
  };
  const miss = (ids: readonly number[]) => ids.forEach((id) => cluster.unheard.has(id) && cluster.fence(id));
  const hasLeader = () => cluster.p.leader !== null && cluster.p.leader in running;
  for (const id of BROKERS) cluster.unheard.add(id);
  if (isMissedFirst) miss(BROKERS);
  for (const id of order) {
    const fault = faults.get(id);
    if (fault === "never returns" || hasLeader()) continue;
    const { loses } = fault === undefined ? { loses: "nothing" } : FAULTS[fault];
    const end = loses === "all" ? 0 : (state.ends.get(id) ?? 0) - (loses === "newest" ? 1 : 0);
    const start = fault === "lost start checkpoint" ? 0 : START;
    if (fault?.endsWith("diverged")) running[id] = [0, 99, { start, highWatermark: 3, epochs: EPOCHS.slice(0, 1) }];
    else running[id] = end === 0 ? [-1, 0, { start: 0 }] : [1, end, { start, highWatermark: 4, epochs: EPOCHS }];
    restart(cluster, id, fault);
    elect();
  }
  miss(BROKERS);
  elect();
  const isUnaided = hasLeader();
  for (const [id, fault] of faults) if (fault === "never returns" && !isUnaided) cluster.unregister(id);
  elect();
  return { isUnaided, log: running[cluster.p.leader ?? 0] };
}

test.each([1, 2].flatMap((minIsr) => HISTORIES.map((history) => [minIsr, history] as const)))(
  "with min.insync.replicas=%i, after brokers %j have left, no outage loses or withholds records needlessly",
  (minIsr, history) => {
    const state = before(minIsr, history);
    const { holders, committed } = state;
    const violations: string[] = [];
    let runs = 0;
    for (const faults of faultSets()) {
      const own = holders.flatMap((id) => faults.get(id) ?? []);
      const losing = own.filter((fault) => FAULTS[fault].loses !== "nothing");
      const hasCopy = losing.length < holders.length;
      // A log that looks intact is believed if another confirms it, so a second fault can hide a silent one.
      const shortened = own.filter((fault) => FAULTS[fault].loses === "newest");
      const mayLose = !hasCopy || (shortened.length === 2 && shortened.some((fault) => FAULTS[fault].isSilent));
      const mayRestore =
        mayLose || (own.includes("lost start checkpoint") && own.length >= Math.min(2, holders.length));
      const mustResume = hasCopy && (!own.includes("never returns") || (own.length === 1 && holders.length === 3));
      for (const order of ORDERS)
        for (const isMissedFirst of [true, false]) {
          const { isUnaided, log } = play(state, faults, order, isMissedFirst);
          const note = (what: string) => violations.push(`${what}: ${[...faults].join(" ")}, order ${order.join("")}`);
          if (log !== undefined && (log[0] < 1 || log[1] < committed) && !mayLose) note("a committed record is lost");
          if (log !== undefined && log[1] === 0) note("offsets restart at 0");
          if (log !== undefined && log[2]?.start !== START && !mayRestore) note("deleted records return");
          if (mustResume && !isUnaided) note("the partition stays offline");
          if (hasCopy && log === undefined) note("unregistering the lost brokers does not end the wait");
          runs++;
        }
    }
    expect([runs, violations.slice(0, 20)]).toEqual([4_764, []]);
  },
);
