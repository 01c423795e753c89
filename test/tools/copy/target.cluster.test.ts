/** What a target cluster requires of a copier, and how it treats copied logs afterwards. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import type { BrokerServices } from "../../../src/broker/server/api-handler-dependencies.js";
import { HANDLERS } from "../../../src/broker/server/handler-table.js";
import { addAcls } from "../../../src/tools/access/acls.js";
import { rulesOf } from "../../../src/tools/access/acl-options.js";
import { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { copy } from "../../../src/tools/copy/copy.js";
import { appendCopied } from "../../../src/tools/copy/fetch-and-append-requests.js";
import { addresses } from "../../../src/tools/common/parse-option-values.js";
import { connectOptionsOf } from "../../../src/cli/run-cluster-command.js";
import {
  AppendCopiedRequest,
  AppendCopiedResponse,
} from "../../../src/protocol/wire/internal/append-mirrored-batches-api.js";
import { stampBase } from "../../../src/protocol/records/batch.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import type { TestCluster } from "../../../src/testing.js";
import { clientWorld, withClient } from "../../broker/server/client.js";
import { requestContext } from "../../broker/server/request-context.js";
import { client, cluster, producerOf, until, valuesOf } from "../../testing/kit/stage.js";
import { bounds, copied } from "./stage.js";

async function logIn(kafka: TestCluster, user: string, password: string): Promise<KafkaClient> {
  const [folder, world] = [mkdtempSync(join(tmpdir(), "kontiki-copy-")), clientWorld()];
  const [commandConfig, bootstrap] = [join(folder, "client.properties"), kafka.bootstrap.join()];
  const module = `org.apache.kafka.common.security.plain.PlainLoginModule required username="${user}" password="${password}";`;
  writeFileSync(commandConfig, `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=${module}\n`);
  const reach = connectOptionsOf(world, { bootstrap, commandConfig });
  rmSync(folder, { recursive: true });
  onTestFinished(() => world.halt("done"));
  return KafkaClient.connect(reach, addresses(bootstrap), 10_000);
}

test("each cluster has its own credentials, and write permission is not enough", async () => {
  const from = await cluster({ users: { reader: "old" } });
  const settings = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:admin",
  };
  const to = await cluster({ users: { admin: "first", mover: "new" }, settings });
  const sasl = { mechanism: "plain", username: "reader", password: "old" } as const;
  await (await producerOf(client(from, { sasl }))).send(["a"]);
  const admin = await logIn(to, "admin", "first");
  const allow = (...operation: ("read" | "write" | "alter" | "describe-configs")[]) =>
    addAcls(admin, rulesOf({ allow: ["mover"], topic: ["orders"], operation }));
  const clients = { source: await logIn(from, "reader", "old"), target: await logIn(to, "mover", "new") };
  const line = { everyMs: 60_000, note: () => undefined, warn: () => undefined };
  const run = () => copy(clients, { topics: ["orders"], groups: null, isStopped: () => false }, line);

  await allow("read", "write", "describe-configs");
  await until(() =>
    expect(run()).rejects.toThrow(/^target: orders-0: TOPIC_AUTHORIZATION_FAILED; .* --operation alter/),
  );
  expect(await valuesOf(to)).toEqual([]);
  await allow("alter");
  await until(run);
  expect(await valuesOf(to)).toEqual(["a"]);
});

test("a cluster at feature level 1 rejects a copy", async () => {
  const services = { coordination: { image: { featureLevel: 1 } } } as unknown as BrokerServices;
  const body = AppendCopiedRequest.toBytes({}, 0);
  const answer = await HANDLERS.get(AppendCopiedRequest.key)?.handle(services, body, requestContext({}));
  expect(answer?.body).toMatchObject({
    errorMessage: expect.stringContaining("finish upgrading the cluster") as string,
  });
});

test("the target compacts a copied log and lets it expire, and the copy continues after both", async () => {
  const config = { "cleanup.policy": "compact,delete", "retention.ms": 7 * 86_400_000, "segment.ms": 60_000 };
  const source = await cluster({ topics: { orders: { config } } });
  const target = await cluster({ nodes: 3, topics: {}, settings: { "log.cleaner.min.cleanable.ratio": 0 } });
  const { producer } = await producerOf(client(source), { transactionalId: "till", idempotent: true });
  const send = async (value: string, end: "commit" | "abort") => {
    const transaction = await producer.transaction();
    await transaction.send({ topic: "orders", messages: [{ key: "price", value }] });
    await transaction[end]();
    await until(async () => expect((await copied({ source, target })).data.complete).toBe(true));
  };
  await send("1", "commit");
  await send("2", "commit");
  await send("aborted", "abort");
  await target.advance("3d");
  expect(await target.records("orders")).toMatchObject([{ offset: 2, value: "2" }]);
  await send("3", "commit");
  expect((await target.records("orders")).at(-1)).toMatchObject({ offset: 6, value: "3" });

  await target.advance("30d");
  expect(await bounds(target)).toEqual([{ start: 8, end: 8 }]);
  await expect(copied({ source, target })).rejects.toThrow("the target is empty and begins at offset 8");
  expect((await copied({ source, target }, { skipMissing: true })).exitCode).toBe(0);
});

test("one request starts a limited number of segments, and the client resends the rest", async () => {
  const kafka = await cluster({ topics: { orders: { config: { "segment.ms": 1_000 } } } });
  const batches = Array.from({ length: 80 }, (_, offset) => {
    const batch = buildBatch([{ key: null, value: null, timestamp: Date.now() + offset * 2_000 }]);
    stampBase(batch, 0, { offset, epoch: -1 });
    return batch;
  });
  await withClient(kafka, async (one) => {
    const place = { topicId: (await one.metadata(["orders"])).topics[0]!.topicId, partition: 0 };
    const request = { timeoutMs: 5_000, partitions: [{ ...place, records: Buffer.concat(batches) }] };
    const answer = await one.askOwn(AppendCopiedRequest, AppendCopiedResponse, request);
    expect(answer?.partitions).toMatchObject([{ errorCode: 0, logEndOffset: 32n }]);
    const rest = { ...place, topic: "orders", records: Buffer.concat(batches.slice(32)) };
    expect(await appendCopied(one, [rest])).toEqual([{ start: 0, end: 80 }]);
  });
});
