/** Why a group lags, in a running cluster. */
import { expect, test } from "vitest";
import { lagReasons } from "../../../src/tools/explain/explain.js";
import { explanationText } from "../../../src/tools/explain/format-diagnosis.js";
import {
  FindCoordinatorRequest,
  FindCoordinatorResponse,
} from "../../../src/protocol/wire/messages/10-find-coordinator.js";
import {
  InitProducerIdRequest,
  InitProducerIdResponse,
} from "../../../src/protocol/wire/messages/22-init-producer-id.js";
import { expectCauses, GROUP, Stage } from "./stage.js";

const TWO = { orders: [[1], [2]] };

test("a group is healthy while its members keep up, then one is reported as slow, stuck, and silent", async () => {
  const stage = await Stage.with(TWO);
  const [, b] = await stage.members("orders", { a: 1_000, b: 1_000 });
  if (b === undefined) throw new Error("there are two members");
  await stage.produce("orders", [100, 100], 2);
  expectCauses(await stage.group(), "healthy");
  b.pace = 10;
  await stage.produce("orders", [100, 100], 14);
  const slow = await stage.group();
  expectCauses(slow, "slow-member");
  expect(slow.summary).toMatch(
    /^billing lags by 1,\d+ records, because b \S+ is slow: \d+ records\/s, while a \S+ reads/,
  );
  const reasons = await stage.ask((client) => lagReasons(client, [GROUP, "unknown"]));
  expect([...reasons]).toMatchObject([
    [GROUP, { cause: "slow-member", brief: expect.stringMatching(/^b /) as string }],
  ]);

  b.pace = 0;
  await stage.sim.sleep(12_000);
  const stuck = await stage.group();
  expectCauses(stuck, "stuck-member");
  expect(stuck.remedies[0]?.command).toMatch(/^kontiki consume orders --partition 1 --from \d+ --max 1$/);
  b.state = "dead";
  await stage.sim.sleep(12_000);
  expectCauses(await stage.group(), "silent-member");
});

test("lag is blamed on producers that outpace all members, and reported as shrinking once they pause", async () => {
  const stage = await Stage.with(TWO);
  await stage.members("orders", { a: 10, b: 10 });
  await stage.produce("orders", [100, 100], 12);
  const found = await stage.group();
  expectCauses(found, "producers-faster");
  expect(found.remedies[0]?.command).toBe("kontiki topics alter orders --partitions 4");
  await stage.sim.sleep(11_000);
  expectCauses(await stage.group(), "catching-up");
  await stage.follow(found.remedies[0]?.command);
  await stage.until("there are more partitions", () => stage.image.topic("orders")?.partitionCount === 4);
});

test("producers that write old timestamps are still detected", async () => {
  const stage = await Stage.with(TWO);
  await stage.members("orders", { a: 10 });
  const [, found] = await Promise.all([
    stage.produce("orders", [100, 100], 7, 3_600_000),
    stage.sim.sleep(4_500).then(() => stage.group()),
  ]);
  expectCauses(found, "producers-faster");
});

test("a member is not reported as slow because its partition gets most records", async () => {
  const stage = await Stage.with(TWO);
  await stage.members("orders", { a: 20, b: 20 });
  await stage.produce("orders", [5, 200], 12);
  expectCauses(await stage.group(), "hot-partition");
});

test("a member that was idle is not stuck when a record has just arrived", async () => {
  const stage = await Stage.with(TWO);
  const [a] = await stage.members("orders", { a: 10 });
  await stage.sim.sleep(15_000);
  if (a !== undefined) a.pace = 0;
  await stage.write("orders", 3);
  expectCauses(await stage.group(), "healthy");
});

test("a member that has committed once may commit rarely", async () => {
  const stage = await Stage.with({ orders: [[1]] });
  await stage.write("orders", 3);
  const [a] = await stage.members("orders", { a: 10 });
  await stage.sim.sleep(500);
  if (a !== undefined) a.state = "blocked";
  await stage.write("orders", 3);
  await stage.sim.sleep(25_000);
  expectCauses(await stage.group(), "lagging");
  await stage.sim.sleep(50_000);
  expectCauses(await stage.group(), "stuck-member");
});

