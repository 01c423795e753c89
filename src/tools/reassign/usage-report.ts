/** Each broker's replicas, disk usage and leader traffic before and after a plan. */
import { partitionKey } from "../../client/cluster/topic-partition.js";
import { table } from "../../platform/base/terminal-table.js";
import { sizeText } from "../../platform/format/sizes.js";
import type { Move, PlacedPartition } from "./cluster-model.js";
import { type ClusterState, sharingDisk } from "./cluster-state.js";
import { sumOf } from "./even-out.js";

export function usageReport({ brokers, partitions }: ClusterState, moves: readonly Move[]) {
  const moved = new Map(moves.map((move) => [partitionKey(move), move]));
  const planned = partitions.map((one) => moved.get(partitionKey(one)) ?? one);
  const loads = brokers.map((broker) => ({
    broker,
    before: loadOf(broker.id, partitions),
    after: loadOf(broker.id, planned),
  }));
  const usage = loads.map(({ broker, before, after }) => {
    const { id, disk } = broker;
    const sharing = sharingDisk(broker, brokers);
    const added = sumOf(loads, (one) => (sharing.includes(one.broker.id) ? one.after.bytes - one.before.bytes : 0));
    return {
      broker: id,
      totalBytes: disk?.totalBytes ?? null,
      before: { ...before, usedBytes: disk?.usedBytes ?? null },
      after: { ...after, usedBytes: disk && Math.max(0, disk.usedBytes + added) },
    };
  });
  const rows = usage.map(({ broker, totalBytes, before, after }) => {
    const change = (key: keyof typeof before, format: (value: number) => string) =>
      [...new Set([before[key], after[key]].map((value) => (value === null ? "-" : format(value))))].join(" -> ");
    return [
      broker,
      change("replicas", String),
      change("bytes", sizeText),
      change("usedBytes", (used) => `${Math.round((100 * used) / (totalBytes ?? 1))} %`),
      change("leaders", String),
      change("leaderBytesPerSecond", (rate) => `${sizeText(rate)}/s`),
    ];
  });
  return { usage, text: table(["BROKER", "REPLICAS", "SIZE", "DISK USED", "LEADERS", "TRAFFIC"], rows) };
}

function loadOf(id: number, partitions: readonly PlacedPartition[]) {
  const held = partitions.filter(({ replicas }) => replicas.includes(id));
  const led = held.filter(({ replicas }) => replicas[0] === id);
  return {
    replicas: held.length,
    bytes: sumOf(held, (one) => one.bytes),
    leaders: led.length,
    leaderBytesPerSecond: led.some((one) => one.traffic === null) ? null : sumOf(led, (one) => one.traffic ?? 0),
  };
}
