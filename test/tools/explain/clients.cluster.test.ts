/** `explain` over real sockets: share groups, users with few permissions, and the console's routes. */
import { expect, onTestFinished, test } from "vitest";
import { addAcls } from "../../../src/tools/access/acls.js";
import { rulesOf } from "../../../src/tools/access/acl-options.js";
import { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { alterTopic } from "../../../src/tools/cluster/topics.js";
import { rebalancesAt } from "../../../src/tools/explain/read-rebalance-history.js";
import { withCoordinator } from "../../../src/client/cluster/cluster-client.js";
import { addresses } from "../../../src/tools/common/parse-option-values.js";
import {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from "../../../src/protocol/wire/messages/68-consumer-group-heartbeat.js";
import { startConsole } from "../../console/server/serve.js";
import { explainGroup, explainPartition } from "../../../src/tools/explain/explain.js";
import { partitionIn } from "../../../src/cli/commands/explain.js";
import { clientWorld, withClient } from "../../broker/server/client.js";
import { jobs, numbers, QUICK } from "../../client/queue/stage.js";
import { cluster } from "../../testing/kit/stage.js";
import { expectCauses } from "./stage.js";

test("partition names are parsed in the forms that people write", () => {
  for (const [first, second] of [["my-orders", "3"], ["my-orders-3"], ["my-orders:3"]] as const)
    expect(partitionIn(first, second)).toEqual({ topic: "my-orders", partition: 3 });
  expect(partitionIn("orders-2", "3")).toEqual({ topic: "orders-2", partition: 3 });
  for (const [first, second] of [["orders"], ["orders", "x"], ["orders:99999999999"]] as const)
    expect(() => partitionIn(first, second)).toThrow("specify a topic and a partition number");
});

test("share groups: a long-held record, a record that keeps failing, and unwritable dead letters", async () => {
  const kafka = await cluster({ topics: {}, settings: QUICK });
  const settings = { "errors.deadletterqueue.topic.name": "dlq.missing" };
  const { group, take } = await jobs(kafka, numbers(1), { settings });
  const explained = () => withClient(kafka, (client) => explainGroup(client, group));
  const { next, loop } = take({ prefetch: 0 });
  const first = await next();
  expectCauses(await explained(), "healthy");
  await kafka.advance("11s");
  expectCauses(await explained(), "records-held");
  expect((await explained()).summary).toMatch(/, which has held 1 record for [12]\d s$/);
  await first.retry();
  await (await next()).retry();
  const third = await next();
  const failing = await explained();
  expectCauses(failing, "records-failing");
  expect(failing.evidence[0]).toMatch(/, offset 0: 2 of 5 deliveries have failed$/);
  await third.reject();
  await expect.poll(async () => (await explained()).cause, { timeout: 20_000 }).toBe("dead-letters-blocked");
  await loop.return?.();
});

test("a user limited to one topic gets its cause with no denied request and no other topic's name", async () => {
  const denials: string[] = [];
  const kafka = await cluster({
    nodes: 3,
    topics: { orders: {}, secret: {} },
    users: { admin: "admin-password", alice: "alice-password" },
    settings: {
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "super.users": "User:admin;User:ANONYMOUS",
    },
    log: (line) => void (line.includes("access-denied") && denials.push(line)),
  });
  const world = clientWorld();
  onTestFinished(() => world.halt("done"));
  const connect = (user: string) => {
    const { network, clock, random } = world;
    const security = { file: "", tls: null, sasl: { mechanism: "PLAIN", user, password: `${user}-password` } } as const;
    return KafkaClient.connect({ network, clock, random, security }, addresses(kafka.bootstrapServers), 10_000);
  };
  const [admin, alice] = [await connect("admin"), await connect("alice")];
  await addAcls(admin, rulesOf({ allow: ["alice"], operation: ["describe"], topic: ["orders"], group: ["billing"] }));
  await expect(explainGroup(alice, "billing")).rejects.toThrow("does not exist");
  let memberEpoch = 0;
  const beat = () =>
    withCoordinator(admin, "billing", async (at) => {
      const joins = memberEpoch === 0 && {
        rebalanceTimeoutMs: 60_000,
        subscribedTopicNames: ["orders", "secret"],
        topicPartitions: [],
      };
      const request = { groupId: "billing", memberId: "m", memberEpoch, ...joins };
      ({ memberEpoch } = await at.ask(ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, request));
      return (await rebalancesAt(at, "billing"))?.rebalances[0]?.causes.at(-1)?.text;
    });
  await beat();
  await alterTopic(admin, "secret", { partitions: 2 });
  await expect.poll(beat, { timeout: 20_000 }).toMatch(/^topic secret /);
  const history = await withCoordinator(alice, "billing", (at) => rebalancesAt(at, "billing"));
  expect(history?.rebalances[0]?.causes.at(-1)?.text).toMatch(/^one of its topics /);

  await kafka.broker(3).kill();
  const explained = async () => explainPartition(await connect("alice"), { topic: "orders", partition: 0 });
  await expect.poll(async () => (await explained()).cause, { timeout: 20_000 }).toBe("broker-killed");
  expect((await explained()).unknown).toContainEqual(expect.stringContaining("without DESCRIBE on the cluster"));
  expect(denials).toEqual([]);
  await expect(explainPartition(await connect("alice"), { topic: "secret", partition: 0 })).rejects.toThrow(
    "TOPIC_AUTHORIZATION_FAILED",
  );
  await expect(rebalancesAt(await connect("alice"), "other")).rejects.toThrow("GROUP_AUTHORIZATION_FAILED");
});

test("the console gives the same explanations, and returns 404 for unknown resources", async () => {
  const site = await startConsole((await cluster()).bootstrap);
  onTestFinished(() => site.close());
  const get = async (path: string) => {
    const response = await fetch(`${site.url}/api/${path}`);
    return [response.status, await response.json()];
  };
  expect(await get("explain-partition?topic=orders&partition=0")).toMatchObject([200, { cause: "healthy" }]);
  expect(await get("explain-partition?topic=orders")).toMatchObject([400, {}]);
  expect(await get("explain-partition?topic=orders&partition=7")).toMatchObject([404, {}]);
  expect(await get("explain-group?group=nobody")).toMatchObject([404, {}]);
  expect(await get("rebalances?group=nobody")).toEqual([200, { rebalances: null }]);
});
