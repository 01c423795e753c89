/**
 * ZooKeeper-coordinated brokers with dead, frozen, isolated or slow controllers, expiring sessions and a failing
 * ensemble.
 */
import { describe, expect } from "vitest";
import { electedControllers } from "../../../../src/testing/simulator/find-active-controller.js";
import { connectZooKeeper } from "../../../../src/controller/zookeeper/client/client.js";
import { scenario } from "./stage/scenario.js";
import type { Stage } from "./stage/stage.js";

const ENSEMBLE = ["z1", "z2", "z3"] as const;
const IDS = [1, 2, 3];
const CAST = { nodes: 3, coordination: "zookeeper", replicas: IDS, minIsr: 2 } as const;

function sessionOf({ cluster }: Stage, id: number) {
  const found = cluster.node(id).current?.zookeeper?.inspect();
  if (found === undefined) throw new Error(`broker ${id} runs`);
  return found;
}

const othersThan = (id: number | null) => IDS.filter((one) => one !== id);

/** Brokers that believe they are the controller. */
const believers = ({ cluster }: Stage) => electedControllers(cluster, IDS).map((one) => one.id);

scenario("the controller is killed: another broker is elected, and reads all that it had decided", CAST, async (on) => {
  await on.produce("a", "b");
  expect(await on.end("a topic is made", on.createTopic("before", [1, 2]))).toBe("NONE");
  const dead = on.controller() ?? 0;
  on.kill(dead);
  await on.until("another one controls", () => on.controller() !== null && on.controller() !== dead);
  await on.until("somebody else leads", () => on.leader() !== null && on.leader() !== dead);
  await on.produce("c");
  const [by = 0] = othersThan(dead);
  expect(await on.end("topics can be made", on.createTopic("after", othersThan(dead), {}, by))).toBe("NONE");
  expect(on.stage.probes.metadata.image.topic("before")).not.toBeNull();
  expect(on.isr()).not.toContain(dead);
});

scenario(
  "the controller is frozen until its session has expired: it wakes up as one broker among others, and nobody follows it",
  CAST,
  async (on) => {
    await on.produce("a");
    const frozen = on.controller() ?? 0;
    on.freeze(frozen);
    await on.until("another one controls", () => electedControllers(on.stage.cluster, othersThan(frozen)).length > 0);
    const [successor] = electedControllers(on.stage.cluster, othersThan(frozen));
    await on.until("somebody else leads", () => on.leader() !== null && on.leader() !== frozen);
    await on.produce("b");
    expect(believers(on.stage)).toContain(frozen);
    on.resume(frozen);
    await on.until("it has resigned", () => !believers(on.stage).includes(frozen));
    await on.until("it is let in again", () => on.isServing(frozen));
    expect(believers(on.stage)).toEqual([successor?.id]);
    await on.produce("c");
  },
);

describe("a controller that cannot reach ZooKeeper", () => {
  scenario(
    "and reaches the brokers: they follow its successor, refuse what it still says, and it commits nothing",
    CAST,
    async (on) => {
      await on.produce("a");
      const old = on.controller() ?? 0;
      const others = othersThan(old);
      on.cut([old], ENSEMBLE);
      await on.until("another one controls", () => electedControllers(on.stage.cluster, others).length > 0);
      await on.until("they refuse the old one", () => others.every((id) => sessionOf(on.stage, id).staleCommands > 0));
      expect(believers(on.stage)).toHaveLength(2);
      const late = on.createTopic("late", IDS, {}, old);
      await on.until("somebody else leads", () => on.leader() !== null && on.leader() !== old);
      await on.produce("b");
      expect(on.stage.probes.metadata.image.topic("late")).toBeNull();
      on.heal();
      await on.until("it has resigned", () => !believers(on.stage).includes(old));
      await on.end("who asked it for a topic has an answer", late);
      await on.produce("c");
    },
  );

  scenario("since its words are lost on the way there: it is replaced", CAST, async (on) => {
    await on.produce("a");
    const old = on.controller() ?? 0;
    for (const member of ENSEMBLE) on.lose(old, member);
    await on.until("another one controls", () => electedControllers(on.stage.cluster, othersThan(old)).length > 0);
    await on.produce("b");
  });

  scenario(
    "and was deposed by an operator: ZooKeeper refuses what it writes until it hears of that",
    CAST,
    async (on) => {
      await on.produce("a");
      const old = on.controller() ?? 0;
      const others = othersThan(old);
      on.cut([old], others); // so that it does not learn of its successor from other brokers either
      for (const member of ENSEMBLE) on.hold(member, old);
      const deposed = on.begin("deleting /controller", async () => {
        const servers = ENSEMBLE.map((host) => ({ host, port: 2181 }));
        const client = connectZooKeeper(on.client.world, { servers, chroot: "", sessionMs: 3_000, inFlightMax: 1 });
        const deleted = await client.delete("/controller");
        await client.close();
        return deleted.ok;
      });
      expect(await on.end("/controller is deleted", deposed)).toBe(true);
      await on.until("another one controls", () => electedControllers(on.stage.cluster, others).length > 0);
      const late = on.createTopic("late", IDS, {}, old);
      await on.until("it has decided", () => electedControllers(on.stage.cluster, [old]).some((one) => one.open > 0));
      await on.pass(100);
      expect(believers(on.stage)).toHaveLength(2);
      on.heal();
      await on.until("it has resigned", () => !believers(on.stage).includes(old));
      await on.end("who asked it for a topic has an answer", late);
      await on.produce("b");
    },
  );

  scenario("since the answers are lost: what it wrote last is read by its successor", CAST, async (on) => {
    await on.produce("a");
    const old = on.controller() ?? 0;
    for (const member of ENSEMBLE) on.lose(member, old);
    const made = on.createTopic("unanswered", IDS, {}, old);
    await on.until("another one controls", () => electedControllers(on.stage.cluster, othersThan(old)).length > 0);
    expect(on.stage.probes.metadata.image.topic("unanswered")).not.toBeNull();
    on.heal();
    await on.end("who asked for the topic has an answer", made);
    await on.produce("b");
  });
});

