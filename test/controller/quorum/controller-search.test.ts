/** The message that explains why a broker has no controller, and how often a persistent problem is logged. */
import { expect, test } from "vitest";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { ControllerSearch } from "../../../src/controller/quorum/controller-search.js";
import { RepeatingWarning } from "../../../src/platform/world/repeating-warning.js";
import { LiveSimulation } from "../../testing/sim-host/live-simulation.js";

const controllers = [1, 2, 3].map((id) => ({ id: nodeId(id), host: `c${id}`, port: 9093 }));
const [first, second, third] = controllers as [
  (typeof controllers)[0],
  (typeof controllers)[0],
  (typeof controllers)[0],
];
const LEADERLESS = "the metadata quorum has no leader: 2 of 3 voters are needed";

test("a controller's report on the quorum takes precedence over connection errors", () => {
  const search = new ControllerSearch(controllers, nodeId(7));
  expect(search.awaits).toBe("the metadata quorum has not been reached yet");
  search.silent(second, "refused");
  search.silent(first, "unresolved");
  expect(search.awaits).toBe(
    "the metadata quorum cannot be reached by this broker: waiting for node 1 at c1:9093 (host name does not resolve), node 2 at c2:9093 (connection refused)",
  );
  search.notActive(third.id, { kind: "not-active", leader: null, awaits: LEADERLESS });
  expect([search.awaits, search.isLeaderless]).toEqual([LEADERLESS, true]);
  search.silent(third, "reset");
  expect(search.awaits).toContain("node 3 at c3:9093");
  search.found();
  search.silent(second, "refused"); // a new search does not keep the results of the previous search
  expect(search.awaits).toBe(
    "the metadata quorum cannot be reached by this broker: waiting for node 2 at c2:9093 (connection refused)",
  );
});

test("current voters are tried first, at their configured addresses, and the initial voters are tried too", () => {
  const search = new ControllerSearch([first], nodeId(7));
  const turn = (n: number) => Array.from({ length: n }, () => search.next(0)?.host).sort();
  expect(turn(2)).toEqual(["c1", "c1"]);
  search.learn(undefined); // older builds do not report the voters
  search.notActive(first.id, { kind: "not-active", leader: null, controllers: [second, third] });
  expect(search.controllers).toEqual([second, third, first]);
  expect(turn(3)).toEqual(["c1", "c2", "c3"]);
  search.sentTo({ kind: "not-active", leader: third.id, controllers: [second, third] });
  expect(search.next(0)).toEqual(third);
  search.learn([{ ...first, host: "moved" }]);
  expect(search.controllers).toEqual([first]); // the configured address takes precedence
});

test("a rejection is reported once, even if other controllers are tried in between", () => {
  const search = new ControllerSearch(controllers, nodeId(7));
  const refuse = (why: string) => search.onRejected(first.id, why);
  expect(refuse("its disk is of another cluster")).toBe(true);
  search.notActive(second.id, { kind: "not-active", leader: first.id });
  expect(refuse("its disk is of another cluster")).toBe(false);
  expect(search.awaits).toBe("the active controller, node 1, rejected this broker: its disk is of another cluster");
  expect(refuse("its id is taken")).toBe(true);
  search.notActive(second.id, { kind: "not-active", leader: third.id });
  expect(search.awaits).toBe("the metadata quorum has not been reached yet");
});

test("a persistent problem is logged soon, then at growing intervals, until it is resolved", async () => {
  const sim = new LiveSimulation();
  const world = sim.world("a");
  const told: number[] = [];
  const reminder = new RepeatingWarning(world.clock, () => told.push(Math.round(sim.nowMs) / 1000));
  reminder.begin();
  reminder.begin();
  await sim.sleep(3_600_000);
  expect(told.slice(0, 6)).toEqual([3, 15, 63, 255, 855, 1455]);
  const count = told.length;
  reminder.end();
  await sim.sleep(3_600_000);
  expect([told.length, world.inspect().timers]).toEqual([count, 0]);
  reminder.begin();
  await sim.sleep(3_001);
  expect(told.length).toBe(count + 1);
  await sim.close();
});
