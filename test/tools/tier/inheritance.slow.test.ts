/** Restored topics, which inherit the objects of another prefix, and the choice among histories, in simulated time. */
import { expect, test } from "vitest";
import { decodeDocument, encodeDocument, type Manifest } from "../../../src/broker/tier/object-formats.js";
import { DELAY_MS, range, TieredStage } from "../../broker/tier/tiered-stage.js";
import { claim, cloneBefore, type Objects, restore, upload, uploaded } from "./restoring.js";

const prefixOf = (stage: TieredStage) => stage.replica().tier?.prefix ?? "";
const clusterOf = (prefix: string) => prefix.slice(0, prefix.indexOf("/"));
const problems = (stage: TieredStage) =>
  stage
    .services(1)
    .tier.problems()
    .map(({ code }) => code);
const deleteTopic = (stage: TieredStage, name = "t") =>
  stage.admin({ kind: "delete-topics", topics: [{ name, id: null }] });
const options = (text: string) => Array.from(text.matchAll(/--from=(\S+)/g), ([, from = ""]) => from);

/** A stopped cluster's objects: `objects` covers offsets 0 to 7, and `later` also those up to 15. */
async function lostCluster() {
  const stage = await TieredStage.make();
  const [objects, later, prefix] = [await uploaded(stage, 9), await uploaded(stage, 8), prefixOf(stage)];
  await stage.end();
  return { objects, later, prefix };
}

async function newCluster(seed: number, objects: Objects): Promise<TieredStage> {
  const stage = await TieredStage.empty({}, seed);
  upload(stage, objects);
  return stage;
}

async function restored(seed: number, objects: Objects, given: Parameters<typeof restore>[1] = {}) {
  const stage = await newCluster(seed, objects);
  expect(await restore(stage, given)).toMatchObject({ exitCode: 0 });
  return stage;
}

test("a trial restore can write, expire and delete a topic without changing the source's bucket objects", async () => {
  const { objects, prefix } = await lostCluster();
  const stage = await newCluster(2, objects);
  const changesSource = ({ op, key }: { op: string; key: string }) =>
    key.startsWith(clusterOf(prefix)) && (op === "put" || op === "remove");
  stage.bucket.inject({ outage: "deny", when: changesSource });
  const warning = expect.stringMatching(/After a rehearsal, delete the restored topics/) as string;
  expect(await restore(stage)).toMatchObject({ exitCode: 0, text: warning });
  expect(stage.image.featureLevel).toBe(8);
  await uploaded(stage, 9);
  await stage.restart();
  expect(await stage.read()).toEqual([...range(0, 9), ...range(2e9 + 1, 2e9 + 9)]); // a value is the previous log end
  expect((await restore(stage)).text).toContain("t: nothing to restore");
  await stage.deleteRecords(2e9 + 4);
  await stage.until("its own expired segment is deleted", () => stage.keys(".log").length === 3);
  await deleteTopic(stage);
  await stage.until("its own objects are deleted", () => stage.keys().every((key) => key.startsWith(prefix)));
  expect(await restore(stage)).toMatchObject({ exitCode: 0 });
  expect(await stage.read()).toEqual(range(0, 8));
  expect(stage.requests.filter(changesSource)).toEqual([]);
});

test("a restored cluster deletes the source's objects only after tier claim, which a live source blocks", async () => {
  const { objects, prefix } = await lostCluster();
  const stage = await restored(2, objects);
  await stage.deleteRecords(4);
  for (const i of range(1, 7)) {
    await expect(claim(stage, true)).rejects.toThrow("may still be running");
    await stage.sim.sleep(DELAY_MS / 3);
    upload(stage, [[`${clusterOf(prefix)}/claims/${String(i).repeat(16)}`, new Uint8Array(1)]]);
  }
  expect(problems(stage)).toEqual(["source-running"]);
  await stage.sim.sleep(3 * DELAY_MS);
  expect([problems(stage), stage.keys(".log").length]).toEqual([["foreign-claim"], 2]);
  await claim(stage);
  await stage.sim.sleep(DELAY_MS / 2);
  expect(stage.keys(".log")).toHaveLength(2);
  await stage.until("only the live segment is left", () => stage.bucket.keys(prefix).length === 2);
  expect([problems(stage), await stage.read(4)]).toEqual([[], range(4, 8)]);
  await deleteTopic(stage);
  await stage.until("all objects are deleted", () => stage.keys().length === 0);
});

