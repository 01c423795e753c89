// Where processor time goes in a simulation: V8's samples, each given to the part of the simulator that asked for the work.
import { Session } from "node:inspector/promises";

/** Whoever is called by these works for them, whatever code it is: evidence decodes with production's codecs. */
const OWNERS = [
  [/\/simulator\/(probes|invariants|oracle|faults|cluster-health|permanent|leak-check)/, "invariants"],
  [/\/sim-host\/event-trace\.js/, "trace"],
];
const PARTS = [
  [/\/simulator\//, "clients"],
  [/\/sim-host\//, "scheduler, network, disks"],
  [/\/(protocol|records|metadata\/(records|snapshot)|raft\/wire|controller\/wire|base\/crc32c)/, "codecs"],
  [/node_modules\/(msgpackr|protobufjs|snappyjs)/, "codecs"],
  [/\/dist\//, "nodes"],
];

const partOf = (list, url) => list.find(([pattern]) => pattern.test(url))?.[1];

/** @returns part → share of the samples, of all work done meanwhile */
export async function sharesOf(work) {
  const session = new Session();
  session.connect();
  await session.post("Profiler.enable");
  await session.post("Profiler.setSamplingInterval", { interval: 1000 });
  await session.post("Profiler.start");
  await work();
  const { profile } = await session.post("Profiler.stop");
  session.disconnect();
  return readShares(profile);
}

export function readShares(profile) {
  const nodes = new Map(profile.nodes.map((node) => [node.id, node]));
  const parts = new Map();
  const visit = (node, owner, before) => {
    const { url, functionName } = node.callFrame;
    const now = owner ?? partOf(OWNERS, url);
    const part = now ?? partOf(PARTS, url) ?? (functionName === "(garbage collector)" ? "garbage collector" : before);
    if (functionName !== "(idle)") parts.set(part, (parts.get(part) ?? 0) + node.hitCount);
    for (const id of node.children ?? []) visit(nodes.get(id), now, part);
  };
  visit(profile.nodes[0], undefined, "other");
  const total = [...parts.values()].reduce((sum, count) => sum + count, 0);
  return new Map([...parts].sort(([, a], [, b]) => b - a).map(([part, count]) => [part, count / total]));
}
