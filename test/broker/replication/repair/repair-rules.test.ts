import { describe, expect, test } from "vitest";
import { assessReply, type Answer, type Wanted } from "../../../../src/broker/replication/repair/assess-reply.js";
import { decideRepair, HANDOVER_AFTER_MS } from "../../../../src/broker/replication/repair/decide-repair.js";
import type { RepairFacts } from "../../../../src/broker/replication/repair/decide-repair.js";
import type { RepairReply } from "../../../../src/broker/replication/repair/repair-messages.js";
import { emptyBatches } from "../../../../src/broker/log/repair/empty-batches.js";
import { nodeId } from "../../../../src/platform/base/branded-id-types.js";
import { stampBase } from "../../../../src/protocol/records/batch.js";
import { batch as batchWithRecords } from "../../log/world.js";

describe("another replica's batches", () => {
  const batch = (base: number, next: number, epoch = 3) => Buffer.concat(emptyBatches({ base, next }, epoch));
  const full = (base: number) => {
    const bytes = batchWithRecords({ count: 20 - base });
    stampBase(bytes, 0, { offset: base, epoch: 3 });
    return bytes;
  };
  const WANTED: Wanted = { offset: 10, floor: 10, next: 20, anchorEpoch: 5, compactedTo: 0, epochAt: () => 3 };
  const REPLY: RepairReply = {
    ...{ start: 0, localStart: 0, end: 30, highWatermark: 30, compactedTo: 0, corruptEnd: 0, anchorEpoch: 5 },
    ...{ isCorrupt: false, next: 20, records: batch(10, 20) },
  };
  const DIVERGED = { anchorEpoch: 3, highWatermark: 10 };

  test.each<[string, Partial<RepairReply>, Partial<Wanted>?]>([
    ["the logs agree after the range", { highWatermark: 0 }],
    ["an epoch began within the range", { records: batch(10, 20, 4) }],
    ["they have the epoch of our next batch", { ...DIVERGED, records: batch(10, 20, 5) }],
    ["they are committed and have our epoch", { anchorEpoch: -1 }, { anchorEpoch: null }],
    ["no other replica has any", { anchorEpoch: -1, records: batch(10, 20, 4) }, { takesUnknownEpoch: true }],
    ["the log start offset is within the first", { records: batch(8, 20) }, { floor: 0 }],
    ["they may be uncommitted, but nothing else is left", DIVERGED, { takesUncommitted: true }],
    ["they are complete in a compacted topic", { records: full(10) }, { isCompacted: true }],
    ["the logs were compacted only below the range", { compactedTo: 10 }, { compactedTo: 10 }],
  ])("are accepted if %s", (_, reply, wanted = {}) => {
    expect(assessReply({ ...WANTED, ...wanted }, { ...REPLY, ...reply })).toMatchObject({ is: "batches", next: 20 });
  });

  test.each<[string, Answer["is"], Partial<RepairReply>, Partial<Wanted>?]>([
    ["that replica may have diverged", "uncommitted", DIVERGED],
    ["their epoch is unknown to us", "absent", { anchorEpoch: 4, records: batch(10, 20, 4) }],
    ["their epoch is older than ours", "absent", { records: batch(10, 20, 2) }],
    ["they overlap our previous batch", "absent", { records: batch(9, 20) }],
    ["they overlap our next batch", "absent", { records: batch(10, 21) }],
    ["they begin later", "absent", { records: batch(11, 20) }],
    ["their checksum is wrong", "silent", { records: batch(10, 20).fill(1, 30, 31) }],
    ["that log was compacted", "compacted", { compactedTo: 11 }],
    ["our log was compacted", "compacted", {}, { compactedTo: 11 }],
    ["they lack records in a compacted topic", "compacted", {}, { isCompacted: true }],
    ["they follow a gap in a compacted topic", "compacted", { records: full(11) }, { isCompacted: true }],
  ])("are rejected if %s", (_, is, reply, wanted = {}) => {
    expect(assessReply({ ...WANTED, ...wanted }, { ...REPLY, ...reply })).toMatchObject({ is });
  });

  test("are a last resort if the logs are equal but the local replica has guessed a later epoch", () => {
    const reply = { ...REPLY, records: batch(10, 20, 2) };
    const lastResort = { ...WANTED, takesDoubted: true };
    expect(assessReply(WANTED, reply)).toEqual({ is: "absent", hasDoubted: true });
    expect(assessReply(lastResort, reply)).toMatchObject({ is: "batches", batches: batch(10, 20, 3) });
    expect(assessReply(lastResort, { ...reply, anchorEpoch: 2 })).toEqual({ is: "absent" });
  });

  test("are accepted only up to a gap", () => {
    const records = Buffer.concat([batch(10, 12), batch(13, 20)]);
    expect(assessReply(WANTED, { ...REPLY, records })).toMatchObject({
      is: "batches",
      batches: batch(10, 12),
      next: 12,
    });
  });
});

