/**
 * Running the commands that the error messages suggest, in order, lets a worker get its job and a user read dead
 * letters.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { addAcls } from "../../../src/tools/access/acls.js";
import { rulesOf } from "../../../src/tools/access/acl-options.js";
import { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { dismissGivenUp } from "../../../src/tools/dead-letters/dismiss.js";
import { listLetters } from "../../../src/tools/dead-letters/list.js";
import { addresses } from "../../../src/tools/common/parse-option-values.js";
import type { Job, QueueOptions } from "../../../src/queue.js";
import { clientWorld, withClient } from "../../broker/server/client.js";
import { commandIn, follow } from "../../cli/follow-advice.js";
import { client, cluster, connected, producerOf } from "../../testing/kit/stage.js";
import { QUICK, queueOf } from "./stage.js";

const GROUP = "Ada's mailers";

test("the suggested commands fix missing permissions and a missing topic", async () => {
  const kafka = await cluster({
    topics: { mails: {} },
    users: { admin: "admin-password", ada: "ada-password", bob: "bob-password" },
    settings: {
      ...QUICK,
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "super.users": "User:admin;User:ANONYMOUS",
    },
  });
  const folder = mkdtempSync(join(tmpdir(), "kontiki-advice-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const config = join(folder, "admin.properties");
  writeFileSync(
    config,
    'security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="admin-password";\n',
  );
  const sasl = { mechanism: "plain", username: "ada", password: "ada-password" } as const;
  const next = (from?: QueueOptions["from"]) => queueOf(kafka, GROUP, { sasl, from }).take(["mails", "texts"]).next();
  const mend = async (words: string, from?: QueueOptions["from"]) => {
    const command = commandIn(await next(from).then(String, String), words);
    const { code, text } = await follow(kafka, `${command} --command-config ${config}`);
    expect(code, `${command}\n${text}`).toBe(0);
  };
  const admin = client(kafka, { sasl: { mechanism: "plain", username: "admin", password: "admin-password" } });
  await (await producerOf(admin)).send(["a"], { topic: "mails" });
  await mend("acls add --allow ada --topic mails");
  await mend("acls add --allow ada --topic texts");
  await mend("topics create");
  await mend("groups alter", "earliest");
  await mend("acls add --allow ada --group");
  const job = (await next()).value as Job;
  expect([job.topic, job.offset, await job.reject()]).toEqual(["mails", 0, true]);

  // Permission to view dead letters is not enough to dismiss them.
  const world = clientWorld();
  onTestFinished(() => world.halt("done"));
  const connect = (user: string) => {
    const { network, clock, random } = world;
    const security = { file: "", tls: null, sasl: { mechanism: "PLAIN", user, password: `${user}-password` } } as const;
    return KafkaClient.connect({ network, clock, random, security }, addresses(kafka.bootstrapServers), 10_000);
  };
  const [root, bob] = [await connect("admin"), await connect("bob")];
  const allow = (operation: "describe" | "read", on: { topic?: string[]; group?: string[] }) =>
    addAcls(root, rulesOf({ allow: ["bob"], operation: [operation], ...on }));
  await allow("describe", { topic: ["mails", "texts"], group: [GROUP] });
  await expect(dismissGivenUp(bob, GROUP)).rejects.toThrow(/--group .* --operation read/);
  await allow("read", { group: [GROUP] });
  await expect(dismissGivenUp(bob, GROUP)).rejects.toThrow("--topic mails --operation read");
  await allow("read", { topic: ["mails"] });
  expect((await dismissGivenUp(bob, GROUP)).text).toContain("dismissed 1 record");
});

test("the suggested commands fix a group of another type and unconfigured dead letters", async () => {
  const kafka = await cluster({ settings: QUICK });
  const admin = await connected(client(kafka).admin());
  await admin.setOffsets({ groupId: GROUP, topic: "orders", partitions: [{ partition: 0, offset: "0" }] });
  const refusal = await queueOf(kafka, GROUP).take("orders").next().then(String, String);
  expect((await follow(kafka, commandIn(refusal, "groups describe"))).text).toMatch(/orders +0 +0/);

  const list = () =>
    withClient(kafka, (one) => listLetters(one, "-g", { max: 1 }, { show: () => undefined })).then(
      ({ text }) => text,
      String,
    );
  const advice = await list();
  await follow(kafka, commandIn(advice, "topics create").replace("NAME", "first"));
  await follow(kafka, commandIn(advice, "groups alter").replace("NAME", "first"));
  expect(await list()).toBe("no dead letters of group -g are pending in dlq.first");
  await follow(kafka, commandIn(advice, "groups alter").replace("NAME", "g"));
  await follow(kafka, commandIn(await list(), "topics create"));
  expect(await list()).toBe("no dead letters of group -g are pending in dlq.g");
});
