/** What the kernel knows about the TCP connections of other processes: who owns one, and how much they have sent. */
import { execFile } from "node:child_process";
import { readdirSync, readlinkSync } from "node:fs";
import { procFile } from "../process/signals.js";

/**
 * Finds the process at the other end of a local connection, on Linux and for processes of the same user.
 * @param toPort the destination port, needed because connections (even closed ones) may share a local port
 * @returns which of these processes has a loopback socket with this local port; null if none is found
 */
export function processAtPort(port: number, pids: Iterable<number>, toPort: number): number | null {
  const address = (one: number) => `0100007F:${one.toString(16).toUpperCase().padStart(4, "0")} `;
  const table = procFile("net/tcp"); // may have thousands of lines, mostly of closed connections
  const at = table.indexOf(`: ${address(port)}${address(toPort)}`);
  if (at < 0) return null;
  const [, , , , , , , , inode] = table.slice(at + 2, table.indexOf("\n", at)).split(/\s+/);
  if (inode === undefined) return null;
  for (const pid of pids) if (descriptorsOf(pid).includes(`socket:[${inode}]`)) return pid;
  return null;
}

function descriptorsOf(pid: number): readonly string[] {
  try {
    return readdirSync(`/proc/${pid}/fd`).flatMap((fd) => {
      try {
        return [readlinkSync(`/proc/${pid}/fd/${fd}`)];
      } catch {
        return []; // the descriptor was closed
      }
    });
  } catch {
    return [];
  }
}

// Traffic as counted by the kernel on open TCP connections, which makes different programs comparable.

export interface SocketTraffic {
  /** A connection between two of the processes counts at both ends. */
  readonly sockets: number;
  /** The number of TCP data segments. On loopback, a message of a few kilobytes is one segment. */
  readonly messages: number;
  readonly bytes: number;
}

const OUTPUT_MAX_BYTES = 64 << 20;

/** Returns null if the program `ss` is missing. */
export function socketTraffic(pids: ReadonlySet<number>): Promise<SocketTraffic | null> {
  return new Promise((resolve) => {
    execFile("ss", ["-tinpH", "state", "established"], { maxBuffer: OUTPUT_MAX_BYTES }, (error, output) =>
      resolve(error === null ? trafficIn(output, pids) : null),
    );
  });
}

/** @param output the output of `ss -tinp`: a line for each connection, and an indented one with its counters */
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
