/** Full disks, and brokers with several log directories. A scenario fails if a process exits on its own. */
import { expect } from "vitest";
import { MOVING_IN } from "../../../../src/broker/log/move/move-names.js";
import {
  AlterReplicaLogDirsRequest,
  AlterReplicaLogDirsResponse,
} from "../../../../src/protocol/wire/messages/34-alter-replica-log-dirs.js";
import { scenario } from "./stage/scenario.js";

const THREE = { nodes: 3, replicas: [1, 2, 3], minIsr: 2, controller: 3, ballastBytes: 32 * 1024 };

for (const [who, id] of [
  ["leader", 1],
  ["follower", 2],
  ["active controller", 3],
] as const)
  scenario(
    `the disk of the ${who} is filled to the last byte: the others go on, and it comes back`,
    THREE,
    async (on) => {
      await on.produce("m1");
      on.leaveFree(id, 0);
      const filledMs = on.stage.sim.nowMs;
      await on.produce("m2", "m3");
      expect(on.stage.sim.nowMs - filledMs).toBeLessThan(2_000);
      expect(on.isr()).not.toContain(id);
      on.leaveFree(id, Infinity);
      await on.until("it is in the ISR again", () => on.isr().includes(id), 1_500);
    },
  );

for (const restarted of [false, true])
  scenario(
    `all disks are filled to the last byte${restarted ? ", and all nodes restart" : ""}: records are read, the quorum decides, and writes return within a second`,
    THREE,
    async (on) => {
      await on.produce("m1");
      for (const id of [1, 2, 3]) on.leaveFree(id, 0);
      if (restarted) {
        on.powerLoss(1, 2, 3);
        on.start(1, 2, 3);
        await on.until("all serve", () => [1, 2, 3].every((id) => on.isServing(id)));
      }
      for (let i = 0; i < 3; i++) {
        on.send(`maybe ${i}`); // a broker detects the fault only when it writes
        await on.pass(1_000);
      }
      expect(await on.end("a write is answered", on.send("refused"))).toMatchObject({ error: "KAFKA_STORAGE_ERROR" });
      expect(await on.consume()).toContain("m1");
      expect(await on.end("a topic is made", on.createTopic("x", [1], {}, on.leader() ?? 1))).toBe("NONE");
      for (const id of [1, 2, 3]) on.leaveFree(id, Infinity);
      const freedMs = on.stage.sim.nowMs;
      await on.produce("m2");
      expect(on.stage.sim.nowMs - freedMs).toBeLessThan(1_000);
    },
  );

const FOLDERS = ["/disk1", "/disk2"];
const SEVERAL = { "log.dirs": FOLDERS.join(), "metadata.log.dir": "/data" };

scenario(
  "the only replica of a partition moves between folders, and loses its power at every step of it",
  { nodes: 1, replicas: [1], settings: SEVERAL },
  async (on) => {
    const node = on.stage.cluster.node(1);
    const { machine } = node;
    let call = 1;
    machine.disk.onNamed.add((path) => {
      const world = node.current?.worlds.broker;
      if (world !== undefined && path.endsWith(`-future/${MOVING_IN}`)) machine.crashAfter(call, world, "power");
    });
    const isIn = (folder: string) => machine.disk.tree.find(`${folder}/t-0`) !== null;
    for (; node.isUp && call < 400; call += 7) {
      await on.produce(`m${call}`);
      const [from = "", path = ""] = isIn("/disk1") ? FOLDERS : FOLDERS.toReversed();
      const dirs = [{ path, topics: [{ name: "t", partitions: [0] }] }];
      on.begin("moving", () => on.client.ask(1, AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse, 2, { dirs }));
      await on.until("it has moved, or is without power", () => !node.isUp || !isIn(from));
      if (node.isUp) break;
      const planned = call;
      call = Infinity; // do not interrupt the move again when it restarts
      on.start(1);
      await on.until("it serves", () => on.isServing(1));
      await on.pass(500);
      expect(await on.consume()).toEqual(on.acknowledged);
      call = planned;
    }
    on.powerLossAtCall(1, Infinity, "broker");
    expect(call).toBeGreaterThan(20);
  },
);
