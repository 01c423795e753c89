/**
 * From a share consumer's rejection to the dead letter, on three nodes in simulated time. The headers are those that
 * Apache Kafka 4.4.0 writes.
 */
import { afterEach, describe, expect, test } from "vitest";
import { BLOCKED_AFTER_MS } from "../../../../src/broker/share/dead-letters/writer.js";
import { headersOf, REJECT, RELEASE, ShareSim, textOf } from "../state/share-sim.js";

let cluster: ShareSim;
afterEach(async () => {
  const { faults } = cluster;
  await cluster.end();
  expect(faults).toEqual([]);
});

const OPT_IN = { "errors.deadletterqueue.group.enable": "true" };
const TOPIC = "errors.deadletterqueue.topic.name";
const COPY = { "errors.deadletterqueue.copy.record.enable": "true" };

/** Broker 1 leads the source partition. */
async function begin(group: Record<string, string> = {}, settings: Record<string, string> = {}) {
  cluster = await ShareSim.with(settings);
  await cluster.createTopic("mails", [1, 1]);
  await cluster.configure("group", "mailers", {
    "share.auto.offset.reset": "earliest",
    [TOPIC]: "dlq.mails",
    ...group,
  });
}

const blockedLines = () => cluster.lines.filter((line) => line.includes("dead-letters-blocked"));
const offsetsIn = async (topic: string) =>
  (await cluster.records(topic)).map((one) => headersOf(one)["__dlq.errors.offset"]);

describe("dead letters", () => {
  test("of records at the delivery limit have Kafka's six headers and nothing else", async () => {
    await begin({ "share.delivery.count.limit": "2" });
    await cluster.createTopic("dlq.mails", [1], OPT_IN);
    await cluster.produce("mails", 1, ["secret"]);
    for (let i = 0; i < 2; i++) expect(await cluster.work("mailers", "mails", 1, RELEASE)).toEqual([0]);
    await cluster.archivedUpTo("mailers", 1, 1);
    const letters = await cluster.records("dlq.mails");
    expect(letters).toMatchObject([{ key: null, value: null }]);
    expect(letters.flatMap((one) => Object.entries(headersOf(one)))).toEqual([
      ["__dlq.errors.topic", "mails"],
      ["__dlq.errors.partition", "1"],
      ["__dlq.errors.offset", "0"],
      ["__dlq.errors.group", "mailers"],
      ["__dlq.errors.delivery.count", "2"],
      ["__dlq.errors.message", "Offset delivery count exceeded the threshold."],
    ]);
  });

  test("reach another broker without an ACL, with the reason, in batches that fit, and without a copy that is too large", async () => {
    const guarded = {
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "kontiki.controller.accepts": "PLAINTEXT",
      "super.users": "User:ANONYMOUS",
    };
    await begin(COPY, guarded);
    await cluster.createTopic("dlq.mails", [2, 3], { ...OPT_IN, "max.message.bytes": "2000" });
    const values = Array.from({ length: 30 }, (_, i) => String(i).padEnd(i === 7 ? 5_000 : 300, "."));
    await cluster.produce("mails", 1, values);
    expect(await cluster.work("mailers", "mails", 1, REJECT, "keine Adresse für Zoë")).toHaveLength(30);
    await cluster.archivedUpTo("mailers", 30, 1);
    const letters = await cluster.records("dlq.mails", 1);
    expect(letters.map(({ value }) => textOf(value))).toEqual(values.map((one, i) => (i === 7 ? null : one)));
    expect(letters.map(headersOf)[7]).toMatchObject({
      "__dlq.errors.message": "Offset rejected by client.",
      "__dlq.errors.reason": "keine Adresse für Zoë",
      "__dlq.errors.not.copied": "too-large",
    });
  });

  test("are held until their topic exists, starts with dlq. and has opted in, and each obstacle is logged", async () => {
    await begin({ ...COPY, [TOPIC]: "public" });
    await cluster.createTopic("public", [2], OPT_IN);
    await cluster.produce("mails", 0, ["a", "b"]);
    await cluster.work("mailers", "mails", 0, REJECT);
    const isHeld = async (why: string) => {
      await cluster.sim.sleep(2 * BLOCKED_AFTER_MS);
      expect(blockedLines().at(-1)).toContain(why);
      expect(cluster.startOffset("mailers")).toBe(0);
    };
    await isHeld("does not begin with dlq.");
    await cluster.configure("group", "mailers", { [TOPIC]: "dlq.mails" });
    await isHeld("does not exist");
    await cluster.createTopic("dlq.mails", [2], { "max.message.bytes": "100" });
    await isHeld("requires errors.deadletterqueue.group.enable=true");
    await cluster.configure("topic", "dlq.mails", OPT_IN);
    await isHeld("dlq.mails-0 rejected the dead letters");
    await cluster.configure("topic", "dlq.mails", { "max.message.bytes": "1000" });
    await cluster.archivedUpTo("mailers", 2);
    expect((await cluster.records("dlq.mails")).map(({ value }) => textOf(value))).toEqual(["a", "b"]);
    expect(await cluster.records("public")).toEqual([]);
    expect(blockedLines()).toHaveLength(4);
    expect(cluster.lines.filter((line) => line.includes("dead-letters-resumed"))).toHaveLength(1);
  });

  test("that are pending are discarded when the group no longer names a topic", async () => {
    await begin();
    await cluster.produce("mails", 0, ["a"]);
    await cluster.work("mailers", "mails", 0, REJECT);
    await cluster.configure("group", "mailers", { [TOPIC]: "" });
    await cluster.archivedUpTo("mailers", 1);
    expect(cluster.image.topic("dlq.mails")).toBeNull();
  });

  test("create their topic where the cluster allows it", async () => {
    await begin({}, { "errors.deadletterqueue.auto.create.topics.enable": "true" });
    await cluster.produce("mails", 0, ["a"]);
    await cluster.work("mailers", "mails", 0, REJECT);
    await cluster.archivedUpTo("mailers", 1);
    expect(await offsetsIn("dlq.mails")).toEqual(["0"]);
    expect(blockedLines()).toEqual([]);
  });

  test.each([
    ["source", 1],
    ["letters", 2],
  ])("are not lost when the leader of the %s is killed while they are due", async (_, victim) => {
    await begin();
    await cluster.createTopic("dlq.mails", [2]);
    await cluster.produce("mails", 0, ["a", "b"]);
    await cluster.work("mailers", "mails", 0, REJECT);
    cluster.down(victim);
    await cluster.configure("topic", "dlq.mails", OPT_IN);
    await cluster.until("a new leader", () => ![null, 1].includes(victim === 1 ? cluster.leaderOf("mails", 0) : 0));
    expect(await cluster.work("mailers", "mails", 0, REJECT)).toEqual([]);
    await cluster.archivedUpTo("mailers", 2);
    expect(await offsetsIn("dlq.mails")).toEqual(["0", "1"]);
  });
});
