import { expect, test } from "vitest";
import { readLater } from "../../../src/broker/log/read/pooled-buffer-reads.js";
import type { ReadPlan } from "../../../src/broker/log/types.js";
import { BufferPool } from "../../../src/platform/base/buffer-pool.js";
import { DiskFault } from "../../../src/platform/world/disk.js";

test("a cold read whose second segment cannot be opened waits for the read of the first segment", async () => {
  const [readFault, openFault] = [new DiskFault("failed", "1.log", "EIO"), new DiskFault("failed", "2.log", "EIO")];
  const unreadable = { read: () => Promise.reject(readFault) };
  const unopenable = {
    read: () => {
      throw openFault;
    },
  };
  const ranges = [unreadable, unopenable].map((file) => ({ file, position: 0, bytes: 100 }));
  const pool = new BufferPool({ keepMaxBytes: 0, largestBytes: 1 << 20 });
  await expect(readLater({ ranges } as unknown as ReadPlan, pool)).rejects.toBe(readFault);
});
