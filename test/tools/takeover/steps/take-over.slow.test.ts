import { beforeAll, describe, expect, test } from "vitest";
import { nodeId } from "../../../../src/platform/base/branded-id-types.js";
import { initCodecs } from "../../../../src/protocol/records/compression-codecs.js";
import { TakeoverConnection, METHOD, type Greeting } from "../../../../src/tools/takeover/steps/takeover-connection.js";
import { withoutControllerListeners } from "../../../../src/tools/takeover/steps/local-node.js";
import { dryRun, takeOver } from "../../../../src/tools/takeover/take-over.js";
import { readEnds } from "../../../../src/tools/takeover/plan-files.js";
import { CLUSTER_ID, TOPIC, TOPIC_ID } from "./stopped-kafka.js";
import { APART, ONE, onStage, THREE, type Run, type TakeoverStage } from "./takeover-stage.js";

beforeAll(initCodecs);

const OTHER_CLUSTER = "AnotherKafkaClusterIdA";
const has = (stage: TakeoverStage, id: number, name: string) => stage.ownPaths(id).some((path) => path.endsWith(name));

/** Nodes 1 and 2 have built their directories and wait for node 3, which died with the plan on its disk. */
async function stallAfterBuild(stage: TakeoverStage): Promise<readonly [Run, Run]> {
  const [first, second] = [stage.run(1), stage.run(2), stage.run(3)];
  await stage.until("node 3 has the plan", () => has(stage, 3, "takeover-plan"));
  stage.machine(3).crash();
  await stage.sim.sleep(2_000);
  expect([first.said, second.said]).toEqual(Array(2).fill("waiting for the takeover on node 3"));
  return [first, second];
}

/** Node 2 dies before it learns that the cluster is bootstrapped. */
async function missTheEnd(stage: TakeoverStage): Promise<void> {
  const runs = stage.ids.map((id) => stage.run(id));
  await stage.until("the founder commits", () => has(stage, 1, "quorum/log/vote"));
  stage.machine(2).crash();
  expect(await stage.results(...runs)).toEqual(["taken-over", null, "taken-over"]);
  expect(runs[0]?.said).toContain("node 2 did not confirm completion");
}

