/** How much processes have sent over their open TCP connections, counted by the kernel, so that different programs are comparable. */
import { execFile } from "node:child_process";

export interface SocketTraffic {
  /** A connection between two of the processes counts at both ends. */
  readonly sockets: number;
  /** Segments with data. On loopback, a message of a few kilobytes is one. */
  readonly messages: number;
  readonly bytes: number;
}

const OUTPUT_MAX_BYTES = 64 << 20;

/** Null if the program `ss` is missing. */
export function socketTraffic(pids: ReadonlySet<number>): Promise<SocketTraffic | null> {
  return new Promise((resolve) => {
    execFile("ss", ["-tinpH", "state", "established"], { maxBuffer: OUTPUT_MAX_BYTES }, (error, output) =>
      resolve(error === null ? trafficIn(output, pids) : null),
    );
  });
}

/** @param output of `ss -tinp`: a line for each connection, and an indented one with its counters */
export function trafficIn(output: string, pids: ReadonlySet<number>): SocketTraffic {
  const total = { sockets: 0, messages: 0, bytes: 0 };
  for (const connection of output.split(/\n(?=\S)/)) {
    const owners = [...connection.matchAll(/pid=(\d+)/g)].map(([, pid]) => Number(pid));
    if (!owners.some((pid) => pids.has(pid))) continue;
    const counter = (name: string) => Number(new RegExp(`\\b${name}:(\\d+)`).exec(connection)?.[1] ?? 0);
    total.sockets++;
    total.messages += counter("data_segs_out");
    total.bytes += counter("bytes_sent");
  }
  return total;
}