test.each([
  { writer: "a source with a longer delay", delays: 10, body: null },
  { writer: "0.5.0", delays: 1, body: "cluster-id" },
])(
  "the bucket ownership claim of $writer blocks a new claim for $delays times the deletion delay",
  async ({ delays, body }) => {
    const settings = { "kontiki.remote.log.delete.delay.ms": String(10 * DELAY_MS) };
    const source = await TieredStage.make({}, [1], settings);
    const objects = await uploaded(source, 9);
    await source.end();
    const asWritten = ([key, bytes]: Objects[0]) =>
      [key, body !== null && key.includes("/claims/") ? Buffer.from(body) : bytes] as const;
    const stage = await restored(2, objects.map(asWritten));
    await stage.sim.sleep((delays - 0.7) * DELAY_MS);
    await expect(claim(stage, true)).rejects.toThrow("may still be running");
    expect(problems(stage)).toEqual([]);
    await stage.sim.sleep(1.5 * DELAY_MS);
    expect(problems(stage)).toEqual(["foreign-claim"]);
    expect(await claim(stage)).toMatchObject({ data: { isClaimed: true } });
  },
);

test("records that the source uploaded after the restore are reported, and deleted only if they are discarded", async () => {
  const { objects, later } = await lostCluster();
  const stage = await restored(2, objects);
  upload(stage, later);
  expect(await restore(stage)).toMatchObject({
    exitCode: 1,
    text: expect.stringContaining("were not restored") as string,
  });
  await stage.sim.sleep(2 * DELAY_MS);
  await expect(claim(stage)).rejects.toThrow(/t-0.*--discard/);
  await claim(stage, true);
  await stage.until("they are deleted", () => stage.keys(".log").length === 2 && stage.keys(".manifest").length === 1);
  expect(await stage.read()).toEqual(range(0, 8));
});

/** The objects of `later`, without those that `objects` lacks and that have one of the suffixes. */
const without = ({ objects, later }: { objects: Objects; later: Objects }, ...suffixes: string[]): Objects => [
  ...objects,
  ...later.filter(([key]) => !suffixes.some((suffix) => key.endsWith(suffix))),
];
const UNLISTED = expect.stringMatching(/error: .*\/0\/ has segments up to offset 15 /) as string;

test.each(["missing", "corrupt"])(
  "segments whose manifest is %s fail the restore, and are deleted only if they are discarded",
  async (fault) => {
    const lost = await lostCluster();
    const stage = await newCluster(2, without(lost, ".manifest"));
    const isCorrupt = fault === "corrupt";
    for (const [key] of isCorrupt ? lost.later : [])
      if (!stage.bucket.objects.has(key)) upload(stage, [[key, new Uint8Array(9)]]);
    expect(await restore(stage, { allowMissing: isCorrupt })).toMatchObject({ exitCode: 1, text: UNLISTED });
    expect(await restore(stage)).toMatchObject({ exitCode: 1, text: UNLISTED });
    expect(await stage.read()).toEqual(range(0, 8));
    await uploaded(stage, 13);
    await stage.sim.sleep(2 * DELAY_MS);
    await expect(claim(stage)).rejects.toThrow(/t-0 .*no usable manifest.*--discard/);
    const segments = () => stage.keys(".log").filter((key) => key.startsWith(lost.prefix)).length;
    await stage.sim.sleep(2 * DELAY_MS);
    expect(segments()).toBe(4);
    await claim(stage, true);
    await stage.until("they are deleted", () => segments() === 2);
  },
);

