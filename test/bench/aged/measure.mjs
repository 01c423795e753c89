/** Measures the nodes from outside while a situation runs. */
import { readFileSync } from "node:fs";
import { loadavg } from "node:os";
import { sleep } from "../lib/processes.mjs";
import { checked, Client, MIB, sum, until } from "./client.mjs";

const SAMPLE_MS = 50;
const POLL_MS = 250;
export const STRETCH_GOAL_MS = 50;

/** Null if the process is ending. */
function usageOf(cluster, id) {
  const { pid } = cluster.children.get(id);
  try {
    const text = readFileSync(`/proc/${pid}/status`, "utf8") + readFileSync(`/proc/${pid}/io`, "utf8");
    const field = (name) => Number(new RegExp(`^${name}:\\s+(\\d+)`, "m").exec(text)[1]);
    const memory = { anonymous: field("RssAnon") / 1024, resident: field("VmRSS") / 1024 };
    return {
      pid,
      ...memory,
      cpuS: cluster.cpuMs(id) / 1000,
      readMib: field("rchar") / MIB,
      diskMib: field("read_bytes") / MIB,
    };
  } catch {
    return null;
  }
}

/** Memory is the peak of any one node; counters are summed over all processes, including those that ended. */
function watchUsage(cluster) {
  const latest = new Map();
  const peaks = { peakMib: 0, peakResidentMib: 0 };
  const sample = () => {
    for (const id of cluster.ids) {
      const usage = cluster.isRunning(id) ? usageOf(cluster, id) : null;
      if (usage === null) continue;
      latest.set(usage.pid, usage);
      peaks.peakMib = Math.max(peaks.peakMib, usage.anonymous);
      peaks.peakResidentMib = Math.max(peaks.peakResidentMib, usage.resident);
    }
  };
  sample();
  const first = new Map(latest);
  const timer = setInterval(sample, SAMPLE_MS);
  return () => {
    clearInterval(timer);
    sample();
    const growth = (name) => sum([...latest].map(([pid, usage]) => usage[name] - (first.get(pid)?.[name] ?? 0)));
    return { ...peaks, cpuS: growth("cpuS"), readMib: growth("readMib"), diskMib: growth("diskMib") };
  };
}

function watchEvents({ events, isKafka }) {
  const seen = { crashes: [], logged: {}, ...(isKafka ? {} : { stretchMs: 0, longStretches: 0, startupStretchMs: 0 }) };
  events.on("crash", (description) => seen.crashes.push(description));
  events.on("logged", (name) => (seen.logged[name] = (seen.logged[name] ?? 0) + 1));
  events.on("stretch", (ms, isReady) => {
    const name = isReady ? "stretchMs" : "startupStretchMs";
    seen[name] = Math.max(seen[name], ms);
    if (isReady && ms > STRETCH_GOAL_MS) seen.longStretches++;
  });
  return () => (events.removeAllListeners(), seen);
}

async function epochs(client) {
  const topics = [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }];
  const quorum = checked(checked(await client.askAny("describeQuorum", { topics })).topics[0].partitions[0]);
  const leaders = (await client.partitions()).map((one) => [`${one.topic}-${one.partitionIndex}`, one.leaderEpoch]);
  return { quorum: quorum.leaderEpoch, leaders: new Map(leaders) };
}

/** A fencing that is too brief for the polls still raises leader epochs. */
async function watchLeadership(cluster) {
  const client = new Client(cluster.brokers);
  const current = () => until("the quorum", () => epochs(client), { timeoutMs: 30_000 });
  const before = await current();
  let [fencings, listed, isOver] = [0, cluster.ids, false];
  const poll = async () => {
    for (; !isOver; await sleep(POLL_MS)) {
      const response = await client.askAny("metadata", { topics: [] }).catch(() => null);
      const ids = response?.brokers.map(({ nodeId }) => nodeId) ?? listed;
      fencings += listed.filter((id) => !ids.includes(id)).length;
      listed = ids;
    }
  };
  void poll();
  return async () => {
    const after = await current().catch(() => null);
    isOver = true;
    client.close();
    if (after === null) return { fencings };
    const changed = [...after.leaders].filter(([name, epoch]) => epoch > (before.leaders.get(name) ?? Infinity));
    return { fencings, elections: after.quorum - before.quorum, leaderChanges: changed.length };
  };
}

/** A crash ends the situation. @param steady null while the cluster is not running yet */
export async function measure(cluster, steady, work) {
  const events = watchEvents(cluster);
  const crashed = new Promise((resolve) => cluster.events.once("crash", (error) => resolve({ error })));
  const leadership = steady === null ? null : await watchLeadership(cluster);
  const usage = watchUsage(cluster);
  const startMs = performance.now();
  const finished = work().then(
    (facts) => ({ facts }),
    (error) => ({ error: error.message }),
  );
  const outcome = await Promise.race([finished, crashed]);
  const figures = { seconds: (performance.now() - startMs) / 1000, ...usage(), machineLoad: loadavg()[0] };
  if (outcome.error !== undefined) cluster.replaceClient();
  return { facts: {}, ...outcome, ...figures, steady: await steady?.report(), ...(await leadership?.()), ...events() };
}
