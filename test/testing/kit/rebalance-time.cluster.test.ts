/** advance() during a rebalance: a live member keeps its full timeout for the next step. */
import { expect, onTestFinished, test } from "vitest";
import { WireClient } from "../../broker/server/wire-client.js";
import { cluster } from "./stage.js";

const REBALANCE_IN_PROGRESS = 27;
const GROUP = { groupId: "g", rebalanceTimeoutMs: 60_000 };
/** Version 0 of the consumer protocol: the topic orders, and no user data. */
const SUBSCRIPTION = Buffer.from("\0\0\0\0\0\x01\0\x06orders\xff\xff\xff\xff", "latin1");

async function stage() {
  const kafka = await cluster({ clock: "manual", topics: { orders: { partitions: 2 } } });
  const wire = await WireClient.open(Number(kafka.bootstrap[0]?.split(":")[1]));
  onTestFinished(() => wire.close());
  const protocols = [{ name: "range", metadata: SUBSCRIPTION }];
  const joinClassic = async () => {
    const asked = { ...GROUP, sessionTimeoutMs: 30_000, protocolType: "consumer", protocols };
    const joined = await wire.ask("JoinGroup", 3, asked);
    return { groupId: "g", memberId: joined?.["memberId"], generationId: joined?.["generationId"] };
  };
  const join = (memberId: string) =>
    wire.ask("ConsumerGroupHeartbeat", 1, {
      ...GROUP,
      memberId,
      subscribedTopicNames: ["orders"],
      topicPartitions: [],
    });
  const membersInAnHour = async () => {
    await kafka.advance("1h");
    return (await kafka.groups())[0]?.members.length;
  };
  return { wire, joinClassic, join, membersInAnHour };
}

test("a classic member that has joined may still send SyncGroup", async () => {
  const { joinClassic, membersInAnHour } = await stage();
  await joinClassic();
  expect(await membersInAnHour()).toBe(1);
});

test("a member of the consumer protocol may still revoke a partition", async () => {
  const { wire, join, membersInAnHour } = await stage();
  const memberEpoch = (await join("first"))?.["memberEpoch"];
  await join("second");
  const told = await wire.ask("ConsumerGroupHeartbeat", 1, { ...GROUP, memberId: "first", memberEpoch });
  expect(told).toMatchObject({ assignment: { topicPartitions: [{ partitions: { length: 1 } }] } });
  expect(await membersInAnHour()).toBe(2);
});

test("a classic member of a KIP-848 group may still send SyncGroup and rejoin", async () => {
  const { wire, joinClassic, join, membersInAnHour } = await stage();
  await join("first");
  const member = await joinClassic();
  expect(await membersInAnHour()).toBe(2);

  await wire.ask("SyncGroup", 2, member);
  await join("third");
  expect(await wire.ask("Heartbeat", 2, member)).toMatchObject({ errorCode: REBALANCE_IN_PROGRESS });
  expect(await membersInAnHour()).toBe(3);
});
