/** Records that a share group has discarded are counted in all outputs, until the advice about them is followed. */
import { expect, test } from "vitest";
import { createTopic } from "../../../src/tools/cluster/topics.js";
import { dismissGivenUp } from "../../../src/tools/dead-letters/dismiss.js";
import { redrive } from "../../../src/tools/dead-letters/redrive.js";
import { explainGroup } from "../../../src/tools/explain/explain.js";
import { explanationText } from "../../../src/tools/explain/format-diagnosis.js";
import { alterGroup } from "../../../src/tools/groups/alter.js";
import { describeGroup } from "../../../src/tools/groups/list-and-describe.js";
import { clusterPage, groupPage, groupsPage } from "../../../src/cli/top/build-pages.js";
import { ViewCache } from "../../../src/tools/console-views/activity/view-cache.js";
import { groupView } from "../../../src/tools/console-views/groups.js";
import { groupsView } from "../../../src/tools/console-views/groups.js";
import { overview } from "../../../src/tools/console-views/overview.js";
import type { Job } from "../../../src/queue.js";
import type { TestCluster } from "../../../src/testing.js";
import { withClient } from "../../broker/server/client.js";
import { jobs, numbers, put, QUICK } from "../../client/queue/stage.js";
import { cluster } from "../../testing/kit/stage.js";
import { commandIn, follow } from "../../cli/follow-advice.js";

const SOON = { timeout: 20_000 };
const LINE = { show: () => undefined, warn: () => undefined };
const LETTERS = { "errors.deadletterqueue.topic.name": "dlq.jobs" };

const explained = (kafka: TestCluster, group: string) => withClient(kafka, (one) => explainGroup(one, group));
const summaryOf = async (kafka: TestCluster, group: string) => (await explained(kafka, group)).summary;
const described = (kafka: TestCluster, group: string) => withClient(kafka, (one) => describeGroup(one, group));

async function answer(loop: AsyncIterable<Job>, count: number, how: (job: Job) => Promise<boolean>): Promise<void> {
  let left = count;
  for await (const job of loop) {
    expect(await how(job)).toBe(true);
    if (--left === 0) break;
  }
}

async function withLetters() {
  const kafka = await cluster({ topics: {}, settings: QUICK });
  const configs = [["errors.deadletterqueue.group.enable", "true"]] as const;
  await withClient(kafka, (one) => createTopic(one, "dlq.jobs", { partitions: 1, replicas: 1, configs }));
  return kafka;
}

test("without dead letters, discarded records count once across failovers and restarts until dismissed", async () => {
  const kafka = await cluster({ nodes: 3, topics: {}, settings: QUICK });
  const settings = { "share.delivery.count.limit": "2" };
  const { topic, group, take } = await jobs(kafka, numbers(3), { replicas: 3, settings });
  const byOffset = (job: Job) => (job.offset === 0 ? job.done() : job.offset === 1 ? job.reject() : job.retry());
  await answer(take({ prefetch: 0 }).loop, 4, byOffset);
  expect(await summaryOf(kafka, group)).toBe(`${group} has discarded 2 records, without dead letters`);

  await kafka.moveLeader(topic, 0);
  await kafka.moveLeader("__share_group_state", 0);
  await put(kafka, topic, ["3"]);
  await answer(take().loop, 1, (job) => job.reject());
  await kafka.restore(await kafka.snapshot());
  const { text, data } = await described(kafka, group);
  expect(data).toMatchObject({ partitions: [{ lag: 0, givenUp: { lettered: 0, dropped: 3, count: 3 } }] });
  await withClient(kafka, async (one) => {
    const pages = [
      clusterPage(await overview(one, new ViewCache())),
      groupsPage(await groupsView(one, new ViewCache())),
      groupPage(await groupView(one, new ViewCache(), group), null),
    ];
    for (const page of pages) expect(JSON.stringify(page)).toMatch(/\b3 (records )?discarded/);
  });

  const why = await follow(kafka, commandIn(text, "explain"));
  expect(why.code).not.toBe(0);
  expect(await follow(kafka, commandIn(why.text, "consume"))).toEqual({ code: 0, text: "3\n" });
  expect(await follow(kafka, commandIn(why.text, "groups reset"))).toEqual({
    code: 0,
    text: expect.stringMatching(/ 4 +0\b/) as string,
  });
  const { next } = take();
  await put(kafka, topic, ["4"]);
  const held = await next();
  const dismissed = await follow(kafka, commandIn(why.text, "dead-letters dismiss"));
  expect(dismissed.text).toContain("dismissed 3 records, without dead letters");
  expect((await explained(kafka, group)).cause).toBe("healthy");
  await held.reject();
  expect(await summaryOf(kafka, group)).toContain("has discarded 1 record, without a dead letter");
});