describe("a takeover", () => {
  test.each([
    ["one node with two folders", ONE],
    ["three nodes", THREE],
    ["controllers and brokers apart", APART],
  ])("of %s serves every record, and is done only once", (_, shape) =>
    onStage(shape, async (stage) => {
      expect(await stage.takeOver()).toEqual(stage.ids.map(() => "taken-over"));
      for (const id of stage.ids) {
        stage.machine(id).powerLoss("none");
        expect(has(stage, id, "kafka0/kontiki"), "the fence").toBe(true);
        expect(has(stage, id, "takeover-plan"), "the credentials").toBe(false);
      }
      expect(await stage.takeOver()).toEqual(stage.ids.map(() => "already"));
      stage.start(...stage.ids);
      await stage.expectServed();
    }),
  );

  test("records where Kafka's logs ended", () =>
    onStage(ONE, async (stage) => {
      await stage.takeOver();
      expect(await readEnds(stage.sim.world("n1").disk, "/data/kafka0/kontiki")).toMatchObject(
        [0, 1].map((partition) => ({ topic: TOPIC, topicId: TOPIC_ID, partition, end: 3 })),
      );
    }));

  test("lets no voter lead before the bootstrapping node has started", () =>
    onStage(THREE, async (stage) => {
      await stage.takeOver();
      stage.start(2, 3);
      await stage.sim.sleep(5_000);
      for (const { current } of stage.nodes.values())
        expect(current?.controller?.quorum.status()).toMatchObject({ role: "follower", term: 0, lastIndex: 0 });
      stage.start(1);
      await stage.expectServed();
    }));

  test("names the nodes that it waits for, and writes nothing until they join", () =>
    onStage(APART, async (stage) => {
      const early = stage.run(4);
      await stage.until("it waits for the founder", () => early.said.includes("node 1 at n1:9093"));
      const founder = stage.run(1);
      await stage.until("both wait", () => [early, founder].every(({ said }) => said.endsWith("on nodes 2, 3, 5")));
      expect([1, 4].flatMap((id) => stage.ownPaths(id))).toEqual([]);
    }));

  test.each([
    [1, 2],
    [2, 1],
  ])("on node %i reports that Kafka still runs on node %i", (id, other) =>
    onStage(THREE, async (stage) => {
      await stage.sim
        .world(`n${other}`)
        .network.listen({ host: `n${other}`, port: 9093 }, (connection) => connection.destroy());
      const run = stage.run(id);
      await stage.sim.sleep(3_000);
      expect(run.said).toContain(`Kafka is probably still running on node ${other},`);
    }),
  );

  test("refetches a replica that lacks a segment", () =>
    onStage(THREE, async (stage) => {
      await stage.removeKafkaFile(1, "orders-0/00000000000000000000.log");
      await stage.takeOver();
      expect(has(stage, 1, "kontiki/orders-0")).toBe(false);
      stage.start(...stage.ids);
      await stage.expectServed();
    }));

  test("sends no inventory of its logs to an unrelated service at the bootstrapping node's address", () =>
    onStage(THREE, async (stage) => {
      const heard: string[] = [];
      const listen = async (line: TakeoverConnection, greeting: Partial<Greeting>) => {
        const own = { nodeId: nodeId(1), build: "1.0.0", clusterId: CLUSTER_ID, without: [], founded: null };
        line.send({ kind: "greeting", ...own, ...greeting });
        heard.push((await line.next())?.kind ?? "nothing");
        line.close();
      };
      const greetings = [{ kind: "waiting" as never }, { nodeId: nodeId(3) }, { clusterId: OTHER_CLUSTER }, {}];
      const { rpc, own } = stage.machine(1).start({ rpcPort: 9093 }).world({ role: "other" });
      rpc.serve(METHOD, (stream) => own(listen(TakeoverConnection.over(stream), greetings.shift() ?? {}), "listening"));
      expect([await stage.takeOver([2]), await stage.takeOver([2])]).toEqual([
        [["other-founder"]],
        [["other-cluster"]],
      ]);
      stage.run(2);
      await stage.until("a true greeting is answered", () => heard.length === 4);
      expect(heard).toEqual(["nothing", "refused", "refused", "survey"]);
    }));

  test("asks for the voters if a broker has assumed that it is alone", () =>
    onStage(THREE, async (stage) => {
      const setup = { ...stage.setup(1), voters: stage.setup(1).voters.slice(0, 1), isQuorumAssumed: true } as const;
      await expect(takeOver(stage.sim.world("n1"), setup, stage.options(1))).rejects.toThrow("--voters id@host:port");
    }));

  test("does not mistake its own listener for a Kafka listener that used the same port", () =>
    onStage(THREE, (stage) => {
      const setup = { ...stage.setup(1), kafkaSettings: { listeners: "PLANE://:9093,CLIENT://:19093" } };
      expect(withoutControllerListeners(setup).kafkaSettings).toEqual({ listeners: "CLIENT://:19093" });
      return Promise.resolve();
    }));

  test("has a dry run that writes nothing", () =>
    onStage(THREE, async (stage) => {
      const codes = async (id: number) =>
        (await dryRun(stage.sim.world(`n${id}`), stage.setup(id), stage.options(id))).refusals.map(({ code }) => code);
      stage.writeKafka(2, { isTiered: true });
      stage.wipe(3);
      expect([await codes(1), await codes(2), await codes(3)]).toEqual([[], ["tiered-topic"], ["no-kafka-data"]]);
      expect(stage.ids.flatMap((id) => stage.ownPaths(id))).toEqual([]);
    }));
});

