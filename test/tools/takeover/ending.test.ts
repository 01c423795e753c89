/** `undo` and `finish`. With KONTIKI_TAKEOVER_CRASHES=all there is a crash at each of their steps, and not at a sample. */
import { describe, expect, test } from "vitest";
import { ourFolderIn } from "../../../src/node/taken-over.js";
import { DATA } from "../../../src/testing/simulator/cluster/node.js";
import { finishTakeover } from "../../../src/tools/takeover/ending/finish.js";
import { undoTakeover } from "../../../src/tools/takeover/ending/undo.js";
import { BESIDE, crashTests, filesOf, kafkaPaths, run, served, stateOf } from "./ending-stage.js";
import { APART, ONE, onStage } from "./steps/takeover-stage.js";

const FIRST = `${DATA}/kafka0`;
const SEGMENT = `${FIRST}/orders-0/00000000000000000000.log`;

const STEP = process.env["KONTIKI_TAKEOVER_CRASHES"] === "all" ? 1 : 47;

describe("with our folders inside Kafka's", { timeout: 300_000 }, () => crashTests(ONE, STEP));
describe("with our folders beside Kafka's", { timeout: 300_000 }, () => crashTests(BESIDE, STEP));

describe("undo", () => {
  test("removes nothing while the node runs, in a dry run, or without a yes", () =>
    served(ONE, async (stage) => {
      expect((await run(stage, undoTakeover)).result).toEqual(["in-use"]);
      stage.machine(1).crash();
      const before = stage.ownPaths(1);
      expect((await run(stage, undoTakeover, { answer: null })).result).toMatchObject({ changed: false });
      expect((await run(stage, undoTakeover, { answer: false })).result).toEqual(["declined"]);
      expect(stage.ownPaths(1)).toEqual(before);
    }));

  test.each([
    ["a closed segment", SEGMENT],
    ["the last segment", SEGMENT.replace("0.log", "2.log")],
    ["the metadata", `${FIRST}/__cluster_metadata-0`],
    ["meta.properties", `${DATA}/kafka1/meta.properties`],
  ])("is refused if Kafka has lost %s", (_, path) =>
    onStage(ONE, async (stage) => {
      await stage.takeOver();
      await run(stage, ({ disk }) => (/\.\w+$/.test(path) ? disk.unlink(path) : disk.removeTree(path)));
      expect((await run(stage, undoTakeover)).result).toEqual(["kafka-incomplete"]);
      expect(stateOf(stage)).toBe("done");
    }),
  );

  test("is refused if Kafka's logs were removed together with their checkpoints", () =>
    onStage(ONE, async (stage) => {
      await stage.takeOver();
      await run(stage, async ({ disk }) => {
        await disk.removeTree(`${DATA}/kafka1/orders-1`);
        await disk.unlink(`${DATA}/kafka1/replication-offset-checkpoint`);
      });
      expect((await run(stage, undoTakeover)).result).toEqual(["kafka-incomplete"]);
    }));

  test("clears a controller that took part without any of Kafka's files", () =>
    onStage({ ...APART, isBeside: false }, async (stage) => {
      stage.wipe(1);
      await stage.takeOver();
      expect((await run(stage, undoTakeover)).result).toMatchObject({ changed: true });
      expect(stage.ownPaths(1)).toEqual([]);
    }));

  test("gives the folders to a Kafka that has run again", () =>
    onStage(BESIDE, async (stage) => {
      await stage.takeOver();
      stage.runKafkaAgain();
      expect((await run(stage, undoTakeover)).result).toMatchObject({ changed: true });
    }));

  test("keeps a finish out while it asks", () =>
    served(ONE, async (stage) => {
      stage.machine(1).crash();
      const meanwhile = async () => expect((await run(stage, finishTakeover)).result).toEqual(["in-use"]);
      await run(stage, undoTakeover, { meanwhile });
      stage.expectKafkaUnchanged();
    }));

  test("leaves a folder of that name which no takeover has made", () =>
    onStage(ONE, async (stage) => {
      stage.machine(1).disk.replaceFile(`${ourFolderIn(FIRST)}/notes`, Buffer.from("mine"));
      expect((await run(stage, undoTakeover)).result).toEqual(["no-record"]);
    }));
});

describe("finish", () => {
  test("waits until the node has run in its cluster", () =>
    onStage(ONE, async (stage) => {
      expect((await run(stage, finishTakeover)).result).toEqual(["no-takeover"]);
      await stage.takeOver();
      expect((await run(stage, finishTakeover)).result).toEqual(["not-started"]);
      stage.expectKafkaUnchanged();
    }));

  test("works beside the running node, names what it does not know, and ends the way back", () =>
    served(ONE, async (stage) => {
      const stray = `${FIRST}/old-0.${"a".repeat(32)}-stray`;
      const unknown = [`${FIRST}/backup-1/notes`, `${SEGMENT}.bak`, `${FIRST}/server.log`];
      for (const path of [...unknown, `${stray}/${SEGMENT.slice(-24)}`])
        stage.machine(1).disk.replaceFile(path, Buffer.from("x"));
      const before = kafkaPaths(stage);
      await run(stage, finishTakeover, { answer: null });
      await run(stage, finishTakeover, { answer: false });
      expect(kafkaPaths(stage)).toEqual(before);

      const segmentBytes = filesOf(stage)
        .filter(({ path }) => /kafka\d\/orders-\d\/\d+\.log$/.test(path))
        .map(({ bytes }) => bytes.length);
      expect((await run(stage, finishTakeover)).result).toMatchObject({
        changed: true,
        unknown: expect.arrayContaining([...unknown, stray]) as unknown,
        sharedBytes: segmentBytes.reduce((a, b) => a + b),
      });
      expect(kafkaPaths(stage)).toHaveLength(4);
      stage.machine(1).crash();
      expect((await run(stage, undoTakeover)).result).toEqual(["finished"]);
    }));

  test("says that a Kafka which has run again loses its records", () =>
    served(BESIDE, async (stage) => {
      stage.runKafkaAgain();
      expect((await run(stage, finishTakeover, { answer: false })).shown).toMatch(/Kafka has run on .* is lost/);
    }));
});
