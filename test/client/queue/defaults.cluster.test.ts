/** Without options, a queue starts at the earliest record and skips aborted ones. */
import { expect, onTestFinished, test, vi } from "vitest";
import { BrokerClient } from "../../../src/client/connection/broker-client.js";
import { rulesOf } from "../../../src/tools/access/acl-options.js";
import { addAcls } from "../../../src/tools/access/acls.js";
import { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { addresses } from "../../../src/tools/common/parse-option-values.js";
import { ownSettings } from "../../../src/tools/groups/settings.js";
import { clientWorld } from "../../broker/server/client.js";
import { client, cluster, connected } from "../../testing/kit/stage.js";
import { QUICK, queueOf } from "./stage.js";

/** The topic has an aborted job and two committed ones, and the worker has only the ACLs of a consumer. */
async function stage() {
  const kafka = await cluster({
    topics: { mails: {} },
    users: { admin: "admin-password", ada: "ada-password" },
    settings: {
      ...QUICK,
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "super.users": "User:admin;User:ANONYMOUS",
    },
  });
  const world = clientWorld();
  onTestFinished(() => world.halt("done"));
  const { network, clock, random } = world;
  const security = {
    file: "",
    tls: null,
    sasl: { mechanism: "PLAIN", user: "admin", password: "admin-password" },
  } as const;
  const admin = await KafkaClient.connect(
    { network, clock, random, security },
    addresses(kafka.bootstrapServers),
    10_000,
  );
  const allow = (operation: "read" | "alter-configs", topic: string[] = []) =>
    addAcls(admin, rulesOf({ allow: ["ada"], operation: [operation], topic, group: ["g"] }));
  await allow("read", ["mails"]);
  const producer = await connected(
    client(kafka, { sasl: { mechanism: "plain", username: "admin", password: "admin-password" } }).producer({
      transactionalId: "shop",
      idempotent: true,
    }),
  );
  for (const [value, end] of [
    ["first", "commit"],
    ["aborted", "abort"],
    ["last", "commit"],
  ] as const) {
    const transaction = await producer.transaction();
    await transaction.send({ topic: "mails", messages: [{ value }] });
    await transaction[end]();
  }
  const sasl = { mechanism: "plain", username: "ada", password: "ada-password" } as const;
  const queue = () => queueOf(kafka, "g", { sasl });
  const send = async (value: string) => {
    const transaction = await producer.transaction();
    await transaction.send({ topic: "mails", messages: [{ value }] });
    await transaction.commit();
  };
  const work = async (worker = queue()) => {
    const seen: string[] = [];
    for await (const job of worker.take("mails")) {
      seen.push(job.text());
      await job.done();
      if (job.text() === "last") break;
    }
    return seen;
  };
  const stored = async () => (await ownSettings(admin, ["g"])).settings.get("g");
  return { allow, work, stored, queue, send };
}

/** While `isOld`, new connections see a broker without queue defaults. */
function oldBrokers(isOld = true) {
  const brokers = { isOld, connections: [] as BrokerClient[] };
  const open = BrokerClient.open.bind(BrokerClient);
  const spy = vi.spyOn(BrokerClient, "open").mockImplementation(async (...given) => {
    const opened = await open(...given);
    if (brokers.isOld) Object.assign(opened.greeting.state ?? {}, { hasQueueDefaults: false });
    brokers.connections.push(opened);
    return opened;
  });
  onTestFinished(() => spy.mockRestore());
  return brokers;
}

test("without permissions for the settings, a worker of an existing group warns and continues", async () => {
  const { work, queue, send } = await stage();
  await work();
  oldBrokers();
  await send("last");
  const worker = queue();
  expect(await work(worker)).toEqual(["last"]);
  expect(worker.warnings).toMatchObject([{ code: "not-authorized" }]);
});

test("a running worker survives a change to a leader without queue defaults, and warns once", async () => {
  const { queue, send } = await stage();
  const brokers = oldBrokers(false);
  const worker = queue();
  const seen: string[] = [];
  for await (const job of worker.take("mails")) {
    seen.push(job.text());
    await job.done();
    if (job.text() === "first") continue;
    if (seen.length === 4) break;
    brokers.isOld = true;
    for (const one of brokers.connections.splice(0)) one.connection.close();
    await send("later");
  }
  expect(seen).toEqual(["first", "last", "later", "later"]);
  expect(worker.warnings.filter(({ code }) => code === "not-authorized")).toHaveLength(1);
});

test("a worker with only a consumer's ACLs receives the earlier jobs, except aborted ones", async () => {
  const { work, stored } = await stage();
  expect(await work()).toEqual(["first", "last"]);
  expect((await stored())?.size ?? 0).toBe(0);
});

test("on a broker without queue defaults, a worker stores them in a new group, or fails", async () => {
  const { allow, work, stored } = await stage();
  oldBrokers();
  await expect(work()).rejects.toThrow(/would skip old jobs .* --config share.auto.offset.reset=earliest/);
  await allow("alter-configs");
  expect(await work()).toEqual(["first", "last"]);
  expect(Object.fromEntries((await stored()) ?? [])).toEqual({
    "share.auto.offset.reset": "earliest",
    "share.isolation.level": "read_committed",
  });
});
