/** Combines what brokers report about tiered storage, for `status`, `topics`, `explain` and the console. */
import { groupBy } from "../../platform/base/group-by.js";
import { table } from "../../platform/base/terminal-table.js";
import { durationText } from "../../platform/format/durations.js";
import { named, someNames } from "../../platform/format/lists.js";
import { sizeText } from "../../platform/format/sizes.js";
import {
  TIER_PROBLEMS,
  type TierProblemCode,
  type TierSizes,
  totalSizes,
  UNCLAIMED_INHERITANCE,
} from "../../platform/base/tier-report.js";
import { describeTier, type TierReport } from "../../client/admin/describe-tier.js";
import { concurrentFlatMap } from "../../client/cluster/concurrent-flat-map.js";
import { nullOnError } from "../../client/cluster/errors.js";
import type { KafkaClient, ReportedState } from "../../client/cluster/kafka-client.js";
import { type Adviser, commandOn } from "../common/suggested-commands.js";
import { brokerStates } from "./broker-reported-problems.js";

export type TieredTopic = TierReport["topics"][number];
export type TierProblem = TierReport["problems"][number] & { readonly broker: number };

export interface Tiers {
  readonly topics: readonly TieredTopic[];
  readonly problems: readonly TierProblem[];
  /** Brokers that indicated a report, but did not respond to the request for it. */
  readonly unanswered: readonly number[];
}

/** @returns null, without any request, if the cluster does not use tiered storage */
export async function readTiers(
  states: Iterable<readonly [id: number, state: ReportedState | null]>,
  describe: (id: number) => Promise<TierReport | null>,
): Promise<Tiers | null> {
  const ids = [...states].flatMap(([id, state]) => (state?.hasTierReport ? [id] : [])).sort((a, b) => a - b);
  if (ids.length === 0) return null;
  const reports = await concurrentFlatMap(ids, async (broker) => [{ broker, report: await describe(broker) }]);
  const led = reports.flatMap(({ report }) => report?.topics ?? []);
  return {
    topics: [...groupBy(led, ({ name }) => name)].map(([name, parts]) => ({
      name,
      ...totalSizes(parts),
      partitions: parts.flatMap(({ partitions }) => partitions).sort((a, b) => a.partition - b.partition),
    })),
    problems: reports.flatMap(({ broker, report }) => report?.problems.map((one) => ({ broker, ...one })) ?? []),
    unanswered: reports.flatMap(({ broker, report }) => (report === null ? broker : [])),
  };
}

export async function tiersAt(clients: ReadonlyMap<number, KafkaClient>, topics: readonly string[] | null) {
  return readTiers(await brokerStates(clients), async (id) => {
    const client = clients.get(id);
    return client === undefined ? null : nullOnError(describeTier(client, topics));
  });
}

export const TIER_EFFECTS: Readonly<Record<TierProblemCode, string>> = {
  "object-lost": "an object in the bucket is missing or corrupt",
  "object-unreadable": "an object in the bucket cannot be read",
  "no-bucket": "tiered storage has no bucket",
  "upload-failing": "uploads to the bucket are failing",
  "bucket-failing": "requests to the bucket are failing",
  "source-running": "the cluster from which topics were restored is still running",
  "foreign-claim": "deletion from the bucket is suspended",
  "claim-failing": "nothing is deleted from the bucket while it rejects writes",
};

/** A code of a later version counts as a failure of the bucket. */
export const codeOf = ({ code }: TierProblem) => TIER_PROBLEMS.find((known) => known === code) ?? "bucket-failing";

/** One finding per kind of problem, the gravest first. Details and advice refer to one example. */
export function tierFindings(problems: readonly TierProblem[], adviser: Adviser) {
  const uploaders = new Set(problems.flatMap(({ code, broker }) => (code === "upload-failing" ? broker : [])));
  const distinct = problems.filter(({ code, broker }) => code !== "bucket-failing" || !uploaders.has(broker));
  return TIER_PROBLEMS.flatMap((code) => {
    const alike = distinct.filter((problem) => codeOf(problem) === code);
    const example = alike.find(({ topic }) => topic !== null) ?? alike[0];
    if (example === undefined) return [];
    const brokers = named("broker", [...new Set(alike.map(({ broker }) => broker))]);
    const names = new Set(alike.flatMap(({ topic, partition }) => (topic === null ? [] : `${topic}-${partition}`)));
    const text = `${TIER_EFFECTS[code]} (${names.size === 0 ? "" : `${someNames([...names].sort(), 3)}, on `}${brokers})`;
    return { code, text, detail: `broker ${example.broker}: ${example.detail}`, advice: adviceFor(example, adviser) };
  });
}