describe("a range that no replica has supplied", () => {
  const [SELF, SECOND, THIRD] = [nodeId(1), nodeId(2), nodeId(3)];
  const CORRUPT: Answer = { is: "corrupt", next: 20 };
  const SILENT: Answer = { is: "silent" };
  const FOLLOWER = { leader: SECOND };
  const OLDEST = { isMissingOldest: true };
  const TORN = { tornFrom: 10, isr: [SELF] };
  const [VOUCHED, UNCLEAN] = [
    { ...TORN, complete: [SECOND], checked: [SECOND] },
    { ...TORN, acceptsLoss: true },
  ];
  const ABSENT: Answer = { is: "absent" };
  const BEHIND: Answer = { is: "absent", isBehind: true };
  const FAILED = { ...TORN, failure: "no-space" } as const;
  const CRASHED_ELR = { isr: [SELF], complete: [SELF, SECOND], highWatermark: 10 };
  const ELR = { ...CRASHED_ELR, checked: [SECOND] };
  const CAUGHT_UP = { ...CRASHED_ELR, complete: [SELF], caughtUpElr: [SECOND] };
  const DOWN: Answer = { is: "silent", isDown: true };
  const truncate = (resigns: boolean) => ({ do: "truncate", to: 10, resigns });
  const compacted = (isIntact: boolean, end = 30): Answer => ({ is: "compacted", isIntact, end });
  const deleted = (start: number): Answer => ({ is: "deleted", next: 20, start });
  const wait = (isExpected: boolean) => ({ do: "wait", isExpected });
  const raise = (to: number, cause: string) => ({ do: "raise-start", to, cause });
  const [REPORT, REFETCH, KEEP] = [{ do: "report-loss" }, { do: "refetch" }, { do: "keep", to: 20 }];

  test.each<[string, Answer, Answer, Partial<RepairFacts> & { isMissingOldest?: boolean }, object]>([
    ["is an error if all have lost it", CORRUPT, CORRUPT, {}, wait(false)],
    ["waits for a replica that is down", CORRUPT, SILENT, { waitedMs: 1e9 }, wait(true)],
    ["waits briefly for an in-sync replica", SILENT, CORRUPT, { waitedMs: HANDOVER_AFTER_MS - 1 }, wait(true)],
    ["is then handed over", SILENT, CORRUPT, { waitedMs: HANDOVER_AFTER_MS }, REPORT],
    ["is handed over if it was never replicated", { is: "absent" }, CORRUPT, {}, REPORT],
    ["is handed over to an ELR member that ends before it", ABSENT, SILENT, ELR, REPORT],
    ["is handed over to a compacted ELR member that ends within it", compacted(true, 19), SILENT, ELR, REPORT],
    ["waits for a compacted ELR member that can rejoin the ISR", compacted(true, 20), SILENT, ELR, wait(true)],
    ["is handed over to a crashed ELR member if nobody has it", ABSENT, ABSENT, CRASHED_ELR, REPORT],
    ["is not handed over to a crashed ELR member while a replica is down", ABSENT, SILENT, CRASHED_ELR, wait(true)],
    [
      "is not handed over to a replica that lacks committed records",
      ABSENT,
      ABSENT,
      { ...ELR, highWatermark: 11 },
      wait(false),
    ],
    [
      "is handed over to an ELR member that discarded data, but has all intact records",
      ABSENT,
      ABSENT,
      CAUGHT_UP,
      REPORT,
    ],
    ["is not handed over to such a member while a replica is down", ABSENT, SILENT, CAUGHT_UP, wait(true)],
    ["is not handed over to an ineligible replica", ABSENT, ABSENT, { ...CRASHED_ELR, complete: [SELF] }, wait(false)],
    ["is handed over to an intact compacted log", compacted(true), CORRUPT, {}, REPORT],
    ["stays if every compacted log is corrupt", compacted(false), compacted(false), {}, wait(false)],
    ["is handed over if the repair has failed", SILENT, SILENT, { failure: "no-space" }, REPORT],
    ["stays on the only in-sync replica", SILENT, SILENT, { failure: "unreadable", isr: [SELF] }, wait(true)],
    ["moves the start if all lack the oldest file", CORRUPT, deleted(0), OLDEST, raise(20, "missing-files")],
    ["is not a lost file if a replica has deleted it", ABSENT, deleted(20), { ...ELR, ...OLDEST }, raise(20, "peer")],
    ["keeps the start if an ELR member ends before it", ABSENT, ABSENT, { ...ELR, ...OLDEST }, REPORT],
    ["keeps the start if a crashed ELR member ends before it", ABSENT, ABSENT, { ...CRASHED_ELR, ...OLDEST }, REPORT],
    ["keeps the start if an ELR member has all intact records", ABSENT, ABSENT, { ...CAUGHT_UP, ...OLDEST }, REPORT],
    [
      "moves the start if the ELR member lacks committed records",
      ABSENT,
      ABSENT,
      { ...ELR, ...OLDEST, highWatermark: 11 },
      raise(20, "missing-files"),
    ],
    ["keeps the start while a replica is down", CORRUPT, SILENT, OLDEST, wait(true)],
    ["keeps the start if a compacted log has it", compacted(false), CORRUPT, OLDEST, wait(false)],
    ["is read from the bucket", deleted(0), deleted(0), { tieredEnd: 15 }, { do: "use-bucket", from: 10, to: 15 }],
    ["is truncated if it may be torn, and nobody has it", CORRUPT, { is: "absent" }, TORN, truncate(false)],
    ["is skipped if another replica has deleted it", deleted(20), CORRUPT, {}, raise(20, "peer")],
    ["is skipped, not truncated, if it is torn and deleted", deleted(25), CORRUPT, TORN, raise(20, "peer")],
    ["is not skipped if only a part is deleted", deleted(19), CORRUPT, {}, wait(false)],
    ["is not skipped while a replica may have it", deleted(20), SILENT, TORN, wait(true)],
    ["is not truncated before all have answered", CORRUPT, SILENT, TORN, wait(true)],
    ["is never truncated while it may be committed", CORRUPT, DOWN, { ...VOUCHED, waitedMs: 1e9 }, wait(true)],
    ["is not truncated because an incomplete log lacks it", BEHIND, DOWN, { ...TORN, waitedMs: 1e9 }, wait(true)],
    [
      "waits for a running replica even if a checked log lacks it",
      BEHIND,
      SILENT,
      { ...VOUCHED, waitedMs: 1e9 },
      wait(true),
    ],
    ["is truncated at once if a checked log lacks it", BEHIND, DOWN, VOUCHED, truncate(false)],
    ["is not truncated because one crashed log lacks it", BEHIND, DOWN, { ...TORN, complete: [SECOND] }, wait(true)],
    ["waits for a running replica in an unclean election", CORRUPT, SILENT, { ...UNCLEAN, waitedMs: 1e9 }, wait(true)],
    [
      "is not truncated because a complete log has other batches",
      ABSENT,
      DOWN,
      { ...VOUCHED, waitedMs: 1e9 },
      wait(true),
    ],
    ["is not truncated while a replica has batches there", { is: "uncommitted" }, CORRUPT, TORN, wait(true)],
    ["repeats an unclean election then", { is: "uncommitted" }, CORRUPT, UNCLEAN, truncate(true)],
    [
      "is kept if nobody has it, but it was committed",
      CORRUPT,
      BEHIND,
      { ...TORN, syncedEnd: 11 },
      { do: "keep", to: 11 },
    ],
    ["is truncated at the high watermark", CORRUPT, BEHIND, { ...TORN, syncedEnd: 10 }, truncate(false)],
    ["is truncated below it in an unclean election", CORRUPT, BEHIND, { ...UNCLEAN, syncedEnd: 11 }, truncate(false)],
    [
      "is truncated in an unclean election if the bucket fails",
      ABSENT,
      BEHIND,
      { ...UNCLEAN, tieredEnd: 15, hasBucketFailed: true },
      truncate(false),
    ],
    [
      "repeats the election if an eligible log differs",
      ABSENT,
      BEHIND,
      { ...TORN, eligible: [SECOND] },
      truncate(true),
    ],
    ["keeps the election if it ends before", BEHIND, ABSENT, { ...TORN, eligible: [SECOND] }, truncate(false)],
    ["is kept if an intact compacted log has it", compacted(true, 20), CORRUPT, TORN, KEEP],
    ["is kept if a corrupt compacted log has it", compacted(false), BEHIND, TORN, KEEP],
    ["repeats the election if every compacted log ends within it", compacted(true, 19), BEHIND, TORN, truncate(true)],
    ["is kept if compaction may have removed its end", compacted(true, 19), BEHIND, { ...TORN, compactedTo: 20 }, KEEP],
    ["repeats an unclean election if a compacted log has it", compacted(false), CORRUPT, UNCLEAN, truncate(true)],
    ["is not truncated in a compacted log while a replica is down", compacted(true), DOWN, TORN, wait(true)],
    [
      "is not truncated if the bucket has it",
      deleted(0),
      ABSENT,
      { ...TORN, tieredEnd: 15 },
      { do: "use-bucket", from: 10, to: 15 },
    ],
    ["needs another copy if its repair has failed", SILENT, SILENT, FAILED, { do: "hand-over", from: 10 }],
    ["needs none on the only replica", SILENT, SILENT, { ...FAILED, isOnlyReplica: true }, truncate(true)],
    ["needs none in an unclean election", SILENT, SILENT, { ...FAILED, acceptsLoss: true }, truncate(true)],
    ["never moves a follower's start by itself", CORRUPT, CORRUPT, { ...FOLLOWER, ...OLDEST }, wait(true)],
    ["follows the leader's start", deleted(20), CORRUPT, FOLLOWER, raise(20, "leader")],
    ["is refetched by a follower of a compacted log", compacted(true), CORRUPT, FOLLOWER, REFETCH],
    ["is refetched by a follower that has diverged", { is: "absent" }, CORRUPT, FOLLOWER, REFETCH],
    ["truncates nothing if a follower lacks space", SILENT, SILENT, { ...FOLLOWER, failure: "no-space" }, REPORT],
  ])("%s", (_, second, third, { isMissingOldest = false, ...facts }, step) => {
    const answers = new Map([
      [SECOND, second],
      [THIRD, third],
    ]);
    const gaps = [{ base: 10, next: 20, isMissingOldest, answers }];
    const usual = { self: SELF, leader: SELF, isr: [SELF, SECOND], failure: null, tornFrom: null, highWatermark: 30 };
    const election = {
      eligible: [],
      complete: [],
      checked: [],
      syncedEnd: 0,
      caughtUpElr: [],
      isOnlyReplica: false,
      acceptsLoss: false,
    };
    expect(decideRepair({ ...usual, ...election, gaps, compactedTo: 0, tieredEnd: 0, waitedMs: 0, ...facts })).toEqual(
      step,
    );
  });

  test("is not refetched while the leader may still supply an earlier range", () => {
    const gap = (base: number, answer: Answer) => ({
      base,
      next: base + 5,
      isMissingOldest: false,
      answers: new Map([[SECOND, answer]]),
    });
    const facts = { self: SELF, ...FOLLOWER, isr: [SECOND], failure: null, tornFrom: null, highWatermark: 30 };
    const rest = {
      eligible: [],
      complete: [],
      checked: [],
      syncedEnd: 0,
      caughtUpElr: [],
      isOnlyReplica: false,
      acceptsLoss: false,
      compactedTo: 0,
      tieredEnd: 0,
      waitedMs: 0,
    };
    expect(decideRepair({ ...facts, ...rest, gaps: [gap(15, CORRUPT), gap(30, ABSENT)] })).toEqual(wait(true));
  });
});
