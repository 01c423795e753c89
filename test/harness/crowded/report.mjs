/** The report of a run, as data and as text. Pure. */
import { explainChanges, underWay } from "./changes.mjs";
import { disturbanceText } from "./schedule.mjs";

/** Leaders and shrinks are counted by partition. A drain moves the leaders of a broker that is not fenced. */
const COUNTED = {
  controller: "changes of controller",
  leader: "changes of leader",
  drain: "drains",
  fence: "fences",
  "isr-shrink": "ISR shrinks",
};

/** Each argument has keys, `BATCH:INDEX`, by partition. A record is reordered if it is stored after one of a later batch. */
export function countRecords({ acknowledged, stored, consumed }) {
  const counts = { acknowledged: 0, duplicated: 0, reordered: 0, lost: 0, unconsumed: 0 };
  for (const [partition, keys] of acknowledged) {
    const seen = new Set();
    let latest = 0;
    for (const key of stored.get(partition) ?? []) {
      const batch = Number.parseInt(key);
      if (seen.has(key)) counts.duplicated++;
      if (batch < latest) counts.reordered++;
      seen.add(key);
      latest = Math.max(latest, batch);
    }
    counts.acknowledged += keys.length;
    counts.lost += keys.filter((key) => !seen.has(key)).length;
    counts.unconsumed += keys.filter((key) => seen.has(key) && !consumed.get(partition).has(key)).length;
  }
  return counts;
}

export function makeReport({ about, records, faults, errors, ...observed }) {
  const { startMs, disturbances } = observed;
  const changes = explainChanges(observed);
  const count = (some) => some.reduce((sum, { partitions }) => sum + (partitions?.length ?? 1), 0);
  const counts = Object.keys(COUNTED).map((kind) => [kind, count(changes.filter((change) => change.kind === kind))]);
  const clientErrors = {};
  for (const { atMs, client, name } of errors.filter(({ atMs }) => atMs >= startMs)) {
    const entry = (clientErrors[name] ??= { count: 0, clients: {}, during: {} });
    const kinds = underWay(disturbances, atMs).map(({ kind }) => kind);
    const during = [...new Set(kinds)].sort().join(" and ") || "no disturbance";
    entry.count++;
    entry.clients[client] = (entry.clients[client] ?? 0) + 1;
    entry.during[during] = (entry.during[during] ?? 0) + 1;
  }
  const withoutCause = count(changes.filter(({ cause }) => cause === null));
  const summary = { counts: Object.fromEntries(counts), withoutCause, records, clientErrors, faults };
  return { ...about, startMs, disturbances: disturbances.length, ...summary, changes };
}

/** 1: records are lost, or the group has missed some. 2: the run proves nothing, or less than it should. */
export function exitCode({ records, faults }) {
  if (records !== null && records.lost + records.unconsumed > 0) return 1;
  return records === null || faults.length > 0 ? 2 : 0;
}

const nodeText = (node) => (node === -1 ? "none" : `node ${node}`);

function symptomText({ kind, node, replica, forMs, tookMs, silentMs, behindMs }) {
  const ms = forMs ?? tookMs ?? silentMs ?? behindMs;
  return `${kind} of node ${node ?? replica}${ms === undefined ? "" : ` (${ms} ms)`}`;
}

function changeLines({ atMs, kind, node, to, term, partitions, cause, symptoms, during }, startMs) {
  const what = [
    `${kind}: ${nodeText(node)}${to === undefined ? "" : ` to ${nodeText(to)}`}`,
    ...(term === undefined ? [] : [`term ${term}`]),
    ...(partitions === undefined ? [] : [partitions.length === 1 ? partitions[0] : `${partitions.length} partitions`]),
  ];
  return [
    `${new Date(atMs).toISOString().slice(11, 23)} (${((atMs - startMs) / 1_000).toFixed(1)} s) ${what.join(", ")}`,
    `    cause:  ${cause ?? "NONE LOGGED"}`,
    ...(symptoms.length === 0 ? [] : [`    noted:  ${[...new Set(symptoms.map(symptomText))].join(", ")}`]),
    `    during: ${during.map(disturbanceText).join("; ") || "no disturbance"}`,
  ];
}

export function reportText(report) {
  const { system, seed, minutes, startMs, disturbances, counts, records, clientErrors, longestSendMs } = report;
  const row = (name, value, more = "") => `${name.padEnd(36)}${String(value).padStart(8)}  ${more}`.trimEnd();
  const shares = (numbers) =>
    Object.entries(numbers)
      .map(([name, count]) => `${name}: ${count}`)
      .join(", ");
  const errors = Object.entries(clientErrors);
  return [
    ...report.changes.flatMap((change) => changeLines(change, startMs)),
    "",
    `${system}, seed ${seed}, ${minutes} minutes, ${disturbances} disturbances`,
    ...Object.entries(COUNTED).map(([kind, name]) => row(name, counts[kind])),
    row("of these without a logged cause", report.withoutCause),
    row(
      "client errors",
      errors.reduce((sum, [, { count }]) => sum + count, 0),
    ),
    ...errors.map(([name, { count, clients, during }]) =>
      row(`  ${name}`, count, `${shares(clients)}; during ${shares(during)}`),
    ),
    ...Object.entries(records ?? {}).map(([name, count]) => row(`records ${name}`, count)),
    ...Object.entries(longestSendMs).map(([topic, ms]) => row(`longest send of ${topic} records, ms`, ms)),
    ...report.faults.map((fault) => `INCOMPLETE: ${fault}`),
  ].join("\n");
}
