/**
 * Sources that differ from a new Kontiki cluster: legacy setting values, empty log tails, slow reads, other teams'
 * groups and rewound groups.
 */
import { expect, test, vi } from "vitest";
import { addAcls } from "../../../src/tools/access/acls.js";
import { rulesOf } from "../../../src/tools/access/acl-options.js";
import { emptyTailEnd } from "../../../src/tools/copy/detect-empty-log-tail.js";
import { commit } from "../../../src/tools/copy/copy-group-offsets.js";
import { MIN_VALUES } from "../../../src/tools/copy/target-topic-settings.js";
import { withCoordinator } from "../../../src/client/cluster/cluster-client.js";
import { topicSetting } from "../../../src/controller/metadata/topic-settings.js";
import { FetchRequest, FetchResponse } from "../../../src/protocol/wire/messages/01-fetch.js";
import { ListOffsetsRequest, ListOffsetsResponse } from "../../../src/protocol/wire/messages/02-list-offsets.js";
import {
  DescribeConfigsRequest,
  DescribeConfigsResponse,
} from "../../../src/protocol/wire/messages/32-describe-configs.js";
import {
  ListTransactionsRequest,
  ListTransactionsResponse,
} from "../../../src/protocol/wire/messages/66-list-transactions.js";
import { errorCode } from "../../../src/protocol/wire/errors.js";
import type { TestCluster, TestClusterOptions } from "../../../src/testing.js";
import { withClient } from "../../broker/server/client.js";
import { client, cluster, producerOf, until, valuesOf } from "../../testing/kit/stage.js";
import { bounds, copied, cutAt, disguise, expectEqual, follow, refusalOf } from "./stage.js";

const WITH_ACLS = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "allow.everyone.if.no.acl.found": true,
};

async function stage(from: TestClusterOptions = {}, to: TestClusterOptions = {}) {
  const [source, target] = [await cluster(from), await cluster({ topics: {}, ...to })];
  const { send } = await producerOf(client(source));
  for (const value of ["a", "b", "c"]) await send([value]);
  const change = disguise(source);
  const showSettings = (values: { readonly [name: string]: string }) =>
    change(DescribeConfigsRequest, DescribeConfigsResponse, (answer) => ({
      ...answer,
      results: answer.results.map((one) => ({
        ...one,
        configs: one.configs.map((own) =>
          own.name in values ? { ...own, value: values[own.name]!, configSource: 1 } : own,
        ),
      })),
    }));
  type Partition = FetchResponse["responses"][number]["partitions"][number];
  const showFetched = (
    shown: (one: Partition, asked: { offset: number; maxWaitMs: number }) => Partition | Promise<Partition>,
  ) =>
    change(FetchRequest, FetchResponse, async (answer, { topics, maxWaitMs = 0 }) => {
      const [topic] = answer.responses;
      const one = await shown(topic!.partitions[0]!, {
        offset: Number(topics?.[0]?.partitions?.[0]?.fetchOffset),
        maxWaitMs,
      });
      return { ...answer, responses: [{ ...topic!, partitions: [one] }] };
    });
  return { source, target, change, showSettings, showFetched };
}

const setGroup = (kafka: TestCluster, group: string, offset: number) =>
  withClient(kafka, (one) =>
    withCoordinator(one, group, (at) => commit(at, group, [{ topic: "orders", partition: 0, offset, metadata: null }])),
  );

test("values below the target's minimum are raised and other rejected values omitted, each with a note", async () => {
  const both = await stage();
  const below = Object.fromEntries([...MIN_VALUES].map(([name, least]) => [name, String(least - 1)]));
  both.showSettings({ ...below, "compression.lz4.level": "99", "index.interval.bytes": "100" });
  const { exitCode, warnings } = await copied(both, { final: true });
  expect(exitCode).toBe(0);
  expect(warnings).toContain(
    "orders is created with segment.bytes=1048576, the target's minimum; the source has 1048575",
  );
  expect(warnings).toContain("orders is created without compression.lz4.level=99, which the target rejects");
  expect(warnings).toHaveLength(MIN_VALUES.size + 1);
  expect(await both.target.settings("orders")).toMatchObject({ "retention.ms": "-1", "index.interval.bytes": "100" });
  for (const [name, least] of MIN_VALUES) expect(topicSetting(name)?.min).toBe(least);
});

test("a rejected value that affects which records are kept stops the copy before any topic is created", async () => {
  const both = await stage();
  both.showSettings({ "cleanup.policy": "archive" });
  await follow(await refusalOf(copied(both)));
  expect((await copied(both, { final: true })).exitCode).toBe(0);
});