test("with dead letters, discarded records count until they are redriven", async () => {
  const kafka = await withLetters();
  const { group, take } = await jobs(kafka, numbers(3), { settings: LETTERS });
  await answer(take({ prefetch: 0 }).loop, 3, (job) => job.reject("no address"));
  await expect.poll(() => summaryOf(kafka, group), SOON).toContain("has discarded 3 records, with dead letters");
  const listed = await follow(kafka, commandIn((await described(kafka, group)).text, "dead-letters list"));
  expect(listed.text).toContain("3 dead letters in dlq.jobs");

  for (const dryRun of [true, false])
    await withClient(kafka, (one) =>
      redrive(one, group, { topics: [], max: 1, dryRun, ask: () => Promise.resolve(true) }, LINE),
    );
  const why = explanationText(await explained(kafka, group));
  expect(why).toContain("has discarded 2 records");
  expect(commandIn(why, "dead-letters list")).toBe(`kontiki dead-letters list ${group}`);
  expect(commandIn(listed.text, "dead-letters redrive")).toBe(
    `${commandIn(why, "dead-letters redrive")} --bootstrap ${kafka.bootstrapServers}`,
  );
  expect((await follow(kafka, commandIn(why, "dead-letters redrive"))).text).toContain("republished 2 records");
  await answer(take().loop, 3, (job) => job.done());
  expect((await explained(kafka, group)).cause).toBe("healthy");
  expect((await withClient(kafka, (one) => dismissGivenUp(one, group))).text).toContain("nothing to dismiss");
});

test("a command that is quoted in a dead letter is listed as it was written", async () => {
  const kafka = await withLetters();
  const { group, take } = await jobs(kafka, numbers(1), { settings: LETTERS });
  await answer(take().loop, 1, (job) => job.reject('"kontiki status" failed'));
  const listed = async () => (await follow(kafka, `kontiki dead-letters list ${group}`)).text;
  await expect.poll(listed, SOON).toContain('"kontiki status" failed');
  expect(commandIn(await listed(), "dead-letters redrive")).toContain("--bootstrap");
});

test("a redrive names only the topics that got records", async () => {
  const kafka = await withLetters();
  const [first, second] = [await jobs(kafka, ["a"], { settings: LETTERS }), await jobs(kafka, ["b"])];
  const { group } = first;
  for (const [i, { topic }] of [first, second].entries()) {
    await answer(first.worker().take(topic), 1, (job) => job.reject());
    await expect.poll(() => kafka.records("dlq.jobs"), SOON).toHaveLength(i + 1);
  }
  const options = { topics: [], max: 1, dryRun: false, ask: () => Promise.resolve(true) };
  for (const { topic } of [first, second]) {
    const { text, data } = await withClient(kafka, (one) => redrive(one, group, options, LINE));
    expect([text.split("\n")[0], data]).toMatchObject([`republished 1 record to ${topic}`, { targets: [topic] }]);
  }
});

test("a group that has only settings is described with those settings", async () => {
  const kafka = await cluster({ topics: {}, settings: QUICK });
  const group = "-new mailers";
  await expect(described(kafka, group)).rejects.toThrow("does not exist;");
  await withClient(kafka, (one) => alterGroup(one, group, { config: [["share.delivery.count.limit", "3"]] }));
  expect((await described(kafka, group)).data).toMatchObject({ config: { "share.delivery.count.limit": "3" } });
  const refusal = await explained(kafka, group).then(String, String);
  const { code, text } = await follow(kafka, commandIn(refusal, "groups describe"));
  expect([code, text]).toEqual([0, expect.stringMatching(/has only settings.*\n.*\nshare.delivery.count.limit +3/)]);
});