describe("one error stops all nodes before anything is written", () => {
  const cases: readonly [string, (stage: TakeoverStage) => Run][] = [
    ["tiered-topic", (stage) => (stage.writeKafka(3, { isTiered: true }), stage.run(3))],
    ["other-cluster", (stage) => (stage.writeKafka(3, { clusterId: OTHER_CLUSTER }), stage.run(3))],
    ["other-node", (stage) => (stage.writeKafka(3, { id: 2 }), stage.run(3))],
    ["other-version", (stage) => stage.run(3, { build: "1.0.1" })],
  ];
  test.each(cases)("%s", (code, third) =>
    onStage(THREE, async (stage) => {
      expect(await stage.results(third(stage), stage.run(1), stage.run(2))).toEqual([[code], [code], [code]]);
      expect(stage.ids.flatMap((id) => stage.ownPaths(id))).toEqual([]);
      stage.expectKafkaUnchanged();
    }),
  );

  test("two nodes with one id", () =>
    onStage(THREE, async (stage) => {
      stage.writeKafka(2, {}, stage.sim.machine("double"));
      const runs = [stage.run(1), stage.run(2), stage.run(2, { machine: "double" })];
      expect(await stage.results(...runs)).toEqual(Array(3).fill(["duplicate-node"]));
      expect(stage.ownPaths(1)).toEqual([]);
    }));

  test("two nodes with one id, of which the first is slow to answer", () =>
    onStage(THREE, async (stage) => {
      const early = [stage.run(1), stage.run(2)];
      await stage.until("both are surveyed", () => early.every(({ said }) => said.endsWith("on node 3")));
      stage.machine(2).busy(3_000);
      stage.writeKafka(2, {}, stage.sim.machine("double"));
      const double = stage.run(2, { machine: "double" });
      await stage.until("the double is surveyed", () => double.said !== "");
      expect(await stage.results(...early, double, stage.run(3))).toEqual(Array(4).fill(["duplicate-node"]));
      expect(stage.ownPaths(1)).toEqual([]);
    }));

  test("a log directory that is not mounted", () =>
    onStage(ONE, async (stage) => {
      await stage.sim.world("n1").disk.removeTree("/data/kafka1");
      expect(await stage.takeOver()).toEqual([["folder-missing"]]);
      stage.wipe(1);
      expect(await stage.takeOver()).toEqual([["no-kafka-data"]]);
      expect(stage.ownPaths(1)).toEqual([]);
    }));

  test("Kontiki's directory has unrelated content, which is kept", () =>
    onStage(ONE, async (stage) => {
      stage.machine(1).disk.replaceFile("/data/kafka1/kontiki/precious", Buffer.from("mine"));
      expect(await stage.takeOver()).toEqual([["folder-not-empty"]]);
      expect(stage.ownPaths(1)).toEqual(["/data/kafka1/kontiki", "/data/kafka1/kontiki/precious"]);
    }));

  test("Kafka runs while the nodes wait for each other", () =>
    onStage(THREE, async (stage) => {
      const early = [stage.run(1), stage.run(2)];
      await stage.until("both are surveyed", () => early.every(({ said }) => said.endsWith("on node 3")));
      stage.runKafkaAgain();
      expect(await stage.results(...early, stage.run(3))).toEqual(Array(3).fill(["kafka-ran"]));
      expect(stage.ids.flatMap((id) => stage.ownPaths(id))).toEqual([]);
    }));
});

describe("an interrupted takeover", () => {
  test("keeps its plan, and no node builds twice", () =>
    onStage(THREE, async (stage) => {
      await stallAfterBuild(stage);
      const identity = () => stage.machine(2).disk.cached("/data/kafka0/kontiki/meta.properties");
      const before = identity();
      for (const id of stage.ids) stage.machine(id).powerLoss();
      expect(await stage.takeOver()).toEqual(Array(3).fill("taken-over"));
      expect([before === null, identity()]).toEqual([false, before]);
    }));

  test("locks its directories against a second takeover", () =>
    onStage(THREE, async (stage) => {
      await stallAfterBuild(stage);
      expect(await stage.results(stage.run(2, { port: null }))).toEqual([["in-use"]]);
    }));

  test("is not completed if Kafka has run on a node that has built its directories", () =>
    onStage(THREE, async (stage) => {
      const waiting = await stallAfterBuild(stage);
      stage.writeKafka(2, { records: 4 });
      expect(await stage.results(...waiting, stage.run(3))).toEqual(Array(3).fill(["kafka-ran"]));
      expect(has(stage, 1, "quorum")).toBe(false);
    }));

  test("is planned again after an undo on one node and a run of Kafka", () =>
    onStage(THREE, async (stage) => {
      await stallAfterBuild(stage);
      for (const id of stage.ids) stage.machine(id).crash();
      await stage.undo(2);
      stage.runKafkaAgain();
      expect(await stage.takeOver()).toEqual(Array(3).fill("taken-over"));
      stage.start(...stage.ids);
      await stage.expectServed();
    }));

  test("does not rely on a node that built its directories and then lost power", () =>
    onStage(THREE, async (stage) => {
      const runs = stage.ids.map((id) => stage.run(id));
      await stage.until("node 3 has the plan", () => has(stage, 3, "takeover-plan"));
      stage.machine(3).freeze();
      await stage.until(
        "node 2 has built",
        () => runs[1]?.said === "waiting for node 3 to build the new log directories",
      );
      stage.machine(2).powerLoss();
      stage.machine(3).resume();
      await stage.until("node 2 is missed", () => runs[0]?.said === "waiting for the takeover on node 2");
      expect(has(stage, 1, "quorum")).toBe(false);
    }));

  test("completes on a node that missed the final step, once a voter runs", () =>
    onStage(THREE, async (stage) => {
      await missTheEnd(stage);
      const again = stage.run(2);
      await stage.until("it says what to do", () =>
        again.said.includes("or start that node if its takeover is complete"),
      );
      stage.start(1);
      expect(await stage.results(again)).toEqual(["taken-over"]);
      stage.start(2, 3);
      await stage.expectServed();
    }));

  test("does not complete on a node that missed the final step, if Kafka has run there", () =>
    onStage(THREE, async (stage) => {
      await missTheEnd(stage);
      stage.writeKafka(2, { records: 4 });
      stage.start(1, 3);
      expect(await stage.takeOver([2])).toEqual([["kafka-ran"]]);
    }));

  test("continues without a bootstrapping node that died while committing, which may rejoin later", () =>
    onStage(THREE, async (stage) => {
      for (const id of stage.ids) stage.run(id);
      await stage.until("the founder has committed", () => has(stage, 1, "quorum/meta.properties"));
      for (const id of stage.ids) stage.machine(id).crash();
      expect(await stage.takeOver([2, 3], { without: [1] })).toEqual(["taken-over", "taken-over"]);
      expect(await stage.takeOver([1])).toEqual(["taken-over"]); // node 1 cannot know about the other plan
      stage.start(2, 3);
      await stage.expectServed();
      stage.start(1);
      await stage.expectServed();
      await stage.sim.sleep(1_000);
      const images = [1, 2].map((id) => stage.nodes.get(id)?.current?.controller?.inspect().image.config("user", ""));
      expect(images[0], "a secret that each plan draws").toEqual(images[1]);
    }));
});