test("an interrupted upload without a complete segment needs no --discard", async () => {
  const stage = await newCluster(2, without(await lostCluster(), ".manifest", ".log"));
  expect(await restore(stage)).toMatchObject({ exitCode: 0, text: expect.not.stringContaining("error") as string });
  await stage.sim.sleep(2 * DELAY_MS);
  expect(await claim(stage)).toMatchObject({ data: { isClaimed: true } });
});

test("segments without a manifest under a topic's own prefix need --discard, unless the leader has their records", async () => {
  const stage = await cloneBefore(9, 8);
  for (const key of stage.keys(".manifest"))
    if (Number.parseInt(key.split("/").at(-1) ?? "", 10) > stage.row.generation) stage.bucket.objects.delete(key);
  upload(stage, [[`${clusterOf(prefixOf(stage))}/claims/${"1".repeat(16)}`, new Uint8Array(1)]]);
  expect(await restore(stage)).toMatchObject({ text: UNLISTED });
  await expect(claim(stage)).rejects.toThrow(/t-0 .*no usable manifest.*--discard/);
  stage.bucket.inject({ outage: "deny", when: ({ op, key }) => op === "put" && key.endsWith(".manifest") });
  await stage.write(8);
  expect((await restore(stage)).text).not.toContain("has segments up to");
});

test("a trial restore's longer log in the bucket is never mistaken for the original topic's", async () => {
  const { objects, prefix } = await lostCluster();
  const rehearsal = await restored(2, objects);
  const all = await uploaded(rehearsal, 13);
  await rehearsal.end();
  const renamed = await restored(3, objects, { as: "other" });
  const withRenamed = [...renamed.bucket.objects];
  await renamed.end();
  const first = await newCluster(4, withRenamed);
  await expect(restore(first, {}, ["t"])).rejects.toThrow("several histories");
  await first.end();

  const withoutManifests = await newCluster(
    6,
    all.filter(([key]) => !(key.startsWith(prefix) && key.endsWith(".manifest"))),
  );
  await expect(restore(withoutManifests)).rejects.toThrow(`${prefix}  (no manifest)`);
  await withoutManifests.end();

  const stage = await newCluster(5, all);
  const error = await restore(stage).then(() => "", String);
  expect(error).toMatch(/\(8 offsets, last written .*; the original\)/);
  expect(error).toContain(`restored from ${prefix} at 8 offsets`);
  expect(await restore(stage, { from: prefix })).toMatchObject({ exitCode: 0 });
  expect(await stage.read()).toEqual(range(0, 8));
  await stage.sim.sleep(2 * DELAY_MS);
  await expect(claim(stage)).rejects.toThrow(/another restore of t.*If that was a rehearsal/);
});

test("a restored topic can be restored again without ambiguity once it owns its source's objects", async () => {
  const second = await restored(2, (await lostCluster()).objects);
  await uploaded(second, 9);
  await second.sim.sleep(2 * DELAY_MS);
  await claim(second);
  await second.sim.sleep(3 * DELAY_MS);
  const objects = [...second.bucket.objects];
  await second.end();
  const stage = await restored(3, objects);
  await uploaded(stage, 5);
  await stage.sim.sleep(2 * DELAY_MS);
  await claim(stage);
  await stage.sim.sleep(3 * DELAY_MS);
  await stage.restart();
  expect(await stage.read()).toEqual([...range(0, 9), ...range(2e9 + 1, 2e9 + 9), ...range(4e9 + 1, 4e9 + 5)]);
  await stage.deleteRecords(2e9 + 8);
  await stage.until("both sources are empty", () => stage.keys().every((key) => key.startsWith(prefixOf(stage))));
});

