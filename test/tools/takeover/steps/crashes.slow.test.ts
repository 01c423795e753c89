/** Runs a sample of crash points. KONTIKI_TAKEOVER_CRASHES=all runs every call of every node, and many more seeds. */
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { initCodecs } from "../../../../src/protocol/records/compression-codecs.js";
import { finishTakeover } from "../../../../src/tools/takeover/finish-or-undo/finish.js";
import { undoTakeover } from "../../../../src/tools/takeover/finish-or-undo/undo.js";
import { drawsFrom } from "../../../draws.js";
import { run } from "../ending-stage.js";
import { readDisks } from "../released-disks.js";
import { countCalls, survive, surviveEach, type Crash } from "./crashes.js";
import { APART, ONE, onStage, THREE } from "./takeover-stage.js";

const IS_ALL = process.env["KONTIKI_TAKEOVER_CRASHES"] === "all";
const some = (count: number) => (IS_ALL ? Infinity : count);

beforeAll(initCodecs);

describe("after a crash the same command continues, and every record is served", { timeout: 3_600_000 }, () => {
  test("if the only node crashes during the takeover", () => surviveEach(ONE, [1], some(5)));
  test("if the bootstrapping node of three crashes during the takeover", () => surviveEach(THREE, [1], some(2)));
  test("if a node of three that does not bootstrap the cluster crashes during the takeover", () =>
    surviveEach(THREE, [3], some(1)));

  test("if several nodes crash several times during the takeover", async () => {
    for (const [index, shape] of [THREE, APART].entries()) {
      const counts = [...(await countCalls(shape, 1))];
      for (let seed = 1 + index; seed <= (IS_ALL ? 200 : 2); seed += 2) {
        const draw = drawsFrom(seed);
        const crashesOf = ([node, calls]: readonly [number, number]) =>
          Array.from({ length: draw(4) }, (): Crash => {
            // favors the calls around the commit, where many steps happen
            const call = draw(2) === 0 ? 1 + draw(calls) : calls - draw(100);
            return { node, call, how: draw(2) === 0 ? "kill" : "power" };
          });
        await survive(shape, counts.flatMap(crashesOf), seed);
      }
    }
  });
});

describe("a takeover that an older build (commit f12a120e) has begun", () => {
  const all = readDisks(join(__dirname, "../../../fixtures/takeover/disks-f12a120e.json.br"));
  const steps = [...all.entries()].reverse().filter((_, i) => IS_ALL || i % 3 === 0);

  test.each(steps)("is completed and finished from step %i", (_, disks) =>
    onStage(
      THREE,
      async (stage) => {
        stage.load(disks);
        const live = async (id: number) => {
          expect(["taken-over", "already"]).toContain((await stage.takeOver([id]))[0]);
          stage.machine(id).powerLoss();
          stage.start(id);
        };
        await Promise.all(stage.ids.map(live));
        await stage.expectServed();
        for (const id of stage.ids)
          expect((await run(stage, finishTakeover, { id })).result).toMatchObject({ changed: true, warnings: [] });
      },
      2,
    ),
  );

  test.each(steps)("is undone from step %i", (_, disks) =>
    onStage(THREE, async (stage) => {
      stage.load(disks);
      for (const id of stage.ids) expect((await run(stage, undoTakeover, { id })).result).toHaveProperty("changed");
      expect(stage.ids.flatMap((id) => stage.ownPaths(id))).toEqual([]);
      stage.expectKafkaUnchanged();
    }),
  );
});
