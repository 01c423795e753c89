/** The active controller is killed repeatedly, at varying points between two heartbeats. */
import { expect } from "vitest";
import { CreateTopicsRequest, CreateTopicsResponse } from "../../../../src/protocol/wire/messages/19-create-topics.js";
import { scenario } from "./stage/scenario.js";

const NODES = [1, 2, 3];
const KILLS = 6;
const PARTITIONS = Array.from({ length: 100 }, (_, i) => i);

scenario(
  "with 100 partitions, all brokers know new leaders within 0.4 s of each kill",
  { nodes: 3, controller: 1 },
  async (on) => {
    const topic = { name: "many", numPartitions: PARTITIONS.length, replicationFactor: 3 };
    const created = on.begin("creating the topic", () =>
      on.client.ask(1, CreateTopicsRequest, CreateTopicsResponse, 7, {
        topics: [{ ...topic, assignments: [], configs: [] }],
        timeoutMs: 5_000,
        validateOnly: false,
      }),
    );
    await on.end("it is answered", created);
    const seenBy = (id: number) => {
      const known = on.stage.cluster.node(id).current?.broker?.inspectReplicas().image.topic(topic.name);
      return PARTITIONS.map((index) => known?.partition(index));
    };

    for (let kill = 0; kill < KILLS; kill++) {
      await on.until("all are in sync", () => NODES.flatMap(seenBy).every((one) => one?.isr.length === 3));
      await on.pass(500 + kill * 37);
      const killed = NODES.find((id) => on.quorum(id)?.role === "leader") ?? 0;
      const killedMs = on.stage.sim.nowMs;
      on.kill(killed);
      const left = NODES.filter((id) => id !== killed);
      await on.until("it is replaced", () =>
        left.flatMap(seenBy).every((one) => one?.isr.length === 2 && left.includes(one.leader ?? -1)),
      );
      expect(on.stage.sim.nowMs - killedMs, `kill ${kill}`).toBeLessThan(400);
      on.start(killed);
    }
  },
);
