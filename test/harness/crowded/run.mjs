/** One run: the nodes, their clients and the disturbances, with all that is observed written to the folder at once. */
import { appendFileSync, createReadStream, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { pause, until } from "../foreign/nodes.mjs";
import { administer, alterShareOffsets } from "./administration.mjs";
import { givesCause } from "./changes.mjs";
import { Clients, TOPICS } from "./clients.mjs";
import { logOf } from "./cluster.mjs";
import { disturb } from "./disturbances.mjs";
import { countRecords, makeReport } from "./report.mjs";
import { Requests } from "./requests.mjs";
import { collectEvents, isSettled, watch } from "./watch.mjs";

/** Clients find their leaders, and the group its members, before anything counts. */
const WARM_UP_MS = 3_000;
/** What the last disturbance has moved is seen within this time. */
const CALM_MS = 3_000;

function journal(folder, name, isEnding) {
  const [file, entries] = [join(folder, `${name}.jsonl`), []];
  writeFileSync(file, "");
  const note = (entry) => {
    if (isEnding()) return; // The nodes are being killed.
    entries.push(entry);
    appendFileSync(file, `${JSON.stringify(entry)}\n`);
  };
  return { entries, note };
}

/** The topics are created, the internal ones too: the errors of a cluster's first seconds are not the subject. */
async function prepare(brokers) {
  const requests = new Requests(brokers);
  await until(120, "the nodes answer", () => isSettled(requests));
  for (const [topic, { partitions }] of Object.entries(TOPICS))
    await requests.createTopic(topic, partitions, brokers.length);
  await until(60, "the coordinators answer", async () => {
    for (const address of brokers) await alterShareOffsets(requests, address, "share-0", "small");
    return isSettled(requests);
  });
}

async function causeLines(folder, nodes) {
  const lines = [];
  for (const { id } of nodes)
    for await (const line of createInterface({ input: createReadStream(logOf(folder, id)) })) {
      if (!givesCause(line)) continue;
      const { time, msg } = line.startsWith("{")
        ? JSON.parse(line)
        : (/^(?<time>\S+) .*? - (?<msg>.*)/.exec(line)?.groups ?? {});
      lines.push({ atMs: new Date(time).getTime(), text: `node ${id}: ${msg?.slice(0, 160)}` });
    }
  return lines.sort((a, b) => a.atMs - b.atMs);
}

export async function run({ folder, nodes, cpuLimits, schedule, forMs, hasEvents, about, say, isEnding }) {
  const names = ["errors", "kafkajs", "events", "sightings", "disturbances"];
  const [errors, kafkajs, events, sightings, disturbances] = names.map((name) => journal(folder, name, isEnding));
  const faults = [];
  const brokers = nodes.map(({ address }) => address);
  const onError = (client) => (error) =>
    errors.note({ atMs: Date.now(), client, name: error.type ?? "CONNECTION_FAILED", message: error.message });
  await prepare(brokers);
  for (const { id, child } of nodes)
    child.once("exit", (code, signal) => faults.push(`node ${id} has ended with ${code ?? signal}`));
  const clients = new Clients(brokers, onError, kafkajs.note);
  await clients.startGroup();

  let [clientsEnd, watchersEnd] = [false, false];
  const watchers = Promise.all([
    !hasEvents || collectEvents({ brokers, isOver: () => watchersEnd, note: events.note }),
    watch({ brokers, isOver: () => watchersEnd, note: sightings.note }),
  ]);
  const load = Promise.all([
    administer({ brokers, topic: "small", isOver: () => clientsEnd, onError }),
    ...Object.keys(TOPICS).map((topic) => clients.produce(topic, () => clientsEnd)),
  ]);
  await pause(WARM_UP_MS);
  const startMs = Date.now();
  clients.longestSendMs = {};
  say(`disturbing until ${new Date(startMs + forMs).toTimeString().slice(0, 8)}`);
  const machine = { folder, nodes, cpuLimits, startMs, endMs: startMs + forMs, note: disturbances.note, faults };
  await Promise.all([disturb(schedule, machine), pause(forMs)]);
  await pause(CALM_MS);
  clientsEnd = true;
  const [adminRounds] = await load;
  await clients.awaitGroup();
  watchersEnd = true;
  const [hasAllEvents] = await watchers;
  if (!hasAllEvents) faults.push("some events of the nodes are missing");

  const errorsOfRun = [...errors.entries];
  const stored = await clients
    .readAll()
    .catch((error) => void faults.push(`the records were not read: ${error.message}`));
  const records = stored === undefined ? null : countRecords({ ...clients, stored });
  if (records?.acknowledged === 0) faults.push("no record was acknowledged");
  return makeReport({
    about: { ...about, adminRounds, longestSendMs: clients.longestSendMs },
    startMs,
    records,
    faults: [...faults],
    errors: errorsOfRun,
    events: events.entries,
    sightings: sightings.entries,
    disturbances: disturbances.entries,
    lines: await causeLines(folder, nodes),
  });
}
