import { expect, test } from "vitest";
import { isDescriptorPath } from "../../../src/platform/host/disk/read-user-file.js";
import { collectorFlags, heapFlags } from "../../../src/platform/host/process/heap-size.js";
import { detectLimit, oldSpaceFlagBytes } from "../../../src/platform/host/process/memory-limits.js";

const MIB = 2 ** 20;
const GIB = 2 ** 30;
const NO_LIMIT_V1 = "9223372036854771712";

test.each<[string, string, Record<string, number | string>, number, number, string]>([
  ["no cgroup", "", {}, 0, 64, "physical memory"],
  ["no limit", "0::/a", { "a/memory.max": "max" }, 2 ** 34, 64, "physical memory"],
  ["a limit above the machine's memory", "0::/", { "memory.max": 65 * GIB }, 65, 64, "physical memory"],
  ["its own limit", "0::/a/b", { "a/memory.max": 8 * GIB, "a/b/memory.max": 2 * GIB }, 2, 2, "a/b/memory.max"],
  ["an ancestor's limit", "0::/a/b", { "a/memory.max": GIB, "a/b/memory.max": "max" }, 0, 1, "a/memory.max"],
  ["a throttling limit", "0::/a/b", { "a/memory.high": GIB, "a/b/memory.max": 2 * GIB }, 2, 1, "a/memory.high"],
  ["a reservation", "0::/", { "memory.low": GIB, "memory.max": 2 * GIB }, 2, 2, "memory.max"],
  [
    "a soft limit",
    "4:memory:/docker/x",
    { "memory/memory.limit_in_bytes": 2 * GIB, "memory/memory.soft_limit_in_bytes": GIB },
    1,
    2,
    "memory/memory.limit_in_bytes",
  ],
  [
    "a hidden ancestor",
    "4:memory:/",
    { "memory/memory.limit_in_bytes": NO_LIMIT_V1, "memory/memory.stat": `rss 1\nhierarchical_memory_limit ${GIB}` },
    0,
    1,
    "memory/memory.stat",
  ],
  ["a limit that only Node reports", "0::/", { "memory.max": 2 * GIB }, 1, 1, "process.constrainedMemory()"],
])("the memory limit of a process with %s is found", (_, cgroup, files, reportedGib, gib, source) => {
  const relative = (path: string) => path.replace("/sys/fs/cgroup/", "");
  const read = (path: string) =>
    path === "/proc/self/cgroup" ? `5:cpuset:/\n${cgroup}\n` : `${files[relative(path)] ?? ""}\n`;
  const limit = detectLimit(read, { machineBytes: 64 * GIB, reportedBytes: reportedGib * GIB });
  expect([limit.bytes / GIB, relative(limit.source)]).toEqual([gib, source]);
});

test.each([
  ["--max-old-space-size-percentage=25", 1_024],
  ["--max-old-space-size-percentage 12.5", 512],
  ["--max-old-space-size-percentage=25 --max-old-space-size=96", 1_024],
])("%s of 4 GiB is a heap of %i MiB", (flags, mib) => {
  expect(oldSpaceFlagBytes(flags, 4 * GIB)).toBe(mib * MIB);
});

test.each([
  [0.25, 0.25, "", "--max-old-space-size=128"],
  [12, 12, "--enable-source-maps", "--max-old-space-size=6144"],
  [0.5, 64, "", "--max-old-space-size=256 --max-semi-space-size=4"],
  [12, 64, "", "--max-old-space-size=6144 --max-semi-space-size=16"],
  [0.5, 64, "--max-semi-space-size=8", "--max-old-space-size=256"],
  [12, 12, "--max_old_space_size=100", ""],
  [12, 12, "--max-old-space-size-percentage=10", ""],
  [12, 12, "--max-heap-size=100", ""],
])("a limit of %d GiB, where Node sees %d and has %j, adds %j", (gib, viewGib, flags, added) => {
  expect(heapFlags(gib * GIB, viewGib * GIB, flags).join(" ")).toBe(added);
});

test.each([
  [0.25, "", "--no-memory-reducer --initial-old-space-size=16"],
  [0.5, "--max-old-space-size=256", "--no-memory-reducer --initial-old-space-size=32"],
  [12, "", "--no-memory-reducer --initial-old-space-size=64"],
  [12, "--no-memory-reducer --initial-old-space-size=64", ""],
  [12, "--no-memory-reducer", "--initial-old-space-size=64"],
  [12, "--initial-heap-size=100", "--no-memory-reducer"],
  [12, "--memory-reducer", ""],
])("with %d GiB and the flags %j, the garbage collector flags %j are added", (gib, flags, added) => {
  expect(collectorFlags(gib * GIB, flags).join(" ")).toBe(added);
});

test("paths of inherited file descriptors are recognized", () => {
  const paths = ["/dev/stdin", "/dev/fd/63", "/proc/self/fd/3", "/dev/shm/node.properties", "/etc/fd/3"];
  expect(paths.map(isDescriptorPath)).toEqual([true, true, true, false, false]);
});
