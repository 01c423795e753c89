/** `undo` and `finish` on simulated disks, after a real takeover, and with a crash at each of their steps. */
import { describe, expect, test } from "vitest";
import type { World } from "../../../src/platform/world/world.js";
import { DATA } from "../../../src/testing/simulator/cluster/node.js";
import { finishTakeover } from "../../../src/tools/takeover/ending/finish.js";
import type { EndingOptions, Source } from "../../../src/tools/takeover/ending/taken-node.js";
import { undoTakeover } from "../../../src/tools/takeover/ending/undo.js";
import { ourFolderIn, parseTakenOver } from "../../../src/node/taken-over.js";
import { TakeoverRefused } from "../../../src/tools/takeover/types.js";
import { ONE, onStage, type Shape, type TakeoverStage } from "./steps/takeover-stage.js";

const BESIDE: Shape = { ...ONE, isBeside: true };
const FIRST = `${DATA}/kafka0`;
const SEGMENT = `${FIRST}/orders-0/00000000000000000000.log`;

type Ending = (world: World, source: Source, options: EndingOptions) => Promise<unknown>;

interface Way {
  readonly answer?: boolean | null;
  readonly crash?: { readonly call: number; readonly how: "kill" | "power" };
  readonly meanwhile?: () => Promise<unknown>;
}

let processes = 0;

/** Runs it in a process of its own. The result is null after a crash, and a list has the codes of refusals. */
async function run(stage: TakeoverStage, ending: Ending, { answer = true, crash, meanwhile }: Way = {}) {
  const { folders } = stage.setup(1);
  const paths = (which: "from" | "into") => folders.map((folder) => folder[which]).join(",");
  const values = new Map(
    Object.entries(
      stage.shape.isBeside
        ? { "log.dirs": paths("into"), "kontiki.takeover.from": paths("from") }
        : { "log.dirs": paths("from") },
    ),
  );
  const machine = stage.machine(1);
  const world = machine.start({ name: `ending${processes++}` }).world({ role: "ending", root: DATA });
  const outcome = { result: null as unknown, shown: "", calls: 0 };
  const ask = async (text: string) => ((outcome.shown = text), await meanwhile?.(), answer === true);
  const work = async () => {
    const source = { environment: {}, read: () => ({ values, places: new Map() }) };
    outcome.result = await ending(world, source, { ask: answer === null ? null : ask }).catch((error: unknown) => {
      if (!(error instanceof TakeoverRefused)) throw error;
      return error.refusals.map(({ code }) => code);
    });
    outcome.calls = world.life.calls;
    world.halt("done");
  };
  if (crash !== undefined) machine.crashAfter(crash.call, world, crash.how);
  world.clock.soon(() => world.own(work(), "the command"));
  await stage.until("the command has ended", () => world.halted);
  expect(stage.faults).toEqual([]);
  return outcome;
}

const filesOf = (stage: TakeoverStage) => stage.machine(1).disk.image().files;
const kafkaPaths = (stage: TakeoverStage) =>
  filesOf(stage).flatMap(({ path }) => (path.includes("/kontiki") ? [] : path));
/** A folder of `log.dirs` that is ours may be a mount point, and stays. */
const leftOfOurs = (stage: TakeoverStage) => stage.ownPaths(1).filter((path) => !/\/kontiki\d$/.test(path));

function stateOf(stage: TakeoverStage): string | null {
  const file = filesOf(stage).find(({ path }) => path === `${stage.setup(1).metadata.into}/takeover.json`);
  return file === undefined ? null : parseTakenOver(Buffer.from(file.bytes).toString(), "").state;
}

/** Node 1 is taken over, and serves. */
const served = (shape: Shape, play: (stage: TakeoverStage) => Promise<void>) =>
  onStage(shape, async (stage) => {
    await stage.takeOver();
    stage.start(1);
    await stage.expectServed();
    await play(stage);
  });

/** Each crash begins with the same disk. */
async function atEachCall(stage: TakeoverStage, ending: Ending, check: (before: string | null) => void) {
  const machine = stage.machine(1);
  machine.powerLoss();
  const image = machine.disk.image();
  const { calls } = await run(stage, ending);
  expect(calls).toBeGreaterThan(50);
  for (let call = calls; call > 0; call--) {
    for (const how of ["kill", "power"] as const) {
      machine.disk.wipe();
      for (const { path, bytes } of image.files) machine.disk.replaceFile(path, bytes);
      await run(stage, ending, { crash: { call, how } });
      const state = stateOf(stage);
      // Nothing is removed while a node would start, or an undo be allowed.
      if (state === "done")
        expect(filesOf(stage).map(({ path }) => path)).toEqual(
          expect.arrayContaining(image.files.map(({ path }) => path)),
        );
      expect((await run(stage, ending)).result, `${how} at ${call}`).toHaveProperty("changed");
      machine.powerLoss();
      check(state);
      if (state === "done" && how === "power" && call < calls / 2) call -= 9; // it only reads there
    }
  }
}

describe.each([
  ["inside Kafka's folders", ONE],
  ["beside them", BESIDE],
])("with our folders %s", (_, shape) => {
  test("an undo that crashes anywhere is continued, and leaves Kafka's files alone and nothing else", () =>
    served(shape, (stage) =>
      atEachCall(stage, undoTakeover, () => {
        expect(leftOfOurs(stage)).toEqual([]);
        stage.expectKafkaUnchanged();
      }),
    ));

  test("a finish that crashes anywhere is continued, and removes all of Kafka's files and none of ours", () =>
    served(shape, async (stage) => {
      stage.machine(1).powerLoss();
      const ours = filesOf(stage).flatMap(({ path }) => (path.includes("/kontiki") ? path : []));
      await atEachCall(stage, finishTakeover, () => {
        expect(kafkaPaths(stage)).toEqual([]);
        expect(filesOf(stage).map(({ path }) => path)).toEqual(expect.arrayContaining(ours));
        expect(stateOf(stage)).toBe("finished");
      });
    }));

  test("an undo clears a takeover that has crashed anywhere", async () => {
    let calls = 0;
    await onStage(shape, async (stage) => {
      const whole = stage.run(1);
      await stage.results(whole);
      calls = whole.world.life.calls;
    });
    for (let call = calls; call > 0; call -= 7)
      await onStage(shape, async (stage) => {
        const takeover = stage.run(1);
        stage.machine(1).crashAfter(call, takeover.world, call % 2 === 0 ? "kill" : "power");
        await stage.results(takeover);
        expect((await run(stage, undoTakeover)).result).toHaveProperty("changed");
        expect(leftOfOurs(stage).filter((path) => !/kontiki\d\/takeover\.json\.tmp$/.test(path))).toEqual([]);
        stage.expectKafkaUnchanged();
      });
  });
});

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

      const closedBytes = filesOf(stage)
        .filter(({ path }) => /kafka\d\/orders-\d\/0+\.log$/.test(path))
        .map(({ bytes }) => bytes.length);
      expect((await run(stage, finishTakeover)).result).toMatchObject({
        changed: true,
        unknown: expect.arrayContaining([...unknown, stray]) as unknown,
        sharedBytes: closedBytes.reduce((a, b) => a + b),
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
