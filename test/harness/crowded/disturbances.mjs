/** Carries out a schedule. No disturbance is a failure: every node runs, is reached, and gets its syncs done. */
import { once } from "node:events";
import { statfsSync } from "node:fs";
import { freemem } from "node:os";
import { join } from "node:path";
import { ended, pause } from "../foreign/nodes.mjs";
import { launch } from "./processes.mjs";

const SYNCS = "fdatasync,fsync";

/** A neighbour takes at most a quarter of what is free. */
const bounded = (megabytes, freeBytes) => Math.max(1, Math.min(megabytes, Math.floor(freeBytes / 4 / 2 ** 20)));
const neighbour = (...words) => ended(launch([process.execPath, join(import.meta.dirname, "neighbour.mjs"), ...words]));
const forEach = async (nodes, disturb) => (await Promise.all(nodes.map(disturb))).join(", ");

/** Each resolves when it is over, with what it has achieved. */
const DISTURB = {
  throttle: (planned, nodes, { cpuLimits }) => forEach(nodes, (node) => cpuLimits.throttle(node, planned)),
  "stalled-syncs": (planned, nodes) => forEach(nodes, (node) => stallSyncs(node, planned)),

  /** Real shortage would endanger the machine, so the nodes' files are taken out of the page cache directly. */
  async memory({ megabytes, forMs }, nodes) {
    const taken = bounded(megabytes, Math.min(freemem(), process.availableMemory()));
    const evict = ["-exec", "dd", "if={}", "iflag=nocache", "count=0", "status=none", ";"];
    const find = ["find", ...nodes.map(({ data }) => data), "-type", "f", "-size", "+16k", ...evict];
    await Promise.all([neighbour("memory", taken, forMs), ended(launch(find, "ignore"), true)]); // Files come and go.
    return `${taken} MB`;
  },

  async deletion({ megabytes, files }, _nodes, { folder }) {
    const { bavail, bsize } = statfsSync(folder);
    const written = bounded(megabytes, bavail * bsize);
    await neighbour("deletion", written, files, join(folder, "data", "neighbour"));
    return `${written} MB`;
  },
};

/** While strace is attached, the node's other system calls are slower too. */
async function stallSyncs({ child }, { byMs, forMs }) {
  const inject = `inject=${SYNCS}:delay_enter=${byMs * 1_000}`;
  const words = ["strace", "-f", "-q", "-p", child.pid, "-e", `trace=${SYNCS}`, "-e", inject];
  const tracer = launch(words, ["ignore", "ignore", "pipe"]);
  let printed = "";
  tracer.stderr.on("data", (chunk) => (printed += chunk));
  const closed = once(tracer, "close");
  await pause(forMs);
  if (tracer.exitCode !== null) throw new Error(`strace has ended by itself: ${printed.slice(-500)}`);
  tracer.kill("SIGINT");
  await closed;
  return `${printed.split("(DELAYED)").length - 1} syncs`;
}

/** A disturbance waits for the previous one of its kind, and is left out if the run has ended by then. */
export async function disturb(schedule, { nodes, startMs, endMs, note, faults, ...machine }) {
  const lane = async (kind) => {
    for (const planned of schedule.filter((disturbance) => disturbance.kind === kind)) {
      await pause(startMs + planned.atMs - Date.now());
      const fromMs = Date.now();
      if (fromMs > endMs) return;
      const chosen = nodes.filter(({ id }) => planned.nodes.includes(id));
      const effect = await DISTURB[kind](planned, chosen, machine).catch((error) => {
        faults.push(`${kind} has failed: ${error.message}`);
        return "failed";
      });
      note({ ...planned, fromMs, toMs: Date.now(), effect });
    }
  };
  await Promise.all(Object.keys(DISTURB).map(lane));
}
