/** A user who may see one topic and one group sees nothing else, and is denied nothing. */
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { type Cluster, startCluster } from "../../../src/node/in-process-cluster.js";
import { AuditLog } from "../../../src/broker/server/audit-log.js";
import { addAcls } from "../../../src/tools/access/acls.js";
import { rulesOf } from "../../../src/tools/access/acl-options.js";
import { setPassword } from "../../../src/tools/access/users.js";
import { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { status } from "../../../src/tools/cluster/status.js";
import { createTopic } from "../../../src/tools/cluster/topics.js";
import { addresses } from "../../../src/tools/common/parse-option-values.js";
import { ViewCache } from "../../../src/tools/console-views/activity/view-cache.js";
import { groupView } from "../../../src/tools/console-views/groups.js";
import { groupsView } from "../../../src/tools/console-views/groups.js";
import { overview } from "../../../src/tools/console-views/overview.js";
import { subjectsView } from "../../../src/tools/console-views/subjects.js";
import { topicView } from "../../../src/tools/console-views/topics.js";
import { topicsView } from "../../../src/tools/console-views/topics.js";
import {
  DescribeActivityRequest,
  DescribeActivityResponse,
} from "../../../src/protocol/wire/internal/describe-cluster-stats-api.js";
import { ReplicationMonitor } from "../../../src/broker/replication/replication-monitor.js";
import { describeReplication } from "../../../src/client/admin/describe-replication-progress.js";
import { clientWorld } from "../../broker/server/client.js";
import { commit, write } from "./stage.js";

const world = clientWorld();
let cluster: Cluster;
let alice: KafkaClient;

function logIn(user: string): Promise<KafkaClient> {
  const { network, clock, random } = world;
  const security = { file: "", tls: null, sasl: { mechanism: "PLAIN", user, password: "word" } } as const;
  return KafkaClient.connect({ network, clock, random, security }, addresses(cluster.bootstrap.join()), 10_000);
}

beforeAll(async () => {
  cluster = await startCluster({
    nodes: 1,
    settings: {
      "listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
      "sasl.enabled.mechanisms": "PLAIN",
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "kontiki.admin.user": "admin",
      "kontiki.admin.password": "word",
      "offsets.topic.num.partitions": "1",
    },
  });
  const admin = await logIn("admin");
  const password = () => Promise.resolve("word");
  await setPassword(admin, "alice", { user: "new", mechanism: null, iterations: 4096, password });
  await addAcls(admin, rulesOf({ allow: ["alice"], consumer: true, topic: ["open"], group: ["ours"] }));
  for (const topic of ["open", "secret"]) await createTopic(admin, topic, { partitions: 1, replicas: 1, configs: [] });
  await write(admin, "secret", 0, 7);
  for (const [group, topic] of [
    ["ours", "open"],
    ["ours", "secret"],
    ["secret-group", "open"],
  ] as const)
    await commit(admin, group, topic, [0]);
  admin.close();
  alice = await logIn("alice");
});
afterAll(async () => {
  world.halt("done");
  await cluster.close();
});

test("each view works, reveals no other resource, and causes no audit log entry", async () => {
  const audited = vi.spyOn(AuditLog.prototype, "note");
  const memory = new ViewCache();
  const views = {
    overview: await overview(alice, memory),
    topics: await topicsView(alice, memory, { internal: true }),
    topic: await topicView(alice, memory, "open"),
    groups: await groupsView(alice, memory),
    group: await groupView(alice, memory, "ours"),
  };
  expect(JSON.stringify(views)).not.toMatch(/secret|__consumer/);
  expect(views).toMatchObject({
    overview: { topics: 1, groups: 1, lag: 0, nodes: [{ disk: null }], traffic: { now: { recordsIn: 0 } } },
    topic: { settings: null, groups: [{ name: "ours" }], may: { read: true, write: false } },
    group: { group: { topics: ["open"], lag: 0 } },
  });
  expect((await status(alice)).text).toContain(views.overview.verdict.sentence);
  expect(audited).not.toHaveBeenCalled();

  await expect(topicView(alice, memory, "secret")).rejects.toThrow("TOPIC_AUTHORIZATION_FAILED");
  await expect(groupView(alice, memory, "secret-group")).rejects.toThrow("GROUP_AUTHORIZATION_FAILED");
  expect(audited).toHaveBeenCalledTimes(2);
});

test("DescribeActivity reveals nothing about requested resources that the user may not describe", async () => {
  const wants = { wantsLayout: true, wantsDisks: true, wantsLogs: true, wantsTraffic: true, wantsGroups: true };
  const ask = (more: object) => alice.askOwn(DescribeActivityRequest, DescribeActivityResponse, { ...wants, ...more });
  expect(await ask({ topics: ["secret"], group: "secret-group" })).toMatchObject({
    layout: [{ topics: [], placements: [] }],
    disks: [],
    logs: [],
    groups: [],
    traffic: [{ bytesIn: Array.from({ length: 60 }, () => 0) }],
  });
  expect((await ask({ group: "ours" }))?.groups).toMatchObject([{ topics: [{ name: "open" }], progress: [] }]);
  expect((await ask({ span: "a week" }))?.errorCode).toBe(42);
});

test("a disabled schema registry is not an error", async () =>
  expect(await subjectsView(alice, {})).toEqual({ subjects: null }));

test("DescribeReplication omits other topics, and catch-ups without DESCRIBE on the cluster", async () => {
  const stalled = ["open", "secret"].map((topic) => ({ topic, partition: 0, stalledMs: 1, records: 1, waitsFor: [1] }));
  const catchUps = [{ follower: 2, partitions: 1, lagBytes: 1, bytesPerSecond: 1, remainingMs: 1, idleMs: 0 }];
  vi.spyOn(ReplicationMonitor.prototype, "stalled").mockReturnValue(stalled);
  vi.spyOn(ReplicationMonitor.prototype, "catchUps").mockReturnValue(catchUps);
  expect(await describeReplication(alice)).toMatchObject({ stalled: [{ topic: "open" }], catchUps: [] });
  expect(await describeReplication(await logIn("admin"))).toMatchObject({ stalled, catchUps });
  vi.restoreAllMocks();
});