scenario(
  "the controller reaches ZooKeeper and no broker: nobody replaces it, and all goes on once the link is whole",
  CAST,
  async (on) => {
    await on.produce("a");
    const alone = on.controller() ?? 0;
    const others = othersThan(alone);
    on.cut([alone], others);
    await on.pass(15_000);
    expect(believers(on.stage)).toEqual([alone]);
    const [by = 0] = others;
    const unheard = on.createTopic("unheard", others, {}, by);
    await on.pass(3_000);
    expect(unheard.result?.value).not.toBe("NONE");
    on.heal();
    await on.end("who asked has an answer", unheard);
    await on.produce("b");
  },
);

scenario(
  "a leader's session expires while it lives: another one leads, and it comes back with a new epoch",
  { ...CAST, settings: { "zookeeper.session.timeout.ms": "2000" } },
  async (on) => {
    const controller = on.controller() ?? 0;
    await on.produce("a");
    const leader = on.leader() ?? 0;
    const before = sessionOf(on.stage, leader).epoch;
    on.cut([leader], ENSEMBLE);
    await on.until("somebody else leads", () => on.leader() !== null && on.leader() !== leader);
    const stale = on.send("to the old leader", { to: leader });
    await on.produce("b");
    expect((await on.end("the old leader has answered", stale)).error).not.toBe("NONE");
    on.heal();
    await on.until("it serves again", () => on.isServing(leader));
    expect(sessionOf(on.stage, leader).epoch).not.toBe(before);
    if (leader !== controller) expect(believers(on.stage)).toEqual([controller]);
  },
);

/**
 * Waits until all brokers have reconnected. A write that is in flight when its server fails has an unknown outcome and
 * must be retried.
 */
async function allReconnect({ pass, until, stage }: Parameters<Parameters<typeof scenario>[2]>[0]): Promise<void> {
  await until("the others have a leader", () => stage.cluster.ensemble.some(({ mode }) => mode === "leader"));
  await pass(100); // lets the clients of the failed server notice the failure
  await until("all have a server again", () =>
    IDS.every((id) => sessionOf(stage, id).zookeeper?.state === "connected"),
  );
}

describe("an ensemble", () => {
  scenario("that loses its leader elects another one, and no broker loses its session", CAST, async (on) => {
    await on.produce("a");
    const epochs = IDS.map((id) => sessionOf(on.stage, id).epoch);
    const controller = on.controller();
    const leader = on.stage.cluster.ensemble.find((member) => member.mode === "leader");
    on.kill(ENSEMBLE[(leader?.id ?? 1) - 1] ?? "z1");
    await allReconnect(on);
    expect(await on.end("topics can be made", on.createTopic("meanwhile", IDS))).toBe("NONE");
    await on.produce("b");
    expect(IDS.map((id) => sessionOf(on.stage, id).epoch)).toEqual(epochs);
    expect(on.controller()).toBe(controller);
  });

  scenario("that is dead altogether takes no records with it, and brokers find it again", CAST, async (on) => {
    await on.produce("a");
    on.powerLoss(...ENSEMBLE);
    await on.produce("b"); // the ISR is unchanged, so writes continue
    await on.pass(10_000);
    on.start(...ENSEMBLE);
    await on.until("all serve", () => IDS.every(on.isServing));
    expect(await on.end("topics can be made", on.createTopic("later", IDS))).toBe("NONE");
    await on.produce("c");
  });

  scenario("whose minority is cut off serves nobody there: brokers move on to the others", CAST, async (on) => {
    await on.produce("a");
    const epochs = IDS.map((id) => sessionOf(on.stage, id).epoch);
    on.cut(["z1"], ["z2", "z3"]);
    await on.until("it serves nobody", () => on.stage.cluster.member(1).mode === null);
    await allReconnect(on);
    await on.until("all serve", () => IDS.every(on.isServing));
    expect(IDS.map((id) => sessionOf(on.stage, id).epoch)).toEqual(epochs);
    expect(await on.end("topics can be made", on.createTopic("meanwhile", IDS))).toBe("NONE");
    await on.produce("b");
  });
});
