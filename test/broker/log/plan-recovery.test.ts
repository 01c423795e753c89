import { expect, test } from "vitest";
import {
  planRecovery,
  planScan,
  type FoundLog,
  type RecoveryStep,
  type ScannedLog,
} from "../../../src/broker/log/recover/plan-recovery.js";

/**
 * Every input of recovery, with its possible values. The log ends at 10, so a log start offset of 12 is beyond the end.
 */
const FACTS = {
  clean: ["yes", "no"],
  durable: ["yes", "no"],
  boot: ["same", "new"],
  markers: ["none", "lost", "suspect", "unsynced", "all"],
  "failed-sync": ["none", "covered-10", "covered-11", "unknown"],
  checkpoint: ["none", "10", "11"],
  cut: ["none", "tail", "doubtful"],
  damage: ["none", "deleted", "counts"], // "deleted" is below the log start offset, and "counts" is above it
  start: ["0", "12"],
} as const;
type Fact = keyof typeof FACTS;
type Case = Readonly<Record<Fact, string>>;

/** Yields all combinations that can occur. */
function* cases(): Generator<Case> {
  let all: Partial<Record<Fact, string>>[] = [{}];
  for (const [fact, values] of Object.entries(FACTS))
    all = all.flatMap((one) => values.map((value) => ({ ...one, [fact]: value })));
  for (const one of all as Case[]) {
    if (one.clean === "yes" && one["failed-sync"] !== "none") continue; // a node whose sync fails does not stop cleanly
    // data that may have been acknowledged counts as corrupt
    if (one.cut === "doubtful" && one.damage !== "counts") continue;
    yield one;
  }
}

function found(one: Case): FoundLog {
  const { markers, checkpoint } = one;
  const sync = one["failed-sync"];
  const isSet = (marker: string) => markers === marker || markers === "all";
  return {
    clean: one.clean === "yes",
    durable: one.durable === "yes",
    sameBoot: one.boot === "same",
    markers: new Set([
      ...(["lost", "suspect", "unsynced"] as const).filter(isSet),
      ...(sync === "none" ? [] : (["sync-failed"] as const)),
    ]),
    recoveryPoint: checkpoint === "none" ? null : Number(checkpoint),
    syncedEnd: sync.startsWith("covered") ? Number(sync.slice("covered-".length)) : null,
    hasEpochs: true,
    hasHole: false,
  };
}

function scanned({ cut, damage, start }: Case): ScannedLog {
  return {
    start: Number(start),
    end: 10,
    cut: cut === "none" ? null : { doubtful: cut === "doubtful" },
    corruptRanges: damage === "none" || cut === "doubtful" ? [] : [{ base: 4, next: 6 }],
    damagedAt: damage === "counts" ? 4 : null,
  };
}

/**
 * Parses a decision table whose columns are named in its header. `-` matches any value, `a|b` matches either, and the
 * first matching row wins.
 */
function table(text: string): (one: Case) => string {
  const [heads = [], ...rows] = text
    .trim()
    .split("\n")
    .map((line) => line.trim().split(/\s+/));
  return (one) => {
    const row = rows.find((cells) =>
      heads.every((head, i) => head === "=>" || cells[i] === "-" || cells[i]?.split("|").includes(one[head as Fact])),
    );
    return row?.at(-1) ?? "no row";
  };
}

const failures = (check: (one: Case) => boolean): Case[] => [...cases()].filter((one) => !check(one));

test("a batch is discarded only where it was never synced, and so never acknowledged", () => {
  const discardFrom = table(`
    failed-sync  durable  =>
    none         -        Infinity
    unknown      -        Infinity
    -            no       Infinity
    covered-10   yes      10
    covered-11   yes      11
  `);
  expect(failures((one) => String(planScan(found(one)).discardFrom) === discardFrom(one))).toEqual([]);
});

test("the page cache is trusted unless the host crashed or an fsync of unknown extent failed", () => {
  const whole = table(`
    boot  failed-sync  durable  =>
    new   -            -        false
    same  none         -        true
    same  unknown      -        false
    same  -            no       false
    same  -            yes      true
  `);
  expect(failures((one) => String(planScan(found(one)).cacheIsWhole) === whole(one))).toEqual([]);
});

test.each([
  [{}, false],
  [{ hasEpochs: false }, true],
  [{ hasHole: true }, true],
  [{ markers: new Set(["suspect"] as const) }, true],
])("every batch is read where the derived files cannot be trusted: %o, %s", (facts, everything) => {
  const usual = found({ ...([...cases()][0] as Case), markers: "none" });
  expect(planScan({ ...usual, ...facts }).everything).toBe(everything);
});

test("a log that may lack acknowledged records reports a loss", () => {
  const lost = table(`
    markers   damage  failed-sync  checkpoint  cut            clean  durable  boot  =>
    lost|all  -       -            -           -              -      -        -     true
    -         counts  -            -           -              -      -        -     true
    -         -       covered-11   -           -              -      -        -     true
    -         -       none         11          -              -      -        -     true
    -         -       unknown      11          -              -      -        -     true
    -         -       unknown      -           tail|doubtful  -      -        -     true
    -         -       covered-10   -           tail|doubtful  -      no       -     true
    -         -       -            -           -              no     no       new   true
    -         -       unknown      -           -              no     no       -     true
    -         -       covered-10   -           -              no     no       -     true
    -         -       -            -           -              -      -        -     false
  `);
  expect(failures((one) => String(planRecovery(found(one), scanned(one)).lost) === lost(one))).toEqual([]);
});

/** The recovery steps in their required order, each with its condition. */
const STEPS: readonly (readonly [name: string, isDue: (one: Case, lost: boolean) => boolean])[] = [
  ["mark suspect", (one) => hasDamage(one) && !/suspect|all/.test(one.markers)],
  ["mark lost", (one, lost) => lost && !/lost|all/.test(one.markers)],
  ["quarantine", ({ cut }) => cut === "doubtful"],
  ["cut", ({ cut }) => cut !== "none"],
  ["restart at 12", ({ start }) => start === "12"],
  ["remove-stale-files", () => true],
  ["rewrite", (one) => /unsynced|all/.test(one.markers) || keepsAfterFailedSync(one)],
  ["sync", () => true],
  ["unmark sync-failed", (one) => one["failed-sync"] !== "none"],
  ["unmark unsynced", ({ markers }) => /unsynced|all/.test(markers)],
  ["unmark suspect", (one) => !hasDamage(one) && /suspect|all/.test(one.markers)],
];
const hasDamage = (one: Case): boolean => one.damage !== "none" && one.cut !== "doubtful";
const keepsAfterFailedSync = (one: Case): boolean =>
  one["failed-sync"] === "unknown" || (one["failed-sync"] !== "none" && one.durable === "no");

function namesOf(step: RecoveryStep): string[] {
  if (step.do === "mark" || step.do === "unmark") return [`${step.do} ${step.marker}`];
  if (step.do === "restart") return [`restart at ${step.at}`];
  if (step.do === "sync") return step.rewrite ? ["rewrite", "sync"] : ["sync"];
  return [step.do];
}

test("a loss is recorded before any truncation, suspect bytes are copied first, and marker files are removed last", () => {
  const wrong = failures((one) => {
    const { lost, steps } = planRecovery(found(one), scanned(one));
    const due = STEPS.filter(([, isDue]) => isDue(one, lost)).map(([name]) => name);
    return steps.flatMap(namesOf).join() === due.join();
  });
  expect(wrong).toEqual([]);
  expect([...cases()].length).toBeGreaterThan(4000);
});
