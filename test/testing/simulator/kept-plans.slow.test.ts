/** Plans that once failed, replayed with the real clients and all invariants. Each fails if its fix is reverted. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { PARTS } from "../../../src/testing/simulator/default-workload-and-invariants.js";
import type { Plan } from "../../../src/testing/simulator/plan/plan-schema.js";
import { runPlan } from "../../../src/testing/simulator/run-plan.js";

const kept = (name: string) => JSON.parse(readFileSync(join(__dirname, "plans", `${name}.json`), "utf8")) as Plan;

test("a log's segments are deleted oldest first, even if a slow deletion overlaps the next one", async () => {
  const plan = kept("segments-removed-out-of-order");
  const short: Plan = {
    ...plan,
    phases: { ...plan.phases, faultsMs: 25_000 },
    faults: plan.faults.filter((fault) => fault.atMs < 25_000),
  };
  expect((await runPlan(short, PARTS)).violations).toEqual([]);
}, 180_000); // the plan's followers fetch 2 KiB at a time, which takes 20 s of CPU time

test.each([
  [
    "a replica that begins anew comes back into the ISR also where the log's start lies within a batch",
    "start-within-a-batch",
  ],
  ["a marker that is appended during the final read is not lost", "marker-repeated-during-the-final-read"],
  ["a new leader may compact up to a high watermark that it has not sent yet", "compaction-before-any-response"],
  ["a replica of a non-durable topic is not elected after its failed disk was remounted", "remounted-non-durable"],
  ["a node whose disk fails a sync while its broker starts says nothing more", "sync-fails-while-starting"],
  [
    "a replica that begins anew holds nothing of what was there before, though old segments waited for their removal",
    "begun-anew-behind-old-segments",
  ],
  [
    "a batch that a disk has changed is served to nobody, and is fetched again from another replica",
    "damaged-batch-served",
  ],
  ["a follower whose log of the quorum is cut where one of its files begins goes on", "cut-where-a-file-begins"],
  ["a log whose creation was interrupted keeps its topic id through a later power loss", "topic-id-never-synced"],
  ["a cluster that has lost its name servers, and then a node, elects and follows as before", "no-name-servers"],
  ["producers go on once clocks that were hours late are right again", "clocks-hours-late"],
  [
    "a voter whose sync has failed does not take the page cache for its disk when it starts again",
    "quorum-log-after-a-failed-sync",
  ],
  [
    "records that were deleted do not come back with a leader that was down meanwhile",
    "deleted-back-with-the-next-leader",
  ],
  ["a batch that waited at a deposed leader may be too old for the next one", "a-batch-waits-at-a-deposed-leader"],
  [
    "a replica that was away while records were deleted comes back into the ISR without them",
    "back-with-deleted-records",
  ],
  ["a leader that begins another reign acknowledges only what it has written", "acknowledged-between-two-reigns"],
  ["a node starts although its interrupted move goes to a disk that is full", "resumed-move-on-a-full-disk"],
  ["a segment that is being removed is not taken for the end of its log", "removed-segment-still-durable"],
  ["a disk that hangs while nobody asks anything of it costs no place in the ISR", "a-disk-hangs-and-nobody-asks"],
  ["an old copy of a log on a disk that works again is not taken for the replica", "old-copy-on-a-disk-that-returns"],
  ["a broker gets ready although it cannot dial the node that leads the quorum", "leader-refuses-one-voter"],
  ["others lead for a killed broker while its node's next process is heard as a voter", "voter-heard-broker-dead"],
  ["a marker is written for a committed decision in the very turn in which its node halts", "marker-as-the-node-halts"],
  ["files of a compaction after the last client are no leak", "tombstones-expire-at-rest"],
  ["a broker keeps its partitions while its voter, the last leader, asks for votes", "old-leader-asks-for-votes"],
  ["a batch whose offset a power loss has torn off is cut at the start", "offset-torn-off-a-batch"],
  ["a simulated producer sends its last batch after answers that arrive together", "answers-arrive-together"],
  ["a share group owes no record that an earlier leader's retention has deleted", "deleted-by-an-earlier-leader"],
  ["a power loss may restore some segments that no leader has deleted yet", "some-deleted-segments-return"],
  ["a log continues after a torn write among its deleted records", "hole-among-deleted-records"],
  ["a power loss of all replicas may go unreported if the non-durable list is damaged", "non-durable-list-damaged"],
  ["a log whose local segments were all removed still ends after its tiered records", "every-local-segment-removed"],
  ["an old copy of a disk does not restore keys whose tombstones have expired", "old-copy-keeps-deleted-keys"],
])("%s", async (_, name) => {
  expect((await runPlan(kept(name), PARTS)).violations).toEqual([]);
});

test("a disk lost while the other nodes lack power is replaced, unless it has the last complete copy", async () => {
  const plan = kept("disk-lost-during-a-power-loss");
  expect((await runPlan(plan, PARTS)).violations).toEqual([]);

  const topics = plan.topics.map((topic) => ({
    ...topic,
    configs: { ...topic.configs, "kontiki.acks.durable": "false" },
  }));
  const { violations, lines } = await runPlan({ ...plan, topics }, PARTS, { text: true });
  expect(violations).toMatchObject([{ rule: "healed-liveness" }]);
  expect(lines.join("\n")).toMatch(/the operator is refused: .* may have the last complete copy of kept-/);
});

test("a partition whose leader is wiped during an outage resumes without an operator", async () => {
  const { violations, lines } = await runPlan(kept("last-in-sync-replica-wiped"), PARTS, { text: true });
  expect(violations).toEqual([]);
  expect(lines.join("\n")).not.toContain("the operator accepts the loss");
});
