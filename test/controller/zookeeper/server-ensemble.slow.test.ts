/**
 * An ensemble of three Kontiki ZooKeeper servers: acknowledged writes survive the failure of any member, and ephemeral
 * znodes live as long as their sessions.
 */
import { afterEach, expect, test } from "vitest";
import { Ensemble, TICK_MS, type Member } from "./ensemble.js";
import { LivingClient } from "./living-client.js";

let all: Ensemble;
afterEach(() => all.end());

/** Returns a member that is not the leader. */
function follower(): Member {
  const found = all.up.find((member) => member.server.status().mode === "follower");
  if (found === undefined) throw new Error("nobody follows");
  return found;
}

function leader(): Member {
  if (all.leader === null) throw new Error("nobody leads");
  return all.leader;
}

test("a write through a follower is visible on every other member after a sync", async () => {
  all = await Ensemble.start(3);
  const writer = await all.client(follower());
  expect(await writer.create("/a", "by a follower")).toBe("/a");
  for (const member of all.members) {
    const reader = await all.client(member);
    await reader.sync();
    expect(await reader.get("/a")).toMatchObject({ data: "by a follower" });
  }
});

test("a sync waits for earlier writes, and later requests wait for the sync", async () => {
  all = await Ensemble.start(3);
  const client = await all.client(follower());
  void client.create("/a");
  void client.sync();
  void client.create("/b");
  expect(await client.exists("/a")).toMatchObject({ version: 0 });
  expect(client.log).toEqual(["#1", "#2", "#3", "#4"]);
});

test("a client that moves to a lagging member never reads older state than it has seen", async () => {
  all = await Ensemble.start(3);
  let client = await all.client(leader());
  await client.create("/n", "0");
  for (let i = 1; i <= 12; i++) {
    await client.set("/n", String(i));
    const { session } = client;
    client.drop();
    client = await all.dial(all.member(1 + (i % 3)));
    expect(await client.greet(4 * TICK_MS, session)).toMatchObject({ sessionId: session?.sessionId });
    expect(await client.get("/n")).toMatchObject({ data: String(i) });
  }
});

test("a change made through one member triggers watches on the other members", async () => {
  all = await Ensemble.start(3);
  const watchers = await Promise.all(all.members.map((member) => all.client(member)));
  for (const watcher of watchers) await watcher.watch("/", "recursive");
  const writer = await all.client(leader());
  await writer.create("/a");
  await writer.delete("/a");
  await all.sim.until("all were told", () => watchers.every((one) => one.log.includes("deleted /a")));
  for (const watcher of watchers) expect(watcher.log.slice(1)).toEqual(["created /a", "deleted /a"]);
});

type Fault = (member: Member) => () => Promise<void> | void;

const FAULTS: { readonly [name: string]: Fault } = {
  killed(member) {
    all.kill(member);
    return () => all.boot(member);
  },
  frozen(member) {
    member.host.freeze();
    return () => member.host.resume();
  },
  "cut off"(member) {
    const others = all.members.map(({ host }) => host.name).filter((name) => name !== member.host.name);
    member.host.links(others, { state: "black-hole" });
    return () => member.host.links(others, { state: "up" });
  },
};

const CASES = Object.keys(FAULTS).flatMap((fault) =>
  (["leader", "follower"] as const).flatMap((role) => [1, 2, 3].map((seed) => ({ fault, role, seed }))),
);

test.each(CASES)(
  "nothing acknowledged is lost, and live sessions keep their znodes: $role $fault, seed $seed",
  async ({ fault, role, seed }) => {
    all = await Ensemble.start(3, seed, { snapshotEntries: 20 });
    const clients = all.members.map(({ id }) => new LivingClient(all, id - 1));
    const [dead, ...living] = [new LivingClient(all, 0), ...clients];
    for (const [i, client] of [dead, ...living].entries()) await client?.create(`/e${i}`, { ephemeral: true });

    let writing = true;
    const written = Promise.all(
      living.map(async (client, i) => {
        for (let n = 0; writing; n++) {
          await client.create(`/${i}-${n}`);
          await all.sim.sleep(20);
        }
      }),
    );
    await all.sim.sleep(500);
    const mend = FAULTS[fault]?.(role === "leader" ? leader() : follower());
    dead?.die();
    const before = living.map((client) => client.created.length);
    await all.sim.until(
      "clients go on",
      () => living.every((one, i) => one.created.length > (before[i] ?? 0) + 20),
      20_000,
    );
    await mend?.();
    await all.sim.sleep(8 * TICK_MS);
    await all.served();
    writing = false;
    await written;

    for (const member of all.members) {
      const reader = await all.client(member);
      await reader.sync();
      const names = await reader.children("/");
      const acknowledged = living.flatMap((client) => client.created.map((path) => path.slice(1)));
      expect(names).toEqual([...acknowledged, "zookeeper"].sort());
    }
    expect(living.map((client) => client.expired)).toEqual([false, false, false]);
    expect(all.sim.halts.filter(({ cause }) => cause !== undefined)).toEqual([]);
  },
);

test("members that all lose their power come back with the same tree", async () => {
  all = await Ensemble.start(3, 5, { snapshotEntries: 15 });
  const client = await all.client();
  for (let i = 0; i < 40; i++) await client.create(`/${i}`, String(i));
  const stat = await client.exists("/7");
  for (const member of all.members) {
    member.up = false;
    member.host.powerLoss();
  }
  for (const member of all.members) {
    member.host.powerOn();
    await all.boot(member);
  }
  await all.served();
  const again = await all.client(follower());
  expect(await again.children("/")).toHaveLength(41);
  expect(await again.exists("/7")).toEqual(stat);
});
