/**
 * What has moved, and why. Pure.
 *
 * A change has a `kind`, the `node` that lost something, for leaders and controllers the node it went `to`, and the
 * `partitions` that it concerns. Its `cause` is what a node has logged as such, or null.
 */

/** A change is seen from outside, or logged, within this time. */
const NEAR_MS = 15_000;
/** What has ended longer ago does not explain a change. */
const RECENT_MS = 3_000;

/** Events that tell how a node fared, without being named as a cause. */
const SYMPTOMS = new Set([
  "node-paused",
  "disk-slow",
  "disk-stalled",
  "controller-lost",
  "leader-unreachable",
  "replica-lagged",
]);
const OF_CONTROLLERS = new Set(["controller-elected", "controller-resigned", "quorum-leader-lost"]);

/** Log lines that give a cause, for changes whose events have none. Most are Apache Kafka's. */
const CAUSES = {
  // Released builds log a leadership transfer as "handing the quorum over".
  controller:
    /transferring quorum leadership to that voter|handing the quorum over|Did not receive fetch request from the majority|due to fetch timeout/,
  leader: /Fencing broker|session has timed out/,
  fence: /Fencing broker|session has timed out/,
  "isr-shrink": /Fencing broker|session has timed out|Shrinking ISR/,
};

export const givesCause = (line) => Object.values(CAUSES).some((pattern) => pattern.test(line));

/** Changes between two looks at the quorum, a broker or a partition. A new term counts also if the same node wins it. */
export function differences(name, before, after) {
  if ("term" in after)
    return after.term > before.term
      ? [{ kind: "controller", node: before.controller, to: after.controller, term: after.term }]
      : [];
  if ("isFenced" in after) return after.isFenced && !before.isFenced ? [{ kind: "fence", node: name }] : [];
  const partitions = [name];
  const left = before.isr.filter((node) => !after.isr.includes(node));
  return [
    ...(after.leader === before.leader ? [] : [{ kind: "leader", node: before.leader, to: after.leader, partitions }]),
    ...left.map((node) => ({ kind: "isr-shrink", node, partitions })),
  ];
}

function changeOf(event, events) {
  const { atMs, kind } = event;
  const partitions = event.topics?.flatMap(({ topic, partitions }) => partitions.map((index) => `${topic}-${index}`));
  const named = event.cause === "unknown" ? null : (event.cause ?? null);
  const cause = named !== null && event.silentMs !== undefined ? `${named} for ${event.silentMs} ms` : named;
  if (kind === "broker-fenced") return { atMs, kind: "fence", node: event.node, cause };
  if (kind === "broker-drained") return { atMs, kind: "drain", node: event.node, cause };
  if (kind === "isr-shrank") return { atMs, kind: "isr-shrink", node: event.replica, partitions, cause };
  if (kind === "leader-elected" || kind === "leader-lost")
    return { atMs, kind: "leader", node: event.previous ?? -1, to: event.leader ?? -1, partitions, cause };
  if (kind !== "controller-elected") return [];
  const previous = events.findLast((other) => other.kind === kind && other.term < event.term);
  const since = events.filter(
    (other) =>
      OF_CONTROLLERS.has(other.kind) &&
      other.atMs > (previous?.atMs ?? 0) &&
      Math.abs(other.atMs - atMs) < NEAR_MS &&
      (other.term < event.term || other === event),
  );
  const causes = new Set(
    since.flatMap((other) =>
      other.cause === undefined || other.cause === "unknown" ? [] : `${other.cause} (node ${other.by})`,
    ),
  );
  return {
    atMs,
    kind: "controller",
    node: previous?.node ?? -1,
    to: event.node,
    term: event.term,
    cause: [...causes].join(", ") || null,
  };
}

/** Each partition of a logged change accounts for one sighting. The other sightings are joined where they came at once. */
function unlogged(sightings, logged) {
  const open = logged.map((change) => ({ ...change, partitions: new Set(change.partitions ?? [undefined]) }));
  const changes = [];
  for (const seen of sightings) {
    const isSame = ({ kind, node, to, term }) =>
      kind === seen.kind && to === seen.to && term === seen.term && (to !== undefined || node === seen.node);
    const isLogged = open.some(
      (change) =>
        isSame(change) && Math.abs(change.atMs - seen.atMs) < NEAR_MS && change.partitions.delete(seen.partitions?.[0]),
    );
    if (isLogged) continue;
    const joint = changes.find(
      (change) => isSame(change) && change.node === seen.node && seen.atMs - change.atMs < 100,
    );
    if (joint?.partitions !== undefined) joint.partitions = [...joint.partitions, ...seen.partitions];
    else changes.push({ ...seen, cause: null });
  }
  return changes;
}

export const underWay = (disturbances, atMs) =>
  disturbances.filter(({ fromMs, toMs }) => fromMs <= atMs && atMs <= toMs + RECENT_MS);

/** @param lines `{ atMs, text }` of the nodes' logs that give a cause. @returns the changes from `startMs` on, oldest first */
export function explainChanges({ events, sightings, lines, disturbances, startMs }) {
  const logged = events.flatMap((event) => changeOf(event, events));
  const changes = [...logged, ...unlogged(sightings, logged)].filter(({ atMs }) => atMs >= startMs);
  return changes
    .sort((a, b) => a.atMs - b.atMs)
    .map((change) => {
      const { atMs, kind, node } = change;
      const line = lines.findLast(
        (line) => CAUSES[kind]?.test(line.text) && line.atMs <= atMs && atMs - line.atMs < NEAR_MS,
      );
      const symptoms = events.filter(
        (event) =>
          SYMPTOMS.has(event.kind) &&
          Math.abs(event.atMs - atMs) < RECENT_MS &&
          (kind === "controller" || (event.node ?? event.replica) === node),
      );
      return { ...change, cause: change.cause ?? line?.text ?? null, symptoms, during: underWay(disturbances, atMs) };
    });
}
