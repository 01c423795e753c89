/** Faults that kill or freeze processes, or shut them down cleanly. */
import { readFileSync } from "node:fs";
import { sleep } from "../commands.js";
import type { Cluster } from "../cluster.js";
import { all, type Fault, type FaultInjector, NoEffect, one, type Scene, two } from "./fault-injector.js";

async function kill({ cluster }: Scene, { nodes, forMs }: Fault): Promise<string> {
  const pids = nodes.map((id) => cluster.node(id).pid);
  await Promise.all(nodes.map((id) => cluster.node(id).kill()));
  await sleep(forMs);
  await serve(cluster, nodes);
  return `process ${pids.join(", ")} gone`;
}

export async function serve(cluster: Cluster, nodes: readonly number[]): Promise<void> {
  await Promise.all(nodes.map((id) => cluster.node(id).serve()));
}

async function pause({ cluster }: Scene, { nodes, forMs }: Fault): Promise<string> {
  const frozen = nodes.map((id) => cluster.node(id));
  for (const node of frozen) node.signal("SIGSTOP");
  const [answers] = await Promise.all([Promise.all(frozen.map((node) => node.http("/live", forMs))), sleep(forMs)]);
  const states = frozen.map(({ pid }) => stateOf(pid));
  for (const node of frozen) node.signal("SIGCONT");
  if (states.some((state) => state !== "T") || answers.some((answer) => answer !== null))
    throw new NoEffect(`process state ${states.join(", ")}`);
  return "stopped, and silent";
}

/** The process state reported by the kernel, such as R, S, D or T. */
function stateOf(pid: number | null): string {
  return pid === null ? "gone" : (/\) (\S)/.exec(readFileSync(`/proc/${pid}/stat`, "utf8"))?.[1] ?? "");
}

/** Repeatedly pauses and resumes the process, to simulate an overloaded machine. */
async function stutter({ cluster }: Scene, { nodes, forMs, with: { runMs, standMs } }: Fault): Promise<string> {
  const end = performance.now() + forMs;
  let times = 0;
  for (; performance.now() < end; times++) {
    for (const id of nodes) cluster.node(id).signal("SIGSTOP");
    await sleep(Number(standMs));
    for (const id of nodes) cluster.node(id).signal("SIGCONT");
    await sleep(Number(runMs));
  }
  return `stood still ${times} times for ${standMs} ms`;
}

async function stop({ cluster }: Scene, { nodes, forMs }: Fault): Promise<string> {
  const from = performance.now();
  const clean = await Promise.all(nodes.map((id) => cluster.node(id).stop()));
  const tookMs = Math.round(performance.now() - from);
  await sleep(forMs);
  await serve(cluster, nodes);
  return clean.includes(false) ? "did not stop in time, was killed" : `stopped within ${tookMs} ms`;
}

async function roll(scene: Scene, fault: Fault): Promise<string> {
  for (const id of fault.nodes) await stop(scene, { ...fault, nodes: [id] });
  return `restarted ${fault.nodes.join(", ")} in turn`;
}

export const PROCESS_FAULTS: readonly FaultInjector[] = [
  { name: "kill", lane: "machines", needs: [], forMs: [0, 5_000], afterMs: 2_500, nodes: one, inject: kill },
  { name: "kill-several", lane: "machines", needs: [], forMs: [0, 4_000], afterMs: 3_000, nodes: two, inject: kill },
  { name: "kill-all", lane: "machines", needs: [], forMs: [0, 1_000], afterMs: 5_000, nodes: all, inject: kill },
  {
    name: "pause",
    lane: "machines",
    needs: [],
    forMs: [500, 8_000],
    afterMs: 0,
    nodes: (draws, ids) => (draws.chance(0.3) ? two(draws, ids) : one(draws, ids)),
    inject: pause,
  },
  {
    name: "stutter",
    lane: "machines",
    needs: [],
    forMs: [3_000, 8_000],
    afterMs: 0,
    nodes: two,
    with: (draws) => ({ runMs: 5 + draws.below(60), standMs: 50 + draws.below(500) }),
    inject: stutter,
  },
  { name: "stop", lane: "machines", needs: [], forMs: [0, 3_000], afterMs: 3_000, nodes: one, inject: stop },
  { name: "rolling-restart", lane: "machines", needs: [], forMs: [0, 500], afterMs: 15_000, nodes: all, inject: roll },
];
