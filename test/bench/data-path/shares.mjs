import { entriesOf } from "../report/results.mjs";

/**
 * The least that a row of hot-paths.mjs could cost on a machine with these limits, whatever the program: the bytes have to be received, checked once,
 * written and synced on each replica's disk, and sent to each follower; to be read, they are sent from the page cache, which may have to get them from the disk.
 * What the build itself reached is left to the tables of those benchmarks: two figures for one thing would need two explanations.
 */
export function sharesOf(results, limits, cores) {
  const found = new Map();
  const { nodes } = results.conditions;
  for (const entry of entriesOf(results)) {
    const row = `${entry.case}, ${entry.metric}`;
    const limit = limitOf(row, limits, nodes, cores);
    if (limit === undefined) continue;
    const ours = entry.values("this build").median;
    const share = row.endsWith("MB/s") ? ours / limit : limit / ours;
    const on = nodes > 1 ? `${nodes} nodes` : "1 node";
    found.set(row, { ...found.get(row), [`${on}: limit`]: limit, [`${on}: reached, %`]: share * 100 });
  }
  return found;
}

function limitOf(row, limits, nodes, cores) {
  const cost = (name) => limits.get(name)["CPU s/GiB"];
  const p50 = (name) => limits.get(name)["p50 ms"];
  const hop = cost("loopback, 64 KiB"); // of both ends
  const read = cost("read from the page cache");
  const consume = cost("page cache to loopback, 1 MiB");
  const synced = ["append and fdatasync, 1 MiB", "append and fdatasync, 1 MiB, 4 files at once"].map((name) =>
    limits.get(name),
  );
  const produce =
    hop / 2 +
    cost("CRC-32C, 64 KiB") +
    nodes * Math.min(...synced.map((one) => one["CPU s/GiB"])) +
    (nodes - 1) * (read + hop);
  const throughput = (server) => (cores * (2 ** 30 / 1e6)) / (server + hop / 2); // the client takes its part of the cores
  /** To the leader and back, from there to a follower and back, and a sync: those of the replicas may run at once. */
  const acknowledged = (size, pace) =>
    p50(`round trip, 100 B, ${pace}`) * (nodes > 1 ? 2 : 1) + p50(`append and fdatasync, ${size}, ${pace}`);
  const disk = Math.max(...synced.map((one) => one["MB/s"])) / nodes; // all nodes share it
  return {
    "produce 1 KiB, MB/s": Math.min(throughput(produce), disk),
    "produce 1 KiB, CPU s/GiB": produce,
    "produce 100 B, MB/s": Math.min(throughput(produce), disk),
    "produce 100 B, CPU s/GiB": produce,
    "consume hot, MB/s": throughput(consume),
    "consume hot, CPU s/GiB": consume,
    "consume cold, MB/s": Math.min(throughput(consume), limits.get("read from the disk")["MB/s"]),
    "consume cold, CPU s/GiB": consume + Math.max(0, cost("read from the disk") - read),
    "500 requests/s of 1 KiB, p50 ms": acknowledged("4 KiB", "every 2 ms"),
    "200 requests/s of 60 KiB, p50 ms": acknowledged("64 KiB", "every 5 ms"),
  }[row];
}