describe("a node that finds the cluster running", () => {
  const taken = async (stage: TakeoverStage) => {
    await stage.takeOver();
    stage.start(...stage.ids);
    await stage.expectServed();
  };

  test("joins if it is new or has a new volume, even if it is the bootstrapping node", () =>
    onStage(THREE, async (stage) => {
      await taken(stage);
      stage.wipe(1);
      expect(await stage.takeOver([1, 7])).toEqual(["joined", "joined"]);
      expect(await stage.takeOver([1, 7])).toEqual(["already", "already"]);
      stage.start(1, 7);
      await stage.until("the new broker serves", () => stage.nodes.get(7)?.isReady);
      await stage.expectServed();
    }));

  test("needs no takeover if it has already run as a Kontiki node", () =>
    onStage(APART, async (stage) => {
      await taken(stage);
      stage.start(7);
      await stage.until("the new broker serves", () => stage.nodes.get(7)?.isReady);
      stage.machine(7).crash();
      expect(await stage.takeOver([7])).toEqual(["nothing"]);
    }));

  test.each([1, 3])("joins with empty directories if it was left out, and votes again: node %i", (gone) =>
    onStage(THREE, async (stage) => {
      const others = stage.ids.filter((id) => id !== gone);
      expect(await stage.takeOver(others, { without: [gone] })).toEqual(["taken-over", "taken-over"]);
      stage.start(...others);
      await stage.expectServed();
      expect(await stage.takeOver([gone])).toEqual(["joined"]);
      stage.start(gone);
      await stage.until(
        "it votes",
        () => stage.nodes.get(gone)?.current?.controller?.quorum.status().standing === "voter",
      );
      await stage.expectServed();
    }),
  );

  test("is rejected after an undo on that node, or with the directories of another cluster", () =>
    onStage(THREE, async (stage) => {
      await taken(stage);
      await stage.undo(1);
      stage.writeKafka(7, { clusterId: OTHER_CLUSTER });
      expect(await stage.takeOver([1, 7])).toEqual([["already-running"], ["other-cluster"]]);
      expect([1, 7].flatMap((id) => stage.ownPaths(id))).toEqual([]);
    }));
});

test("a broker without Kafka's files is rejected, and the advice works", () =>
  onStage(THREE, async (stage) => {
    stage.wipe(3);
    const refused = stage.ids.map((id) => stage.run(id));
    expect(await stage.results(...refused)).toEqual(Array(3).fill(["empty-broker"]));
    expect(refused[2]?.said).toContain("--without 3");
    const left = stage.run(3, { without: [3] });
    await stage.takeOver([1, 2], { without: [3] });
    stage.start(1, 2);
    expect(await stage.results(left)).toEqual(["joined"]);
    stage.start(3);
    await stage.expectServed();
  }));

test("a controller without Kafka's files takes part as a voter", () =>
  onStage(APART, async (stage) => {
    stage.wipe(1);
    expect(await stage.takeOver()).toEqual(Array(5).fill("taken-over"));
    stage.start(...stage.ids);
    await stage.expectServed();
  }));
