import { describe, expect, test } from "vitest";
import { uuid } from "../../../src/platform/base/branded-id-types.js";
import { DirectoryTaken, type PartitionLog } from "../../../src/broker/log/partition-log.js";
import { openWithRetries } from "../../../src/broker/replication/open-logs.js";
import { DiskFault, type DiskFaultCode } from "../../../src/platform/world/disk.js";
import type { World } from "../../../src/platform/world/side-effects-interface.js";
import type { LogDirectory } from "../../../src/broker/log/directory/log-directory.js";

const world = { clock: { sleep: async () => undefined }, logger: { error: () => undefined } } as unknown as World; // all that is used of it
const LOG = {} as PartitionLog; // looked at by nobody here
const WHICH = { topic: "t", partition: 0, topicId: uuid("jGi-wmXSRt6fO2UxX6R8lw") } as Parameters<
  LogDirectory["openLog"]
>[0]; // the same

/** Fails so often before it opens. */
function directory(code: DiskFaultCode, failures: number) {
  const tries = { count: 0 };
  const openLog = async () => {
    if (tries.count++ < failures) throw new DiskFault(code, "t-0", "it cannot be");
    return LOG;
  };
  return { tries, directory: { openLog } as unknown as LogDirectory };
}

describe("a log that cannot be opened for lack of file descriptors", () => {
  test("is opened when a descriptor is free", async () => {
    const { tries, directory: busy } = directory("crowded", 1);
    expect(await openWithRetries(world, busy, WHICH, () => true)).toBe(LOG);
    expect(tries.count).toBe(2);
  });

  test("is opened when another log has left its directory", async () => {
    let tries = 0;
    const openLog = async () => {
      if (tries++ === 0) throw new DirectoryTaken("taken");
      return LOG;
    };
    expect(await openWithRetries(world, { openLog } as unknown as LogDirectory, WHICH, () => true)).toBe(LOG);
  });

  test("is not retried once it is no longer needed", async () => {
    const { tries, directory: busy } = directory("crowded", 9);
    expect(await openWithRetries(world, busy, WHICH, () => false)).toBeNull();
    expect(tries.count).toBe(1);
  });

  test("is not confused with a log on a failed disk", async () => {
    await expect(openWithRetries(world, directory("failed", 1).directory, WHICH, () => true)).rejects.toThrow("failed");
  });
});
