/** How long a burst of metadata takes to reach the brokers. Work takes no virtual time, so the bound is on messages and timers alone. */
import { expect } from "vitest";
import { CreateTopicsRequest, CreateTopicsResponse } from "../../../../src/protocol/wire/messages/19-create-topics.js";
import { scenario } from "./stage/scenario.js";

const NAMES = Array.from({ length: 10 }, (_, i) => `burst-${i}`);
const WATCHED = [1, 2, 3];
/** A commit that is not announced immediately waits this long for a heartbeat. The goal for real nodes is 15 ms. */
const NOTICE_MS = 5;
/** This broker is frozen and is assigned all replicas, so that no broker opens 5,000 logs. */
const HOLDER = 4;
const ASSIGNMENTS = Array.from({ length: 500 }, (_, partitionIndex) => ({ partitionIndex, brokerIds: [HOLDER] }));

scenario(
  "no commit of 5,000 partitions waits for a timer to reach all brokers",
  { nodes: 4, controller: 1 },
  async (on) => {
    await on.pass(1_000);
    on.freeze(HOLDER);
    const asked = NAMES.map((name, i) =>
      on.begin(`creating ${name}`, () =>
        on.client.ask(1 + (i % 3), CreateTopicsRequest, CreateTopicsResponse, 7, {
          topics: [{ name, numPartitions: -1, replicationFactor: -1, assignments: ASSIGNMENTS, configs: [] }],
          timeoutMs: 5_000,
          validateOnly: false,
        }),
      ),
    );
    const committedMs = new Map<string, number>();
    const lagsMs = new Map<string, number>();
    const knows = (id: number, name: string) =>
      on.stage.cluster.node(id).current?.broker?.inspectReplicas().image.topic(name) != null;
    await on.until("all know all", () => {
      const { nowMs } = on.stage.sim;
      for (const name of NAMES.filter((one) => !lagsMs.has(one) && on.image(1)?.topic(one) != null)) {
        const sinceMs = committedMs.get(name) ?? nowMs;
        committedMs.set(name, sinceMs);
        if (WATCHED.every((id) => knows(id, name))) lagsMs.set(name, nowMs - sinceMs);
      }
      return lagsMs.size === NAMES.length;
    });
    expect(Math.max(...lagsMs.values())).toBeLessThan(NOTICE_MS);

    on.kill(HOLDER);
    for (const one of asked) await on.end("it is answered", one);
    for (const name of NAMES) expect(await on.end("it is deleted", on.deleteTopic(name, 1))).toBe("NONE");
  },
);
