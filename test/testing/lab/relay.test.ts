/**
 * Relays in simulated time: a partition holds back data and connection closes in one or both directions, and loses
 * nothing.
 */
import { afterEach, expect, test } from "vitest";
import { Cuts, Relay } from "../../../src/testing/lab/compare/tcp-relay.js";
import type { Connection } from "../../../src/platform/world/network.js";
import { LiveSimulation } from "../sim-host/live-simulation.js";

const sim = new LiveSimulation();
afterEach(() => sim.close());

interface End {
  readonly connection: Connection;
  heard: string;
  ended: boolean;
}

function watched(connection: Connection): End {
  const end: End = { connection, heard: "", ended: false };
  connection.onData((chunk) => (end.heard += Buffer.from(chunk).toString("utf8")));
  connection.onDrain(() => undefined);
  connection.onFinish(() => connection.destroy());
  connection.onEnd(() => (end.ended = true));
  return end;
}

test("data and connection closes in a partitioned direction wait until the link is healed", async () => {
  const world = sim.world("here");
  const accepted: End[] = [];
  const server = await world.network.listen({ host: "here", port: 0 }, (one) => void accepted.push(watched(one)));
  const cuts = new Cuts();
  const target = { party: "server", host: "here", port: server.port };
  const relay = await Relay.start(world, cuts, target, () => "client", "here");
  const client = watched(await world.network.connect({ host: "here", port: relay.port, timeoutMs: 1_000 }));
  const say = (end: End | undefined, text: string) => end?.connection.write([Buffer.from(text)]);

  say(client, "a");
  const far = await sim.until("it is through", () => accepted[0]?.heard === "a" && accepted[0]);
  say(far, "A");
  await sim.until("the answer is through", () => client.heard === "A");

  cuts.set([{ from: "client", to: "server" }]);
  say(client, "b");
  say(far, "B");
  await sim.until("the open way goes on", () => client.heard === "AB");
  await sim.sleep(1_000);
  expect(far.heard).toBe("a");

  cuts.set([{ from: "server", to: "client" }]);
  await sim.until("what was held is through", () => far.heard === "ab");
  far.connection.destroy();
  await sim.sleep(1_000);
  expect(client.ended).toBe(false);
  cuts.set([]);
  await sim.until("the end is through", () => client.ended);
});