test.each([
  { gone: [1], start: 0, problem: "offsets 4 to 7: an object" },
  { gone: [0], start: 4, problem: "offsets 0 to 3: all objects are missing" },
  { gone: [0, 1, 2, 3], start: 16, problem: "offsets 0 to 15: all objects are missing" },
])(
  "a restore without the segments $gone needs --allow-missing, and is not verified",
  async ({ gone, start, problem }) => {
    const { later } = await lostCluster();
    const manifests = later.filter(([key]) => key.endsWith(".manifest")).sort();
    const { segments } = decodeDocument(...(manifests.at(-1) as Objects[0])) as Manifest;
    const stage = await newCluster(
      2,
      later.filter(([key]) => !gone.some((i) => key.includes(segments[i]?.id ?? ""))),
    );
    const failure = { exitCode: 1, data: { isVerified: false }, text: expect.stringContaining(problem) as string };
    expect(await restore(stage)).toMatchObject(failure);
    expect(stage.image.topic("t")).toBeNull();
    expect(await restore(stage, { allowMissing: true })).toMatchObject(failure);
    await stage.leads(await stage.until("there is a leader", () => stage.leaderOf("t", 0)));
    expect([await stage.offsetOf(-2), await stage.read(Math.max(start, 8))]).toEqual([
      start,
      range(Math.max(start, 8), 16),
    ]);
  },
);

test("a restore is verified if the source has deleted its oldest records", async () => {
  const source = await TieredStage.make();
  await uploaded(source, 9);
  await source.deleteRecords(4);
  await source.until("their objects are deleted", () => source.keys(".log").length === 1);
  const objects = [...source.bucket.objects];
  await source.end();
  expect(await (await restored(2, objects)).read(4)).toEqual(range(4, 8));
});

test("manifests of two clusters under one prefix, as 0.5.0 restored them, require a choice", async () => {
  const { later, prefix } = await lostCluster();
  const relabel = ([key, bytes]: Objects[0]) => {
    const manifest = key.endsWith(".manifest") ? (decodeDocument(key, bytes) as Manifest) : null;
    return [
      key,
      manifest !== null && manifest.row.end > 8 ? encodeDocument(key, { ...manifest, clusterId: "rehearsal" }) : bytes,
    ] as const;
  };
  const stage = await newCluster(2, later.map(relabel));
  const { exitCode, text = "" } = await restore(stage, { allowMissing: true });
  expect([exitCode, options(text)]).toEqual([1, [`${prefix}@rehearsal`, `${prefix}@${clusterOf(prefix)}`]]);
  expect(await restore(stage, { from: options(text)[1] ?? "" })).toMatchObject({ exitCode: 0 });
  expect(await stage.read()).toEqual(range(0, 8));
});

test("clones that uploaded different records require a choice", async () => {
  const clone = await cloneBefore(5, 12);
  await uploaded(clone, 4, { key: "other" });
  const objects = [...clone.bucket.objects];
  await clone.end();
  const stage = await newCluster(2, objects);
  const { exitCode, text = "" } = await restore(stage);
  expect([exitCode, options(text).length]).toEqual([1, 2]);
  expect(await restore(stage, { from: options(text)[1] ?? "" })).toMatchObject({ exitCode: 0 });
  expect(await stage.read()).toEqual(range(0, 8));
});

test.each(["restart", "leader change"])("discarded uploads do not stop uploads after a %s", async (event) => {
  const stage = await cloneBefore(5, 40);
  await claim(stage, true);
  if (event === "restart") await stage.restart();
  else await stage.moveTo(2);
  await uploaded(stage, 4, { key: "other" });
  await stage.until("they are deleted", () => stage.keys(".log").length === 2 && stage.keys(".manifest").length === 1);
  expect([problems(stage), await stage.read()]).toEqual([[], range(0, 9)]);
});

test("tier claim needs --discard for another cluster's records under its prefix, even if they are fewer", async () => {
  const stage = await cloneBefore(5, 4);
  const theirs = stage.keys(".manifest").at(-1) ?? "";
  const manifest = decodeDocument(theirs, stage.bucket.objects.get(theirs) as Uint8Array) as Manifest;
  upload(stage, [[theirs, encodeDocument(theirs, { ...manifest, clusterId: "source" })]]);
  await stage.services(1).tier.cleaner.suspend(prefixOf(stage));
  await uploaded(stage, 12, { key: "other" });
  await expect(claim(stage)).rejects.toThrow(/t-0.*--discard/);
  await claim(stage, true);
  await stage.until("it is deleted", () => !stage.bucket.objects.has(theirs));
  expect(await stage.read()).toEqual(range(0, 17));
});
