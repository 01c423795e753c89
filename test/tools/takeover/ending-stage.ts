/** `undo` and `finish` as processes on simulated disks, after a real takeover. */
import { expect, test } from "vitest";
import { Settings } from "../../../src/node/settings.js";
import { parseTakenOver } from "../../../src/node/kafka-migration-marker-file.js";
import type { World } from "../../../src/platform/world/world.js";
import { DATA } from "../../../src/testing/simulator/cluster/node.js";
import { finishTakeover } from "../../../src/tools/takeover/finish-or-undo/finish.js";
import type { EndingOptions, Source } from "../../../src/tools/takeover/finish-or-undo/lock-takeover-state-file.js";
import { undoTakeover } from "../../../src/tools/takeover/finish-or-undo/undo.js";
import { allDirectories } from "../../../src/tools/takeover/state-file.js";
import { TakeoverRejected } from "../../../src/tools/takeover/types.js";
import { ONE, onStage, type Shape, type TakeoverStage } from "./steps/takeover-stage.js";

export const BESIDE: Shape = { ...ONE, isBeside: true };

type Ending = (world: World, source: Source, options: EndingOptions) => Promise<unknown>;

interface Way {
  readonly id?: number;
  readonly acceptLoss?: readonly string[];
  /** Overrides of the node's settings. */
  readonly settings?: Readonly<Record<string, string>>;
  readonly answer?: boolean | null;
  readonly crash?: { readonly call: number; readonly how: "kill" | "power" };
  readonly meanwhile?: () => Promise<unknown>;
}

let processes = 0;

/**
 * Runs `undo` or `finish` in its own process. The result is null after a crash, or a list of error codes after a
 * rejection.
 */
export async function run(stage: TakeoverStage, ending: Ending, way: Way = {}) {
  const { id = 1, answer = true, crash, meanwhile, acceptLoss } = way;
  const settings = new Settings(new Map(Object.entries({ ...stage.options(id).nodeSettings, ...way.settings })));
  const config = { ...stage.setup(id), settings };
  const folders = allDirectories(stage.setup(id));
  const paths = (which: "from" | "into") => folders.map((folder) => folder[which]).join(",");
  const values = new Map(
    Object.entries(
      stage.shape.isBeside
        ? { "log.dirs": paths("into"), "kontiki.takeover.from": paths("from") }
        : { "log.dirs": paths("from") },
    ),
  );
  const machine = stage.machine(id);
  const world = machine.start({ name: `ending${processes++}` }).world({ role: "ending", root: DATA });
  const outcome = { result: null as unknown, shown: "", calls: 0 };
  const ask = async (text: string) => ((outcome.shown = text), await meanwhile?.(), answer === true);
  const work = async () => {
    const source = { environment: {}, read: () => ({ values, origins: new Map() }) };
    outcome.result = await ending(world, source, { ask: answer === null ? null : ask, config, acceptLoss }).catch(
      (error: unknown) => {
        if (!(error instanceof TakeoverRejected)) throw error;
        outcome.shown ||= error.message;
        return error.refusals.map(({ code }) => code);
      },
    );
    outcome.calls = world.life.calls;
    world.halt("done");
  };
  world.clock.soon(() => world.own(work(), "the command"));
  if (crash !== undefined) machine.crashAfter(crash.call, world, crash.how);
  await stage.until("the command has ended", () => world.halted);
  expect(stage.faults).toEqual([]);
  return outcome;
}

export const filesOf = (stage: TakeoverStage) => stage.machine(1).disk.image().files;
export const kafkaPaths = (stage: TakeoverStage) =>
  filesOf(stage).flatMap(({ path }) => (path.includes("/kontiki") ? [] : path));
/** Kontiki's own `log.dirs` directories may be mount points, so they are allowed to remain. */
const leftOfOurs = (stage: TakeoverStage) => stage.ownPaths(1).filter((path) => !/\/kontiki\d$/.test(path));

export function stateOf(stage: TakeoverStage): string | null {
  const file = filesOf(stage).find(({ path }) => path === `${stage.setup(1).metadata.into}/takeover.json`);
  return file === undefined ? null : parseTakenOver(Buffer.from(file.bytes).toString(), "").state;
}

/** Runs `play` after node 1 has been taken over and is serving. */
export const served = (shape: Shape, play: (stage: TakeoverStage) => Promise<void>) =>
  onStage(shape, async (stage) => {
    await stage.takeOver();
    stage.start(1);
    await stage.expectServed();
    await play(stage);
  });

/** Crashes the command at every `step`th call, each time starting from the same disk image. */
async function atEachCall(stage: TakeoverStage, ending: Ending, step: number, check: () => void) {
  const machine = stage.machine(1);
  machine.powerLoss();
  const image = machine.disk.image();
  const { calls } = await run(stage, ending);
  expect(calls).toBeGreaterThan(50);
  for (let call = calls; call > 0; call -= step) {
    for (const how of ["kill", "power"] as const) {
      machine.disk.wipe();
      for (const { path, bytes } of image.files) machine.disk.replaceFile(path, bytes);
      await run(stage, ending, { crash: { call, how } });
      const state = stateOf(stage);
      // Nothing is removed as long as a node could still start or an undo is still allowed.
      if (state === "done")
        expect(filesOf(stage).map(({ path }) => path)).toEqual(
          expect.arrayContaining(image.files.map(({ path }) => path)),
        );
      expect((await run(stage, ending)).result, `${how} at ${call}`).toHaveProperty("changed");
      machine.powerLoss();
      check();
    }
  }
}

/** Declares the crash tests. @param step the distance between crash points; 1 crashes at every call */
export function crashTests(shape: Shape, step: number): void {
  test("an undo resumes after a crash at any point, and leaves only Kafka's unchanged files", () =>
    served(shape, (stage) =>
      atEachCall(stage, undoTakeover, step, () => {
        expect(leftOfOurs(stage)).toEqual([]);
        stage.expectKafkaUnchanged();
      }),
    ));

  test("a finish resumes after a crash at any point, and removes all of Kafka's files and none of ours", () =>
    served(shape, async (stage) => {
      stage.machine(1).powerLoss();
      const ours = filesOf(stage).flatMap(({ path }) => (path.includes("/kontiki") ? path : []));
      await atEachCall(stage, finishTakeover, step, () => {
        expect(kafkaPaths(stage)).toEqual([]);
        expect(filesOf(stage).map(({ path }) => path)).toEqual(expect.arrayContaining(ours));
        expect(stateOf(stage)).toBe("finished");
      });
    }));

  test("an undo cleans up a takeover that crashed at any point", async () => {
    let calls = 0;
    await onStage(shape, async (stage) => {
      const whole = stage.run(1);
      await stage.results(whole);
      calls = whole.world.life.calls;
    });
    for (let call = calls; call > 0; call -= 2 * step - 1)
      await onStage(shape, async (stage) => {
        const takeover = stage.run(1);
        stage.machine(1).crashAfter(call, takeover.world, call % 2 === 0 ? "kill" : "power");
        await stage.results(takeover);
        expect((await run(stage, undoTakeover)).result).toHaveProperty("changed");
        expect(leftOfOurs(stage).filter((path) => !/kontiki\d\/takeover\.json\.tmp$/.test(path))).toEqual([]);
        stage.expectKafkaUnchanged();
      });
  });
}
