/** Finds the process at the other end of a local connection, on Linux and for processes of the same user. */
import { readdirSync, readlinkSync } from "node:fs";
import { procFile } from "../process/signals.js";

/** @returns which of these processes has a loopback socket with this local port; null if none is found */
export function processAtPort(port: number, pids: Iterable<number>): number | null {
  const local = `0100007F:${port.toString(16).toUpperCase().padStart(4, "0")}`;
  const table = procFile("net/tcp"); // may have thousands of lines, mostly of closed connections
  const at = table.indexOf(`: ${local} `);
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
        return []; // it has ended
      }
    });
  } catch {
    return [];
  }
}