test("a log whose last offsets have no batch is copied to its end, and its groups too", async () => {
  const both = await stage();
  await setGroup(both.source, "shop", 2);
  both.showFetched((one) => ({ ...one, highWatermark: 8n, lastStableOffset: 8n }));
  both.change(ListOffsetsRequest, ListOffsetsResponse, (answer) => ({
    ...answer,
    topics: answer.topics.map((topic) => ({
      ...topic,
      partitions: topic.partitions.map((one) => (one.offset === 3n ? { ...one, offset: 8n } : one)),
    })),
  }));
  expect(await copied(both, { final: true })).toMatchObject({
    exitCode: 0,
    warnings: ["orders-0: the source has no records at its last offsets, 3 to 7"],
    data: { records: 3, groups: [{ group: "shop", state: "copied" }] },
  });
  expect(await bounds(both.target)).toEqual([{ start: 0, end: 8 }]);
});

test("a copy waits for a read that takes longer than the fetch's maximum wait", async () => {
  const both = await stage();
  both.showFetched((one, { maxWaitMs }) => (maxWaitMs < 5_000 ? { ...one, records: new Uint8Array(0) } : one));
  expect(await copied(both, { final: true })).toMatchObject({ exitCode: 0, warnings: [] });
  await expectEqual(both);
});

test("a fetch is retried without loss if the source abandons its reads from tiered storage", async () => {
  const both = await stage();
  let empty = 0;
  both.showSettings({ "remote.storage.enable": "true" });
  both.showFetched((one) => (empty++ < 5 ? { ...one, records: new Uint8Array(0) } : one));
  expect((await copied(both, { final: true })).exitCode).toBe(0);
  expect(await valuesOf(both.target)).toEqual(["a", "b", "c"]);
});

test("a log's last offsets do not count as empty if the fetch was slow, finds a record, or the end moves", async () => {
  const both = await stage();
  const nothing = { records: new Uint8Array(0) };
  await withClient(both.source, async (one) => {
    const place = { topic: "orders", partition: 0, topicId: (await one.metadata(["orders"])).topics[0]!.topicId };
    const tailEnd = () => emptyTailEnd(one, place, 0);
    both.showFetched((found) => ({ ...found, ...nothing }));
    expect(await tailEnd()).toBe(3);
    both.showFetched((found, { offset }) => (offset < 2 ? { ...found, ...nothing } : found));
    expect(await tailEnd()).toBeNull();
    let highWatermark = 2n;
    both.showFetched((found) => ({ ...found, ...nothing, highWatermark: highWatermark++ }));
    expect(await tailEnd()).toBeNull();
    both.showFetched((found) => one.connectOptions.clock.sleep(2_100).then(() => ({ ...found, ...nothing })));
    expect(await tailEnd()).toBeNull();
  });
});

test("the source's transactional ids are reported, and the copy is complete even if they cannot be listed", async () => {
  const both = await stage();
  expect(await copied(both)).toMatchObject({
    data: { transactionalIds: [] },
    text: expect.not.stringContaining("Flink"),
  });
  for (const transactionalId of ["job-1", "job-0"]) {
    const { producer } = await producerOf(client(both.source), { transactionalId, idempotent: true });
    const transaction = await producer.transaction();
    await transaction.send({ topic: "orders", messages: [{ value: transactionalId }] });
    await transaction.commit();
  }
  for (const options of [{ dryRun: true }, { final: true }])
    await until(async () =>
      expect(await copied(both, options)).toMatchObject({
        exitCode: 0,
        data: { transactionalIds: ["job-0", "job-1"] },
        text: expect.stringContaining("not copied: 2 transactional ids (job-0, job-1)"),
      }),
    );
  both.change(ListTransactionsRequest, ListTransactionsResponse, (answer) => ({
    ...answer,
    errorCode: errorCode("COORDINATOR_LOAD_IN_PROGRESS"),
  }));
  expect(await copied(both, { final: true })).toMatchObject({
    exitCode: 0,
    data: { transactionalIds: null },
    text: expect.stringContaining("the source could not list them"),
  });
});

test("another team's group leaves a copy incomplete, unless other groups are selected", async () => {
  const both = await stage({ settings: WITH_ACLS });
  for (const group of ["billing", "payroll"]) await setGroup(both.source, group, 1);
  await withClient(both.source, (one) =>
    addAcls(one, rulesOf({ allow: ["other"], group: ["payroll"], operation: ["read"] })),
  );
  await until(() => expect(copied(both, { groups: ["payroll"] })).rejects.toThrow("GROUP_AUTHORIZATION_FAILED"));
  const { warnings, ...result } = await copied(both, { final: true });
  expect(result).toMatchObject({ exitCode: 1, data: { groups: [{ group: "billing" }], hiddenGroups: ["payroll"] } });
  expect(result.text).toMatch(/may not describe these groups.*: payroll$/);
  expect((await copied(both, { final: true, groups: ["billing"] })).exitCode).toBe(0);
  await follow(warnings.join().replace("USER", "ANONYMOUS"));
  await until(async () => expect((await copied(both)).data.groups).toHaveLength(2));
});

