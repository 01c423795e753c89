import { afterEach, expect, test } from "vitest";
import { openLogDirectory } from "../../../src/broker/log/directory/log-directory.js";
import { writeSmallFile } from "../../../src/broker/log/files/small-files.js";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { LiveSimulation } from "../../testing/sim-host/live-simulation.js";
import { NOW, openLog } from "./world.js";

const DAY_MS = 24 * 60 * 60 * 1000;
const SEGMENT = `/data/t-0/${"0".repeat(20)}`;

let sim: LiveSimulation;
afterEach(() => sim.close());

test("quarantined files and journals are deleted after seven days, and no others", async () => {
  sim = new LiveSimulation({ seed: 1 });
  const machine = sim.machine("n1");
  const world = machine.start().world({ role: "broker" });
  const log = await openLog(await openLogDirectory(world, { path: "/data", nodeId: nodeId(1), clusterId: "c" }));
  const old = [`${SEGMENT}.damaged`, `${SEGMENT}.log.damaged.2`, "/data/kontiki-journal.unreplayed"];
  const [recent, other] = ["/data/kontiki-journal-2.damaged", "/data/notes.damaged.txt"];
  const create = (path: string) => writeSmallFile(world.disk, path, Buffer.from("x"));
  const leftAfter = async (days: number) => {
    await sim.sleep(days * DAY_MS);
    await log.maintain({ nowMs: NOW, upTo: log.end });
    await sim.sleep(1_000);
    return [...old, recent, other].filter((path) => machine.disk.cached(path) !== null);
  };
  [...old, other].forEach(create);
  expect(await leftAfter(6)).toEqual([...old, other]);
  create(recent);
  expect(await leftAfter(1)).toEqual([recent, other]);
  expect(await leftAfter(6)).toEqual([other]);
});
