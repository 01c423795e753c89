/** The figures that `mntr` reports, and how they are measured. */
import { override } from "../../../platform/base/method-override-proxy.js";
import type { World } from "../../../platform/world/world.js";

export class Counters {
  packetsReceived = 0;
  packetsSent = 0;
  bytesReceived = 0;
  bytesSent = 0;
  /** Entries that this server has written to the log as leader, and the requests in them. */
  batches = 0;
  batched = 0;
  readonly fsyncs = new Durations();
  /** The time from the arrival of a change to its response. */
  readonly latency = new Durations();
}

export class Durations {
  count = 0;
  totalMs = 0;
  minMs = 0;
  maxMs = 0;

  add(ms: number): void {
    this.minMs = this.count === 0 ? ms : Math.min(this.minMs, ms);
    this.maxMs = Math.max(this.maxMs, ms);
    this.totalMs += ms;
    this.count++;
  }

  get averageMs(): number {
    return this.count === 0 ? 0 : this.totalMs / this.count;
  }
}

/** A World that records how long syncs of files take: ZooKeeper's fsynctime. */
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
