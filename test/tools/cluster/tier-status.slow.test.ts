/** Tiered storage in `status`, `topics`, `explain`, `check`, the console and the metrics, in simulated time. */
import { readFileSync } from "node:fs";
import { expect, test, vi } from "vitest";
import { RemoteLog } from "../../../src/broker/tier/remote-log.js";
import { describeTier, testBucket } from "../../../src/client/admin/describe-tier.js";
import type { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { observeTier } from "../../../src/node/metrics/tier-metrics.js";
import { totalSizes } from "../../../src/platform/base/tier-report.js";
import { check } from "../../../src/tools/cluster/check-connectivity.js";
import { diskAdvice } from "../../../src/tools/cluster/disk-status.js";
import { status } from "../../../src/tools/cluster/status.js";
import { tierSizesText } from "../../../src/tools/cluster/tier-status.js";
import { describeTopic, listTopics } from "../../../src/tools/cluster/topics.js";
import { ViewCache } from "../../../src/tools/console-views/activity/view-cache.js";
import { overview } from "../../../src/tools/console-views/overview.js";
import { topicsView, topicView } from "../../../src/tools/console-views/topics.js";
import { explainGroup, explainPartition } from "../../../src/tools/explain/explain.js";
import { range, T0, TieredStage } from "../../broker/tier/tiered-stage.js";
import { scrapeOf } from "../../node/metrics/prometheus.js";
import { commit } from "../console-views/stage.js";

async function start() {
  const stage = await TieredStage.make({}, [1, 2, 3], { "offsets.topic.num.partitions": "1" });
  await stage.write(13);
  await stage.offloaded();
  const run = <T>(work: (client: KafkaClient) => Promise<T>) => stage.withClient(1, work);
  const metrics = (id = 1) => {
    const services = stage.services(id);
    return scrapeOf((meter) => observeTier({ ...services, world: { ...services.world, meter } }));
  };
  /** Checks that all outputs report the same cause. @returns the output of `status` */
  const expectCause = async (cause: string, id = 1) => {
    const healthy = cause === "healthy";
    const { data, text } = await run(status);
    expect(data.healthy, text).toBe(healthy);
    expect((await run((client) => overview(client, new ViewCache()))).verdict.healthy).toBe(healthy);
    expect(await run((client) => explainPartition(client, T0))).toMatchObject({ cause });
    expect((await run((client) => describeTopic(client, "t"))).text.includes("note: ")).toBe(!healthy);
    const raised = (await metrics(id)).find(({ name, value }) => name === "kontiki_tier_problem" && value > 0);
    expect(raised?.labels["cause"] ?? "healthy").toBe(cause);
    return text;
  };
  return { stage, run, metrics, expectCause, checked: () => run((client) => check(client, { withBucket: true })) };
}

test("sizes count each partition once, and untiered topics show none", async () => {
  const { stage, run, metrics } = await start();
  await stage.create("plain", {}, [1]);
  const tier = { remoteBytes: stage.row.bytes, localBytes: stage.replica().log.bytes, lagBytes: 0 };
  const { data } = await run(status);
  expect(data).toMatchObject({ tier });
  expect(diskAdvice(data.disks.map((disk) => ({ ...disk, state: "reserve", totalBytes: 0 }))).join()).toContain(
    "let the uploads of t catch up",
  );
  expect((await run((client) => describeTopic(client, "t"))).data).toMatchObject({
    tier: { ...tier, partitions: [{ localStart: 12, remoteEnd: 12 }] },
  });
  expect(JSON.stringify(await run((client) => describeTopic(client, "plain")))).not.toMatch(/tier|bucket|local/i);
  expect((await run((client) => listTopics(client, { internal: false, size: true }))).data).toMatchObject([
    { remoteBytes: tier.remoteBytes },
    {},
  ]);
  expect(await run((client) => topicView(client, new ViewCache(), "t"))).toMatchObject({
    topic: { tier },
    partitions: { rows: [{ tier }] },
  });
  const served = new Map((await metrics()).map(({ name, value }) => [name, value]));
  expect(served.get("kafka_server_brokertopicmetrics_remotelogsizebytes")).toBe(tier.remoteBytes);
  const chart = ["alerts/cluster.yaml", "dashboards/cluster.json"].map((file) =>
    readFileSync(`${__dirname}/../../../deploy/chart/${file}`, "utf8"),
  );
  expect(
    chart
      .join()
      .match(/\w+_(tier_|remote|uploaded_)\w+/g)
      ?.filter((name) => !served.has(name)),
  ).toEqual([]);
});

test("uploaded segments that are still local count as reclaimable", async () => {
  const { stage, metrics } = await start();
  await stage.alter({ "local.retention.bytes": "-2" });
  await stage.write(4);
  await stage.until("the segment is uploaded", () => stage.row.end === 16);
  const uploaded = (await metrics()).find(({ name }) => name === "kontiki_log_dir_uploaded_bytes");
  expect(uploaded?.value).toBe(stage.replica().log.segments[0]?.bytes);
});

test.each(["deny", "hang"] as const)("an outage (%s) is reported only while it persists", async (outage) => {
  const { stage, expectCause } = await start();
  const heal = stage.bucket.inject({ outage });
  await stage.write(8);
  await stage.sim.sleep(20_000);
  expect(await expectCause("healthy")).toMatch(/upload lag 8\.\d+ KiB/);
  await stage.sim.sleep(50_000);
  expect(await expectCause("upload-failing")).toContain("uploads to the bucket are failing (t-0, on broker 1)");
  heal();
  await stage.offloaded();
  await stage.sim.sleep(2_000);
  await expectCause("healthy");
});

test("failing reads are reported without the topic name, and the report clears after the reader leaves", async () => {
  const { stage, expectCause } = await start();
  await stage.sim.sleep(10_000);
  stage.bucket.inject({ outage: "deny", when: ({ op }) => op === "get" });
  for (const untilMs = stage.wallMs + 35_000; stage.wallMs < untilMs;) await stage.fetch({ t: 0 });
  expect(await expectCause("bucket-failing")).toContain("cannot get *: ");
  await stage.sim.sleep(60_000);
  await expectCause("healthy");
});

test("one corrupt response is not a lost object", async () => {
  const { stage, expectCause } = await start();
  let reads = 0;
  stage.bucket.inject({ corruptRate: 1, when: ({ key }) => key.endsWith(".log") && reads++ === 0 });
  await expect(stage.read()).rejects.toThrow("KAFKA_STORAGE_ERROR");
  await expectCause("healthy");
});

test.each([
  [".log", "restore"],
  [".log", "delete"],
  [".index", "delete"],
  [".manifest", "delete"],
])("a lost %s object is reported until the advice to %s is followed", async (suffix, remedy) => {
  const { stage, run, expectCause } = await start();
  await run((client) => commit(client, "g", "t", [0]));
  const key = stage.keys(suffix).at(-1) ?? "";
  const saved = stage.bucket.objects.get(key) as Uint8Array;
  await stage.stop();
  // A manifest alone would be rebuilt from the indexes.
  const lost = suffix === ".manifest" ? [...stage.keys(suffix), ...stage.keys(".index").slice(0, 1)] : [key];
  for (const one of lost)
    if (remedy === "restore") stage.bucket.objects.set(one, saved.toReversed());
    else stage.bucket.objects.delete(one);
  await stage.start();
  await stage.sim.sleep(10_000);
  await expect(stage.read()).rejects.toThrow("KAFKA_STORAGE_ERROR");
  await stage.sim.sleep(90_000);
  const text = await expectCause("object-lost", stage.leaderOf("t", 0) ?? 1);
  expect(await run((client) => explainGroup(client, "g"))).toMatchObject({ cause: "object-lost" });
  expect((await run((client) => topicsView(client, new ViewCache(), { unhealthy: true }))).topics.rows).toMatchObject([
    { health: "impaired" },
  ]);
  expect(text).toMatch(/another remote\.log\.storage\.url[^]*permanently lost/);
  const from = remedy === "restore" ? 0 : Number(/topics empty t --partition 0 --before (\d+)/.exec(text)?.[1]);
  if (remedy === "restore") stage.bucket.objects.set(key, saved);
  else await stage.deleteRecords(from);
  await stage.sim.sleep(20_000);
  await expectCause("healthy");
  expect(await stage.read(from)).toEqual(range(from, 13));
});

test.each([
  [".log", "restored"],
  [".log", "deleted"],
  ["", "restored"],
])("archived '%s' objects are reported for their partition until they are %s", async (suffix, remedy) => {
  const { stage, run, metrics, expectCause } = await start();
  await run((client) => commit(client, "g", "t", [0]));
  await stage.sim.sleep(10_000);
  const archived = stage.keys(suffix).filter((key) => !key.endsWith(".manifest"));
  const heal = stage.bucket.inject({ outage: "deny", when: ({ op, key }) => op === "get" && archived.includes(key) });
  await expect(stage.read()).rejects.toThrow("KAFKA_STORAGE_ERROR");
  await expectCause("healthy");
  await stage.sim.sleep(200_000); // the reader has left
  const text = await expectCause("object-unreadable");
  expect(text).toContain("an object in the bucket cannot be read (t-0, on broker 1)");
  expect(text).not.toMatch(/topics empty|requests to the bucket are failing/);
  expect(await run((client) => explainGroup(client, "g"))).toMatchObject({ cause: "object-unreadable" });
  const raised = (await metrics()).filter(({ name, value }) => /_problem|_unreadable/.test(name) && value > 0);
  expect(raised.map(({ labels }) => labels)).toMatchObject([
    { topic: "t", partition: "0" },
    { cause: "object-unreadable" },
    { cause: "bucket-failing" },
  ]);
  const from = remedy === "restored" ? 0 : 12;
  if (remedy === "restored") heal();
  else await stage.deleteRecords(from);
  await stage.sim.sleep(20_000);
  await expectCause("healthy");
  expect(await stage.read(from)).toEqual(range(from, 13));
});

test("a lost object is no reason to delete the archived records before it", async () => {
  const { stage, expectCause } = await start();
  const { tier } = stage.replica();
  const remote = new RemoteLog(stage.services().tier.bucket, tier?.prefix ?? "", 0);
  const segments = (await remote.manifest(stage.row))?.segments ?? [];
  const [archived, , lost = ""] = segments.map(({ id }) => remote.key(id, "0.log"));
  stage.bucket.objects.delete(lost);
  const heal = stage.bucket.inject({ outage: "deny", when: ({ key }) => key === archived });
  for (const from of [0, 8]) await expect(stage.read(from)).rejects.toThrow("KAFKA_STORAGE_ERROR");
  for (const waitMs of [2_000, 60_000]) {
    await stage.sim.sleep(waitMs);
    const text = await expectCause("object-unreadable");
    expect(text).toContain(lost);
    expect(text).not.toContain("topics empty");
  }
  heal();
  await stage.sim.sleep(20_000);
  expect(await expectCause("object-lost")).toContain("topics empty t --partition 0 --before 12");
});

test("the oldest record that is not in the bucket has an age, even in the active segment", async () => {
  const { stage, run, metrics } = await start();
  const expectMinutes = async (minutes: number) => {
    const { data, text } = await run(status);
    const described = await run((client) => describeTopic(client, "t"));
    const metric = (await metrics(stage.leaderOf("t", 0) ?? 1)).find(({ name }) =>
      name.endsWith("pending_age_seconds"),
    );
    const pendingMs: unknown = expect.toSatisfy((ms: number) => Math.floor(ms / 60_000) === minutes);
    expect(data.tier).toMatchObject({ pendingMs });
    expect(described.data).toMatchObject({ tier: { pendingMs, partitions: [{ pendingMs }] } });
    expect(1000 * (metric?.value ?? NaN)).toEqual(pendingMs);
    for (const shown of [text, described.text]) expect(shown).toMatch(/KiB not uploaded \(the oldest record for /);
  };
  await stage.sim.sleep(120_000);
  await stage.write(1);
  await expectMinutes(2);
  const heal = stage.bucket.inject({ outage: "deny", when: ({ op }) => op === "put" });
  await stage.write(4);
  await stage.restart();
  await expectMinutes(2);
  heal();
  await stage.until("the segment is uploaded", () => stage.row.end === 16);
  await expectMinutes(0);
});

test("a broker that lacks version 1 of DescribeTier leaves the age unknown", async () => {
  const { run } = await start();
  const report = await run((client) => {
    Object.assign(client.broker.greeting.state ?? {}, { tierReportVersion: 0 });
    return describeTier(client, ["t"]);
  });
  const unknown = { pendingBytes: null, pendingMs: null };
  expect(report.topics).toMatchObject([{ ...unknown, partitions: [{ ...unknown, remoteEnd: 12 }] }]);
  expect(tierSizesText(totalSizes(report.topics))).toContain("an unknown amount not uploaded");
});

test("another cluster's claim on the bucket is reported until it is removed", async () => {
  const { stage, expectCause } = await start();
  const claim = `${stage.keys()[0]?.split("/")[0]}/claims/0123456789abcdef`;
  stage.bucket.objects.set(claim, new Uint8Array(1));
  await stage.sim.sleep(3_000);
  expect(await expectCause("foreign-claim")).toContain('"kontiki tier claim"');
  stage.bucket.objects.delete(claim);
  await stage.sim.sleep(3_000);
  await expectCause("healthy");
});

test("a broker that restarts without the URL is reported", async () => {
  const { stage, expectCause, checked } = await start();
  const { settings } = stage.cluster.node(3).config;
  const text = settings.explicit.bind(settings);
  vi.spyOn(settings, "explicit").mockImplementation((name) => (name === "remote.log.storage.url" ? null : text(name)));
  await stage.restart();
  await stage.inSync(3);
  await expectCause("no-bucket", 3);
  expect((await checked()).text).toContain("broker 3: remote.log.storage.url is not set");
});

test("the bucket check detects missing permissions, corrupt reads and a wrong bucket, and cleans up", async () => {
  const { stage, checked } = await start();
  const { bucket } = stage;
  expect(await checked()).toMatchObject({ exitCode: 0, data: { bucket: { result: "ok" } } });
  expect(stage.keys().join()).not.toContain("/checks/");
  for (const denied of ["put", "get", "list", "remove"]) {
    bucket.inject({ machine: "n2", outage: "deny", when: ({ op }) => op === denied });
    const brokers = ["ok", "failed", "ok"].map((result) => ({ [denied === "remove" ? "delete" : denied]: result }));
    expect(await checked()).toMatchObject({ exitCode: 2, data: { bucket: { brokers } } });
    bucket.heal();
  }
  bucket.inject({ corruptRate: 1 });
  expect((await checked()).text).toContain("returned the wrong bytes");
  bucket.heal();
  bucket.onChange = ({ machine, key }) => void (machine === "n3" && bucket.objects.delete(key));
  expect((await checked()).text).toContain("lacks what broker 3 wrote");
});

test("reports respect the permissions on the topic and the cluster", async () => {
  const { stage, run, checked } = await start();
  stage.bucket.inject({ outage: "deny" });
  await stage.write(8);
  await stage.sim.sleep(60_000);
  const deny = (denied: string) => {
    for (const id of [1, 2, 3])
      vi.spyOn(stage.services(id).authorizer, "allows").mockImplementation(
        (_, operation, type) => type !== denied || operation === "cluster-action",
      );
  };
  deny("topic");
  const hidden = await run(status);
  expect(hidden.data).toMatchObject({ healthy: false, tier: { topics: 0 } });
  expect(JSON.stringify(hidden.data.tier)).not.toMatch(/\/t-|"t"/);
  deny("cluster");
  const { text } = await run((client) => describeTopic(client, "t"));
  expect(text).toContain("uploads to the bucket are failing");
  expect(text).not.toContain("cannot put");
  expect((await checked()).data.bucket?.result).toBe("skipped");
  expect(await run((client) => testBucket(client, "put", 1n))).toMatchObject({
    failure: "CLUSTER_AUTHORIZATION_FAILED",
  });
});
