/**
 * Everything that Kontiki's ZooKeeper server has acknowledged survives a restart, including every stat field, whether
 * it is restored from a snapshot or from the log.
 */
import { afterEach, expect, test } from "vitest";
import { SeededRandom } from "../../../src/testing/sim-host/seeded-random.js";
import type { Stat } from "../../../src/controller/zookeeper/wire/messages.js";
import { Ensemble } from "./ensemble.js";
import type { RawClient } from "./raw-client.js";

let all: Ensemble;
afterEach(() => all.end());

/** Reads every znode with its data and stat through a client. */
async function dump(
  client: RawClient,
  path = "/",
): Promise<Map<string, { readonly data: string; readonly stat: Stat }>> {
  const found = new Map<string, { data: string; stat: Stat }>();
  const [node, names] = await Promise.all([client.get(path), client.children(path)]);
  if (typeof node === "string" || typeof names === "string") throw new Error(`${path} cannot be read`);
  found.set(path, node);
  for (const name of names)
    for (const [below, one] of await dump(client, path === "/" ? `/${name}` : `${path}/${name}`)) found.set(below, one);
  return found;
}

test.each(Array.from({ length: 10 }, (_, i) => i + 1))("a restart changes nothing, seed %i", async (seed) => {
  const random = SeededRandom.from(seed);
  all = await Ensemble.start(1, seed, { snapshotEntries: 1 + random.below(30) });
  const member = all.member(1);
  let client = await all.client(member);
  for (let round = 0; round < 4; round++) {
    const asked: Promise<unknown>[] = [];
    for (let i = 0; i < 60; i++) {
      const path = `/${random.pick(["a", "b"])}${random.chance(0.5) ? `/${random.pick(["c", "d"])}` : ""}`;
      const mode = { ephemeral: random.chance(0.3), sequential: random.chance(0.2) };
      const [data, draw] = [String(random.below(100)), random.below(6)];
      asked.push(draw < 3 ? client.create(path, data, mode) : draw < 5 ? client.set(path, data) : client.delete(path));
      if (random.chance(0.3)) await Promise.all(asked.splice(0));
    }
    await Promise.all(asked);
    const before = await dump(client);
    const { session } = client;
    member.up = false;
    if (random.chance(0.5)) {
      member.host.powerLoss();
      member.host.powerOn();
    } else member.host.crash();
    await all.boot(member);
    await all.served();
    client = await all.dial(member);
    expect(await client.greet(2_000, session)).toMatchObject({ sessionId: session?.sessionId });
    expect(await dump(client)).toEqual(before);
  }
});
