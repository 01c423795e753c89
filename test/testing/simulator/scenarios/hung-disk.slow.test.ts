import { expect } from "vitest";
import { scenario } from "./stage/scenario.js";

const DISKS = ["/disk1", "/disk2"];

for (const [role, id] of [
  ["leader", 1],
  ["follower", 2],
] as const)
  scenario(
    `one of the ${role}'s two disks hangs while the other is busy: writes resume in about 3 s`,
    {
      nodes: 3,
      replicas: [1, 2, 3],
      minIsr: 2,
      controller: 3,
      settings: { "log.dirs": DISKS.join(), "metadata.log.dir": "/data" },
    },
    async (on) => {
      await on.produce("m1");
      const { machine, current } = on.stage.cluster.node(id);
      const [hung = "", working = ""] = machine.disk.tree.find("/disk1/t-0") === null ? DISKS.toReversed() : DISKS;
      const world = current?.worlds.broker;
      if (world === undefined) throw new Error(`node ${id} is not running`);
      for (let ms = 0; ms < 10_000; ms += 100)
        world.clock.after(ms, () => world.own(world.disk.syncDirectory(working), "using the other disk"));
      machine.disk.stallVolume(hung);
      const fromMs = on.stage.sim.nowMs;
      await on.produce("m2");
      expect(on.stage.sim.nowMs - fromMs).toBeLessThan(4_500);
      expect(on.isr()).not.toContain(id);
      machine.disk.stallVolume(hung, false);
    },
  );