function adviceFor(problem: TierProblem, { offer, lastResort }: Adviser): string {
  const { topic, partition, lostEnd } = problem;
  const check = `${offer("kontiki check")} tests each broker's access to the bucket`;
  switch (codeOf(problem)) {
    case "no-bucket":
      return "set remote.log.storage.url to the cluster's bucket, and restart the broker. Until then, it cannot upload segments, serve uploaded records or free their disk space";
    case "upload-failing":
      return `${check}. Records stay on the disks until they are uploaded, so writes are rejected if a disk fills up`;
    case "bucket-failing":
      return `${check}. Records on the brokers' disks are not affected`;
    case "claim-failing":
      return `if the bucket is full, lower the retention or delete topics, and run ${lastResort("kontiki tier free")} to confirm that no clone of this cluster uses the objects. Otherwise, ${check}`;
    case "source-running":
      return "this is expected in a rehearsal. Otherwise, stop that cluster permanently. It keeps the objects that the restored topics have inherited, unless it runs a version before 0.7.0";
    case "foreign-claim":
      if (problem.detail === UNCLAIMED_INHERITANCE)
        return `this is expected after a restore. If the old cluster will never run again, run ${lastResort("kontiki tier claim")}. Never claim in a rehearsal`;
      return `another cluster, such as a clone of this one, has claimed the same objects: stop it permanently, then run ${lastResort("kontiki tier claim")}. A quorum recovery or a restore has the same effect: in that case, run ${offer("kontiki tier restore --dry-run")} first`;
    case "object-unreadable":
      return "the bucket responds, and the records may be intact. If the object is archived, restore it and the partition's other objects to a storage class that can be read immediately, and remove the rule that archives them. If access is denied, enable the key that encrypted it, and check the key's and the bucket's policies. Consumers then continue by themselves";
    case "object-lost": {
      const restore = `if ${offer("kontiki check")} passes, restore the object from an earlier version or a copy, and make sure that no lifecycle rule expires objects. If a broker has ever used another remote.log.storage.url or endpoint, copy the objects from there. After a quorum recovery or a restore of volume snapshots, run ${offer("kontiki tier restore --dry-run")}`;
      if (topic === null) return restore;
      const empty = lastResort(commandOn("topics empty", topic, `--partition ${partition} --before ${lostEnd}`));
      return `${restore}. A follower may still have the records, and uploads them again once it leads, so try each replica as the leader. If the object is permanently lost, ${empty} deletes its records and all earlier ones, so that consumers can continue`;
    }
  }
}

export const unansweredLines = (tiers: Tiers | null): readonly string[] =>
  tiers?.unanswered.map((id) => `broker ${id} did not report the state of tiered storage`) ?? [];

/** The problems in a report about one topic. Empty if that topic is not tiered. */
export function tierNotes(tiers: Tiers | null, adviser: Adviser): readonly string[] {
  if (tiers === null || tiers.topics.length === 0) return [];
  const notes = tierFindings(tiers.problems, adviser).flatMap(({ text, detail, advice }) => [
    `${text}; ${detail}`,
    advice,
  ]);
  return [...notes, ...unansweredLines(tiers)];
}

export function tierSizesText(sizes: TierSizes): string {
  const { localBytes, remoteBytes, lagBytes, lagMs } = sizes;
  const lag = lagBytes === 0 ? "" : `, upload lag ${sizeText(lagBytes)} (${durationText(lagMs)})`;
  return `${sizeText(remoteBytes)} in the bucket, ${pendingText(sizes)}, ${sizeText(localBytes)} local before replication${lag}`;
}

function pendingText({ pendingBytes, pendingMs }: TierSizes): string {
  if (pendingBytes === null || pendingMs === null) return "an unknown amount not uploaded (requires brokers of 0.6.0)";
  const age = pendingBytes === 0 ? "" : ` (the oldest record for ${durationText(pendingMs)})`;
  return `${sizeText(pendingBytes)} not uploaded${age}`;
}

export function tierTable({ partitions }: TieredTopic): string {
  const rows = partitions.map(
    ({ partition, localStart, remoteEnd, remoteBytes, lagBytes, pendingBytes, pendingMs }) => [
      ...[partition, localStart, remoteEnd],
      ...[remoteBytes, lagBytes].map((bytes) => ({ figure: sizeText(bytes) })),
      { figure: pendingMs === null ? "unknown" : pendingBytes === 0 ? "-" : durationText(pendingMs) },
    ],
  );
  return table(["PARTITION", "LOCAL START", "UPLOADED END", "IN BUCKET", "UPLOAD LAG", "OLDEST NOT UPLOADED"], rows);
}
