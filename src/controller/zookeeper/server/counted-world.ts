/** A World that records how long syncs of files take: ZooKeeper's fsynctime. */
import { override } from "../../../platform/base/override.js";
import type { World } from "../../../platform/world/world.js";
import type { Counters } from "./counters.js";

export function countedWorld(world: World, { fsyncs }: Counters): World {
  const { disk, clock } = world;
  return override(world, {
    disk: override(disk, {
      open(path, options) {
        const file = disk.open(path, options);
        return override(file, {
          async sync() {
            const startMs = clock.nowMs();
            await file.sync();
            fsyncs.add(clock.nowMs() - startMs);
          },
        });
      },
    }),
  });
}
