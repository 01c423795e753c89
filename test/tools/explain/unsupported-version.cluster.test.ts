import { expect, test, vi } from "vitest";
import { BROKER_PORT } from "../../../src/testing/simulator/cluster/node.js";
import { explanationText } from "../../../src/tools/explain/format-diagnosis.js";
import { expectCauses, Stage } from "./stage.js";

async function fetchV3(stage: Stage, clientId: string): Promise<void> {
  const header = Buffer.from([0, 0, 0, 10 + clientId.length, 0, 1, 0, 3, 0, 0, 0, 0, 0, clientId.length]);
  const connection = await stage.world.network.connect({ host: "n1", port: BROKER_PORT, timeoutMs: 1_000 });
  connection.write([header, Buffer.from(clientId)]);
  await stage.sim.sleep(20);
  connection.destroy();
}

test("an unsupported client API version is logged once, and shown by explain until the client progresses", async () => {
  const stage = await Stage.with({ orders: [[1]] });
  const { logger, events } = stage.cluster.node(1).current!.broker!.services.world;
  const warn = vi.spyOn(logger, "warn");
  await stage.write("orders", 10);
  const member = (await stage.members("orders", { Telegraf: 10 }))[0]!;
  member.state = "blocked";
  await stage.sim.sleep(11_000);
  for (let i = 0; i < 3; i++) await fetchV3(stage, "Telegraf");
  const found = await stage.group();
  expectCauses(found, "unsupported-version");
  for (const explanation of [found, await stage.partition("orders")])
    expect(explanationText(explanation)).toMatch(/"Telegraf" at \S+: it sent Fetch version 3, .* are 4 to \d+/);

  member.state = "working";
  await stage.sim.sleep(2_000);
  await stage.write("orders", 30);
  expectCauses(await stage.group(), "healthy");

  const remembered = () => events.nodeEntries().filter(({ facts }) => facts.kind === "unsupported-version");
  for (let clients = 1; clients <= 11; clients++) {
    expect(remembered()).toHaveLength(Math.min(clients, 10));
    await fetchV3(stage, `other-${clients}`);
  }
  expect(warn.mock.calls.map(([fields]) => fields)).toMatchObject([
    { event: "unsupported-version", clientId: "Telegraf", request: "Fetch", version: 3 },
  ]);
});