test("a rebalance waits for the member that does not poll; its name cannot move the cursor", async () => {
  const stage = await Stage.with(TWO);
  const [, blocked] = await stage.members("orders", { a: 10, "b\u001b[2J": 10 });
  if (blocked !== undefined) blocked.state = "blocked";
  void stage.members("orders", { c: 10 }).catch(() => undefined);
  await stage.sim.sleep(12_000);
  const found = await stage.group();
  expectCauses(found, "rebalance-waits");
  expect(explanationText(found)).toMatch(
    /^billing has been rebalancing for 1\d s, and waits for b\ufffd\[2J \S+ to rejoin\n/,
  );
  expect(found.timeline.at(-1)?.text).toMatch(/^rebalance: c \S+ joined \(still in progress/);
});

test("frequent rebalances are traced to a member that repeatedly leaves on a poll timeout", async () => {
  const stage = await Stage.with(TWO);
  await stage.members("orders", { a: 10 });
  for (let round = 0; round < 5; round++) {
    expectCauses(await stage.group(), "healthy");
    for (const member of await stage.members("orders", { b: 10 })) await member.leave("poll timeout");
    await stage.sim.sleep(2_000);
  }
  const found = await stage.group();
  expectCauses(found, "rebalances-often");
  expect(found.summary).toMatch(/ 5 times for the same reason: b \S+ left: poll timeout$/);
});

test("an open transaction is reported with its owner and age, and its marker is not lag", async () => {
  const stage = await Stage.with(TWO);
  const [member] = await stage.members("orders", { a: 100 });
  await stage.write("orders", 10);
  const transactionalId = "import 7";
  const find = () =>
    stage.ask((at) =>
      at.ask(FindCoordinatorRequest, FindCoordinatorResponse, { keyType: 1, coordinatorKeys: [transactionalId] }),
    );
  await find();
  await stage.sim.sleep(1_000);
  const coordinator = (await find()).coordinators[0]?.nodeId ?? -1;
  const { producerId, producerEpoch } = await stage.withClient(coordinator, (at) =>
    at.ask(InitProducerIdRequest, InitProducerIdResponse, { transactionalId, transactionTimeoutMs: 60_000 }),
  );
  const producer = { id: producerId, epoch: producerEpoch, sequence: 0 };
  expect(await stage.write("orders", 5, { transactionalId, producer, transactional: true })).toBe("NONE");
  expectCauses(await stage.partition("orders"), "healthy");
  await stage.sim.sleep(12_000);
  expectCauses(await stage.partition("orders"), "open-transaction");
  const found = await stage.group();
  expectCauses(found, "open-transaction");
  expect(found.summary).toMatch(/ at offset 10, because transaction import 7 has been open for 1\d s$/);
  expect(found.remedies[0]?.command).toBe("kontiki transactions abort 'import 7'");

  if (member !== undefined) member.pace = 0;
  await stage.follow(`${found.remedies[0]?.command} --yes`);
  await stage.sim.sleep(1_000);
  member?.positions.set(0, 15);
  await stage.sim.sleep(12_000);
  expectCauses(await stage.group(), "healthy");
});

test("an open transaction that no coordinator knows is reported, with a command that aborts it", async () => {
  const stage = await Stage.with(TWO, {}, { "transaction.partition.verification.enable": "false" });
  const { producerId: id, producerEpoch: epoch } = await stage.ask((at) =>
    at.ask(InitProducerIdRequest, InitProducerIdResponse, { transactionalId: null, transactionTimeoutMs: 60_000 }),
  );
  const batch = { transactionalId: "ghost", producer: { id, epoch, sequence: 0 }, transactional: true, version: 11 };
  expect(await stage.write("orders", 1, batch)).toBe("NONE");
  await stage.sim.sleep(11_000);
  const found = await stage.partition("orders");
  expectCauses(found, "open-transaction");
  expect(found.remedies[0]?.command).toBe("kontiki transactions abort --topic orders --partition 0 --start-offset 0");
  await stage.follow(`${found.remedies[0]?.command} --yes`);
  expectCauses(await stage.partition("orders"), "healthy");
});

test("committed offsets of a topic that no member reads, and a member that never commits, are reported", async () => {
  const stage = await Stage.with({ ...TWO, former: [[1]] });
  await Promise.all([stage.write("former", 10), stage.write("orders", 10)]);
  await stage.commit("former", 3);
  const [a] = await stage.members("orders", { a: 10 });
  if (a !== undefined) a.state = "blocked";
  await stage.sim.sleep(11_000);
  const found = await stage.group();
  expectCauses(found, "no-commits", "unassigned");
  const [, command = ""] = /(kontiki groups delete \S+ --topic former) --dry-run/.exec(JSON.stringify(found)) ?? [];
  await stage.follow(command);
  expectCauses(await stage.group(), "no-commits");
});

test("a group is reported with its number of lost records if retention has deleted records it had not read", async () => {
  const stage = await Stage.with(
    { orders: [[1, 2]] },
    { "retention.ms": "5000" },
    { "log.retention.check.interval.ms": "1000" },
  );
  await stage.write("orders", 100);
  await stage.commit("orders", 40);
  const unjoined = await stage.group();
  expectCauses(unjoined, "no-members");
  expect(explanationText(unjoined)).not.toContain("groups delete"); // a client still commits to this group
  await stage.sim.sleep(10_000);
  const found = await stage.group();
  expectCauses(found, "retention-overtook");
  expect(found.summary).toBe("billing has lost 60 records that it had not committed: they were deleted by retention");
  expect(found.timeline.at(-1)?.event).toBe("log-start-moved");
  expectCauses(await stage.partition("orders"), "healthy");
  await stage.commit("orders", 500);
  expectCauses(await stage.group(), "offset-beyond-end");
});
