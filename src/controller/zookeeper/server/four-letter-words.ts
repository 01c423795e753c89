/** ZooKeeper's four-letter commands on the client port, for telnet and monitoring, with ZooKeeper's output formats. */
import type { Durations } from "./mntr-metrics.js";

/** The reported version, which names the protocol version and the implementation. */
const VERSION = "3.8.0-kontiki, built on Kontiki's quorum";
const NOT_SERVING = "This ZooKeeper instance is not currently serving requests\n";

export type ServerMode = "standalone" | "leader" | "follower";

/** The fields are named as in the output of `mntr`, without the `zk_` prefix. */
export interface ServerCounters {
  readonly packets_received: number;
  readonly packets_sent: number;
  readonly num_alive_connections: number;
  readonly outstanding_requests: number;
  readonly znode_count: number;
  readonly watch_count: number;
  readonly ephemerals_count: number;
  readonly approximate_data_size: number;
  readonly global_sessions: number;
  /** The count and total duration of log fsyncs. */
  readonly cnt_fsynctime: number;
  readonly sum_fsynctime: number;
  /** Entries written to the log by this server as leader, and the requests in them. */
  readonly cnt_sync_processor_batch_size: number;
  readonly sum_sync_processor_batch_size: number;
  /** Not in `mntr` of ZooKeeper, which counts them by request. */
  readonly bytes_received: number;
  readonly bytes_sent: number;
}

export interface ServerFacts {
  /** Null while no client is served. */
  readonly mode: ServerMode | null;
  readonly zxid: bigint;
  readonly latency: Durations;
  readonly counters: ServerCounters;
}

/** Returns null for an unknown command, in which case the bytes are the start of a handshake. */
export function handleFourLetterWord(word: string, facts: () => ServerFacts): string | null {
  switch (word) {
    case "ruok":
      return "imok"; // even before the server accepts clients
    case "srvr":
      return serverLines(facts());
    case "mntr":
      return monitorLines(facts());
    default:
      return null;
  }
}

function serverLines({ mode, zxid, latency, counters }: ServerFacts): string {
  if (mode === null) return NOT_SERVING;
  return [
    `Zookeeper version: ${VERSION}`,
    `Latency min/avg/max: ${Math.round(latency.minMs)}/${latency.averageMs.toFixed(4)}/${Math.round(latency.maxMs)}`,
    `Received: ${counters.packets_received}`,
    `Sent: ${counters.packets_sent}`,
    `Connections: ${counters.num_alive_connections}`,
    `Outstanding: ${counters.outstanding_requests}`,
    `Zxid: 0x${zxid.toString(16)}`,
    `Mode: ${mode}`,
    `Node count: ${counters.znode_count}`,
    "",
  ].join("\n");
}

function monitorLines({ mode, latency, counters }: ServerFacts): string {
  if (mode === null) return NOT_SERVING;
  const values = {
    version: VERSION,
    server_state: mode,
    min_latency: Math.round(latency.minMs),
    avg_latency: latency.averageMs.toFixed(4),
    max_latency: Math.round(latency.maxMs),
    ...counters,
  };
  return Object.entries(values)
    .map(([name, value]) => `zk_${name}\t${value}\n`)
    .join("");
}
