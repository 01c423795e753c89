/** A sample. With KONTIKI_TAKEOVER_CRASHES=all: every call of every node, and many more seeds. */
import { beforeAll, describe, test } from "vitest";
import { initCodecs } from "../../../../src/protocol/records/codecs.js";
import { drawsFrom } from "../../../draws.js";
import { countCalls, survive, surviveEach, type Crash } from "./crashes.js";
import { APART, ONE, THREE } from "./takeover-stage.js";

const IS_ALL = process.env["KONTIKI_TAKEOVER_CRASHES"] === "all";
const some = (count: number) => (IS_ALL ? Infinity : count);

beforeAll(initCodecs);

describe("after a crash the same command continues, and every record is served", { timeout: 3_600_000 }, () => {
  test("one node", () => surviveEach(ONE, [1], some(5)));
  test("the founder of three", () => surviveEach(THREE, [1], some(2)));
  test("another of three", () => surviveEach(THREE, [3], some(1)));

  test("several nodes, several times", async () => {
    for (const [index, shape] of [THREE, APART].entries()) {
      const counts = [...(await countCalls(shape, 1))];
      for (let seed = 1 + index; seed <= (IS_ALL ? 200 : 2); seed += 2) {
        const draw = drawsFrom(seed);
        const crashesOf = ([node, calls]: readonly [number, number]) =>
          Array.from({ length: draw(4) }, (): Crash => {
            const call = draw(2) === 0 ? 1 + draw(calls) : calls - draw(100); // much happens around the commit
            return { node, call, how: draw(2) === 0 ? "kill" : "power" };
          });
        await survive(shape, counts.flatMap(crashesOf), seed);
      }
    }
  });
});
