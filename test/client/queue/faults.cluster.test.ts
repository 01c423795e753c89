/** `kontiki/queue` on test clusters that fail or reject its requests. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { startCluster } from "../../../src/node/in-process-cluster.js";
import type { QueueOptions } from "../../../src/queue.js";
import { Authority } from "../../protocol/security/certificates.js";
import { client, cluster, leaderOf, producerOf } from "../../testing/kit/stage.js";
import { aborted, jobs, numbers, QUICK, queueOf } from "./stage.js";

test("an acknowledgement whose response is lost is not reported as stored, and the loop continues", async () => {
  const kafka = await cluster({ settings: QUICK });
  const { next } = (await jobs(kafka, numbers(2))).take({ prefetch: 0 });
  const job = await next();
  kafka.fail({ api: "ShareAcknowledge", close: true, handled: true, times: 1 });
  expect([await job.done(), job.signal.reason]).toMatchObject([false, { code: "unconfirmed" }]);
  expect((await next()).offset).toBe(1);
});

test("one expired lock does not fail the other acknowledgements in the same request", async () => {
  const kafka = await cluster({ settings: QUICK });
  const { topic, take } = await jobs(kafka, ["early"]);
  const { next } = take({ concurrency: 2 });
  const early = await next();
  await kafka.advance("20s");
  await (await producerOf(client(kafka))).send(["late"], { topic });
  const late = await next();
  await kafka.advance("15s");
  expect(await Promise.all([early.done(), late.done()])).toEqual([false, true]);
  expect(early.signal.reason).toMatchObject({ code: "lock-lost" });
});

test("a queue consumer follows a moved, killed or frozen leader, and notifies the job in progress", async () => {
  const kafka = await cluster({ nodes: 3, settings: QUICK });
  const { topic, group, take } = await jobs(kafka, numbers(2), { replicas: 3 });
  const { next } = take({ prefetch: 0 });
  const first = await next();
  await kafka.moveCoordinator(group);
  await kafka.moveLeader(topic, 0);
  expect(await first.done()).toBe(false);

  const second = await next();
  const killed = kafka.broker(await leaderOf(kafka, topic));
  await killed.kill();
  expect((await aborted(second)).code).toBe("lock-lost");
  await killed.start();

  const third = await next();
  await kafka.broker(await leaderOf(kafka, topic)).freeze();
  expect(await third.done()).toBe(false);
  const fourth = await next();
  expect([first, second, third, fourth].map((one) => [one.offset, one.deliveryCount])).toEqual([
    [0, 1],
    [0, 2],
    [0, 3],
    [0, 4],
  ]);
  expect(await fourth.done()).toBe(true);
});

test("transaction markers are not delivered as jobs, and do not block the group", async () => {
  const kafka = await cluster({ settings: { ...QUICK, "transaction.state.log.num.partitions": 1 } });
  const { topic, rest } = await jobs(kafka, [], { settings: { "share.isolation.level": "read_committed" } });
  const { producer } = await producerOf(client(kafka), { transactionalId: "t", idempotent: true });
  for (const end of ["commit", "abort", "commit"] as const) {
    const transaction = await producer.transaction();
    await transaction.send({ topic, messages: [{ value: end }] });
    await transaction[end]();
  }
  expect(await rest()).toEqual(["commit/1", "commit/1"]);
  expect(await rest()).toEqual([]);
});

test("TLS and authentication work, and each configuration error says what to change", async () => {
  const folder = mkdtempSync(join(tmpdir(), "kontiki-queue-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const authority = Authority.create();
  writeFileSync(join(folder, "node.pem"), Object.values(authority.issue()).join(""));
  const secured = await startCluster({
    settings: {
      "listener.security.protocol.map": "PLAINTEXT:SASL_SSL,CONTROLLER:PLAINTEXT",
      "ssl.keystore.location": join(folder, "node.pem"),
      "sasl.enabled.mechanisms": "SCRAM-SHA-512",
      "kontiki.admin.user": "admin",
      "kontiki.admin.password": "a long secret",
    },
  });
  onTestFinished(() => secured.close());
  const tls = { ca: Buffer.from(authority.certificate) };
  const sasl = { mechanism: "scram-sha-512", username: "admin", password: "a long secret" } as const;
  const failure = (options: Partial<QueueOptions>) =>
    expect(
      queueOf(secured, "g", { connectTimeoutMs: 1_000, ...options })
        .take("not valid")
        .next(),
    ).rejects;
  await failure({ tls, sasl }).toThrow(/not valid/); // the broker has answered a request that requires authentication
  await failure({ tls, sasl: { ...sasl, password: "x" } }).toThrow("sasl.username or sasl.password is wrong");
  await failure({ tls, sasl: { mechanism: "oauthbearer", token: () => Promise.resolve("t") } }).toThrow(
    "change sasl.mechanism",
  );
  await failure({ tls: true, sasl }).toThrow("failed the TLS handshake");
  await Promise.all([failure({ sasl }).toThrow(/tls/), failure({ tls }).toThrow("may require the option sasl")]);
});