test("a group that was rewound in the source is not complete until it is rewound in the target", async () => {
  const both = await stage();
  await setGroup(both.source, "billing", 3);
  await copied(both);
  await setGroup(both.source, "billing", 1);
  expect(await copied(both, { final: true })).toMatchObject({
    exitCode: 1,
    warnings: [expect.stringMatching(/in orders-0 is 3, compared with 1 in the source.* --group billing --rewind$/)],
    data: { groups: [{ state: "ahead", offsets: [{ target: 3 }] }] },
  });
  const args = ["--from", both.source.bootstrap.join(), "--topic", "orders", "--group", "billing", "--rewind"];
  await follow(`"kontiki copy --bootstrap ${both.target.bootstrap.join()}"`, ...args);
  expect(await copied(both, { final: true })).toMatchObject({
    exitCode: 0,
    data: { groups: [{ state: "copied", offsets: [{ target: 1 }] }] },
  });
});

test("copying all topics covers the topics that the source has when the copy ends", async () => {
  const both = await stage();
  let creating: Promise<unknown> | undefined;
  both.showFetched((one) => (creating ??= both.source.createTopics({ late: {} })).then(() => one));
  expect(await copied(both, { topics: null, final: true })).toMatchObject({
    exitCode: 1,
    data: { newTopics: ["late"] },
  });
});

test("a copy is not complete if only the target compacts the topic", async () => {
  const both = await stage();
  await both.source.createTopics({ empty: {} });
  await both.target.createTopics({ empty: { config: { "cleanup.policy": "compact" } } });
  expect((await copied(both, { topics: ["empty"], final: true })).text).toMatch(
    /not complete.*compacted in the target but not in the source.*: empty$/s,
  );
});

test("the commands suggested in errors fix the target", async () => {
  const small = { orders: { config: { "max.message.bytes": 50 } }, wide: {} };
  const both = await stage({ topics: { orders: {}, wide: { partitions: 2 } } }, { topics: small });
  const run = () => copied(both, { topics: null, final: true });
  await follow(await refusalOf(run()));
  await follow(
    await until(async () => {
      const refusal = await refusalOf(run());
      expect(refusal).toContain("MESSAGE_TOO_LARGE");
      return refusal;
    }),
  );
  expect((await until(run)).exitCode).toBe(0);
});

test("a user who may not describe disks gets a note that names the missing permission", async () => {
  const both = await stage({}, { settings: WITH_ACLS });
  const rules = rulesOf({ allow: ["ANONYMOUS"], cluster: true, operation: ["create"] });
  await withClient(both.target, (one) => addAcls(one, rules));
  await until(async () => expect((await copied(both, { dryRun: true })).data).toMatchObject({ room: "unknown" }));
  expect(await copied(both, { final: true })).toMatchObject({
    exitCode: 0,
    warnings: [expect.stringMatching(/^free disk space was not checked: .*--cluster --operation describe --bootstrap/)],
  });
});

test("following the advice of each error grants all permissions that a copy needs, on both clusters", async () => {
  const both = await stage({ settings: WITH_ACLS }, { settings: WITH_ACLS, topics: { orders: {} } });
  await cutAt(both.source, [1]);
  const rules = rulesOf({ allow: ["ANONYMOUS"], topic: ["orders"], operation: ["describe"] });
  for (const kafka of [both.source, both.target]) await withClient(kafka, (one) => addAcls(one, rules));
  const followed = new Set<string>();
  await vi.waitFor(async () => {
    const warnings: string[] = [];
    const messages = [await refusalOf(copied(both, { final: true }, warnings)), ...warnings];
    const advice = messages.filter((one) => one.includes("acls add"));
    for (const one of advice.filter((some) => !followed.has(some))) await follow(one.replace("USER", "ANONYMOUS"));
    for (const one of advice) followed.add(one);
    expect(messages).toEqual(["no refusal"]);
  }, 55_000);
  expect([...followed].map((one) => /--operation (.*) --bootstrap/.exec(one)?.[1]).sort()).toEqual([
    "delete",
    "describe-configs",
    "describe-configs",
    "read",
    "read",
    "write --operation alter",
  ]);
  await expectEqual(both);
});
