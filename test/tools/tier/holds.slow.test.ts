/** What a cluster deletes after another has restored its topic, in simulated time. */
import { expect, test } from "vitest";
import { encodeDocument } from "../../../src/broker/tier/object-formats.js";
import { HOLD_MS } from "../../../src/broker/tier/restore-holds.js";
import { DELAY_MS, range, TieredStage } from "../../broker/tier/tiered-stage.js";
import { type Objects, restore, upload, uploaded } from "./restoring.js";

const isHold = (key: string) => key.includes("/claims/hold-");
const holdsIn = ({ bucket }: TieredStage) => bucket.keys().filter(isHold);
const prefixOf = (stage: TieredStage) => stage.replica().tier?.prefix ?? "";
const segmentsIn = (stage: TieredStage, prefix: string) => stage.keys(".log").filter((key) => key.startsWith(prefix));
const deleteTopic = (stage: TieredStage) => stage.admin({ kind: "delete-topics", topics: [{ name: "t", id: null }] });

/** A cluster with the offsets 0 to 7 in two uploaded segments. Every call yields the same objects. */
async function source() {
  const stage = await TieredStage.make();
  return { stage, objects: await uploaded(stage, 9), prefix: prefixOf(stage) };
}

/** The source, with the objects of a cluster that has restored its topic, has run `play`, and has stopped. */
async function returned(play: (successor: TieredStage) => Promise<unknown> = () => Promise.resolve()) {
  const lost = await source();
  await lost.stage.end();
  const successor = await TieredStage.empty({}, 2);
  upload(successor, lost.objects);
  expect(await restore(successor)).toMatchObject({ exitCode: 0 });
  await play(successor);
  const theirs: Objects = [...successor.bucket.objects].filter(([key]) => !lost.objects.some(([one]) => one === key));
  await successor.end();
  const { stage, prefix } = await source();
  expect(prefix).toBe(lost.prefix);
  // Other clusters and files sort before and after the successor.
  upload(stage, [...theirs, ...["-/a", "-/b", "-.txt", "zzzz/a"].map((key) => [key, new Uint8Array(1)] as const)]);
  return { stage, prefix };
}

test.each([
  ["deletes the records", (stage: TieredStage) => stage.deleteRecords(8)],
  ["deletes the topic", deleteTopic],
])("a source that %s keeps the restored ones until the hold has expired", async (_, remove) => {
  const { stage, prefix } = await returned();
  const { clock } = stage.services(1).tier.world;
  await remove(stage);
  await stage.sim.sleep(12 * DELAY_MS);
  const wallMs = clock.wallMs.bind(clock);
  Object.assign(clock, { wallMs: () => wallMs() + HOLD_MS - 60 * DELAY_MS });
  await stage.sim.sleep(3 * DELAY_MS);
  expect(segmentsIn(stage, prefix)).toHaveLength(2);
  Object.assign(clock, { wallMs: () => wallMs() + HOLD_MS });
  await stage.until("they are deleted", () => segmentsIn(stage, prefix).length === 0);
});

test("a rehearsal does not delay the deletion of later uploads, and removing its objects ends its hold", async () => {
  const { stage, prefix } = await returned();
  const inherited = segmentsIn(stage, prefix);
  await uploaded(stage, 8);
  await stage.deleteRecords(16);
  await stage.until("the later segments are deleted", () => segmentsIn(stage, prefix).length === 2);
  await stage.sim.sleep(3 * DELAY_MS);
  expect(segmentsIn(stage, prefix)).toEqual(inherited);
  for (const key of holdsIn(stage)) stage.bucket.objects.delete(key);
  await stage.until("the inherited ones are deleted", () => segmentsIn(stage, prefix).length === 0);
});

test.each([
  ["deletes the inherited records", (stage: TieredStage) => stage.deleteRecords(8)],
  ["deletes the topic", deleteTopic],
])("a restored cluster renews its hold until it %s", async (_, remove) => {
  const { stage, prefix } = await returned(async (successor) => {
    const first = holdsIn(successor);
    await successor.sim.sleep(5 * DELAY_MS);
    expect(holdsIn(successor).filter((key) => first.includes(key))).toEqual([]);
    expect(holdsIn(successor).length).toBeOneOf([...range(1, 6)]);
    await remove(successor);
    await successor.until("the holds are removed", () => holdsIn(successor).length === 0);
  });
  await stage.deleteRecords(8);
  await stage.until("the source deletes them", () => segmentsIn(stage, prefix).length === 0);
});

test.each([
  ["list the bucket", ({ op, key }: { op: string; key: string }) => op === "list" && key === ""],
  ["read a hold", ({ op, key }: { op: string; key: string }) => op === "get" && isHold(key)],
])("a source that may not %s deletes nothing, and reports it", async (_, when) => {
  const { stage, prefix } = await returned();
  stage.bucket.inject({ outage: "deny", when });
  await stage.deleteRecords(8);
  await stage.sim.sleep(4 * DELAY_MS);
  expect(segmentsIn(stage, prefix)).toHaveLength(2);
  expect(stage.services(1).tier.problems()).toMatchObject([{ code: "bucket-failing" }]);
});

test.each([
  ["is corrupt", "has an invalid checksum"],
  ["stays unavailable", "can list and read"],
])("a hold that %s is reported until it can be read", async (what, detail) => {
  const { stage } = await returned();
  const key = `other/claims/hold-${Math.round(stage.services(1).tier.world.clock.wallMs())}-${"0".repeat(16)}`;
  const problems = () => stage.services(1).tier.problems();
  const holds = [{ path: "other/t/0/", generation: 0 }];
  const when = (request: { key: string }) => request.key === key;
  const heal = what === "is corrupt" ? () => undefined : stage.bucket.inject({ outage: "fail", when });
  upload(stage, [[key, encodeDocument("another key", holds)]]);
  // Other reads succeed, so the bucket as a whole is not failing.
  for (let seconds = 0; seconds < 120 && problems().length === 0; seconds++) {
    await stage.services(1).tier.bucket.get("zzzz/a", (bytes) => bytes);
    await stage.sim.sleep(1_000);
  }
  expect(problems()).toMatchObject([{ code: "bucket-failing", detail: expect.stringContaining(detail) as string }]);
  heal();
  upload(stage, [[key, encodeDocument(key, holds)]]);
  await stage.until("the report ends", () => problems().length === 0);
});
