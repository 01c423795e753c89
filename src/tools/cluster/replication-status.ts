/** Combines what leaders and followers report about replication, for `status`, `explain` and the console. */
import { counted } from "../../platform/base/plurals.js";
import { durationText } from "../../platform/format/durations.js";
import { named } from "../../platform/format/lists.js";
import { sizeText } from "../../platform/format/sizes.js";
import type { ReplicationReport } from "../../client/admin/describe-replication-progress.js";
import { concurrentFlatMap } from "../../client/cluster/concurrent-flat-map.js";
import type { ReportedState } from "../../client/cluster/kafka-client.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { type Adviser, commandOn } from "../common/suggested-commands.js";

/** Long enough to cover several fetch timeouts and reconnects. */
const NO_PROGRESS_MS = 30_000;

export type Stall = ReplicationReport["stalled"][number] & { readonly leader: number };

export interface CatchUp extends Omit<ReplicationReport["catchUps"][number], "remainingMs"> {
  readonly leader: number;
  /** "receiving": the fetch offset is not advancing because a response is still in transit. */
  readonly state: "copying" | "receiving" | "no-progress";
  /** Null while the lag is not shrinking. */
  readonly remainingMs: number | null;
}

export interface Replication {
  /** Keyed by `partitionKey`. */
  readonly stalled: ReadonlyMap<string, Stall>;
  readonly catchUps: readonly CatchUp[];
  /** Brokers that indicated a replication report, but did not respond to the request for it. */
  readonly unanswered: readonly number[];
  /** Brokers whose replicas may be outside the ISR because of a slow disk. Omitted if there are none. */
  readonly slowDisks?: readonly number[];
}

export const NOTHING_REPORTED: Replication = { stalled: new Map(), catchUps: [], unanswered: [] };

type AnnouncedState = Pick<ReportedState, "hasReplicationReport"> & Partial<Pick<ReportedState, "hasSlowDisk">>;

/** Queries only brokers with `hasReplicationReport`, so no requests go to a healthy cluster or to older builds. */
export async function readReplication(
  states: Iterable<readonly [id: number, state: AnnouncedState | null]>,
  describe: (id: number) => Promise<ReplicationReport | null>,
): Promise<Replication> {
  const sorted = [...states].sort(([a], [b]) => a - b);
  const ids = sorted.flatMap(([id, state]) => (state?.hasReplicationReport ? [id] : []));
  const slowDisks = sorted.flatMap(([id, state]) => (state?.hasSlowDisk === true ? [id] : []));
  const reports = new Map(await concurrentFlatMap(ids, async (id) => [[id, await describe(id)] as const]));
  const stalled = new Map<string, Stall>();
  const catchUps: CatchUp[] = [];
  for (const [leader, report] of reports) {
    for (const one of report?.stalled ?? []) stalled.set(partitionKey(one), { ...one, leader });
    for (const one of report?.catchUps ?? []) {
      const isReceiving = reports.get(one.follower)?.incoming.some((from) => from.leader === leader) ?? false;
      const isIdle = one.idleMs >= NO_PROGRESS_MS;
      if (isReceiving && (isIdle || one.bytesPerSecond === 0))
        catchUps.push({ ...one, leader, state: "receiving", remainingMs: null });
      else if (isIdle) catchUps.push({ ...one, leader, state: "no-progress", remainingMs: null });
      else
        catchUps.push({ ...one, leader, state: "copying", remainingMs: one.remainingMs < 0 ? null : one.remainingMs });
    }
  }
  const unresponsive = ids.filter((id) => reports.get(id) === null);
  return { stalled, catchUps, unanswered: unresponsive, ...(slowDisks.length > 0 && { slowDisks }) };
}

/** Ignores the report of a broker that has lost the leadership without knowing it. */
export function stallOf({ stalled }: Replication, partition: TopicPartition, leader: number): Stall | null {
  const stall = stalled.get(partitionKey(partition));
  return stall?.leader === leader ? stall : null;
}

export function catchUpOf({ catchUps }: Replication, leader: number, follower: number): CatchUp | null {
  return catchUps.find((one) => one.leader === leader && one.follower === follower) ?? null;
}

/** Describes what is holding back the high watermark. */
export function blockerText({ leader, waitsFor }: Stall): string {
  if (waitsFor.includes(leader)) return `the disk of broker ${leader}`;
  return waitsFor.length === 0
    ? "a replica that is joining the ISR"
    : named(
        "broker",
        waitsFor.toSorted((a, b) => a - b),
      );
}

export function catchUpText(catchUp: CatchUp): string {
  const { follower, leader, partitions, lagBytes, bytesPerSecond, remainingMs, idleMs, state } = catchUp;
  const lag = lagBytes === 0 ? "" : `${sizeText(lagBytes)} `;
  const behind = `broker ${follower} is ${lag}behind broker ${leader} in ${counted(partitions, "partition")}`;
  if (state === "no-progress") return `${behind}, and has made no progress for ${durationText(idleMs)}`;
  if (state === "receiving") return `${behind}: a large response is still arriving`;
  if (bytesPerSecond === 0) return `${behind}: its rate is not known yet`;
  const outlook =
    remainingMs === null
      ? "which is no faster than producers write"
      : `about ${durationText(Math.max(1_000, remainingMs))} remaining`;
  return `${behind}: copying ${sizeText(bytesPerSecond)}/s, ${outlook}`;
}

export const noProgressAdvice = ({ follower, leader }: CatchUp): string =>
  `check the log and the disk of broker ${follower}, its connection to the inter-broker listener of broker ${leader}, and any replication throttle`;

const CATCH_UP_NOTES_MAX = 6;

/** Catch-ups without progress come first, then those with the largest lag. */
export function replicationNotes(stalls: readonly Stall[], catchUps: readonly CatchUp[], { offer }: Adviser): string[] {
  const isStuck = (one: CatchUp) => one.state === "no-progress";
  const sorted = catchUps.toSorted((a, b) => Number(isStuck(b)) - Number(isStuck(a)) || b.lagBytes - a.lagBytes);
  const omitted = sorted.splice(CATCH_UP_NOTES_MAX).length;
  return [
    ...stalls.slice(0, 1).map((one) => {
      const explain = offer(commandOn("explain partition", `${one.topic}:${one.partition}`));
      return `${explain} shows why ${partitionKey(one)} is stalled, and what to do`;
    }),
    ...sorted.map((one) => (isStuck(one) ? `${catchUpText(one)}: ${noProgressAdvice(one)}` : catchUpText(one))),
    ...(omitted === 0 ? [] : [`${offer("kontiki status --json")} lists ${counted(omitted, "more catch-up")}`]),
  ];
}
