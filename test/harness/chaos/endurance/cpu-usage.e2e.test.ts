import { expect, test } from "vitest";
import { type CpuReading, cpuUsage, readCpu } from "./cpu-usage.js";

const nodes = (...ticks: number[]) => ticks.map((one, i) => ({ id: i + 1, pid: 101 + i, ticks: one }));
const BEFORE: CpuReading = { records: 500, busy: 1_000, idle: 1_000, nodes: nodes(10, 20, 30) };
const AFTER: CpuReading = { records: 1_500, busy: 1_100, idle: 1_300, nodes: nodes(40, 30, 60) };

test("CPU time is divided by the period's records, and node 1 is compared with the mean of the others", () => {
  expect(Object.fromEntries(cpuUsage(BEFORE, AFTER))).toEqual({
    ...{ "cpu node 1": 300, "cpu node 2": 100, "cpu node 3": 300, "cpu rest": 300 },
    ...{ "relative cpu": 150, "idle cpu": 75 },
  });
});

test("no relative CPU usage is computed for a period in which a node restarted", () => {
  const restarted = { ...AFTER, nodes: [...nodes(40, 30), { id: 3, pid: 200, ticks: 60 }] };
  expect(Object.fromEntries(cpuUsage(BEFORE, restarted))).toMatchObject({ "cpu node 1": 300, "relative cpu": NaN });
});

test.runIf(process.platform === "linux")("a reading has the CPU time of running processes only", () => {
  const reading = readCpu(0, [
    { id: 1, pid: process.pid },
    { id: 2, pid: null },
  ]);
  const { user, system } = process.cpuUsage();
  expect(reading.nodes.map(({ id }) => id)).toEqual([1]);
  expect(Math.abs((reading.nodes[0]?.ticks ?? NaN) - (user + system) / 10_000)).toBeLessThan(50);
  expect(reading.busy).toBeGreaterThan(reading.nodes[0]?.ticks ?? NaN);
});
