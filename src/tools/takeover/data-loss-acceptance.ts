/**
 * The invariant of a takeover: every record that Kafka would have served is served afterwards, unless the operator has
 * accepted its loss by name. The plan and `finish` report each violation as a `Loss`, and only `decideLosses` lets one
 * pass. A name is `kind:topic`. There is no wildcard, so an accepted name never covers another topic or cause.
 */
import { counted } from "../../platform/base/plurals.js";
import { groupBy } from "../../platform/base/group-by.js";
import { someNames } from "../../platform/format/lists.js";
import type { Findings, Rejection } from "./types.js";

const CAUSES = {
  retention: {
    kind: "retention",
    what: "retention would delete records that Kafka has kept, so Kafka probably ran with different settings",
    fix: "Set the log.retention and log.cleanup.policy values that were in effect in Kafka, and remove environment variables that Kafka ignored. If the values are correct, or the topic overrides them, Kafka may have run too briefly to check retention, and would delete these records too",
  },
  "retention-not-given": {
    kind: "retention",
    what: "Kafka's settings do not specify a retention time, and the default of 7 days would delete older records",
    fix: "Add the log.retention and log.cleanup.policy lines that Kafka ran with; log.retention.hours=-1 disables time-based retention",
  },
  compaction: {
    kind: "compaction",
    what: "log.cleanup.policy would compact logs that Kafka has never compacted",
    fix: "Set the log.cleanup.policy that was in effect in Kafka",
  },
  "unknown-logs": {
    kind: "unknown",
    what: "the disks contain logs that are not in the metadata, so the metadata may be out of date",
    fix: "Use the latest metadata: check --zookeeper-data, zookeeper.connect with its chroot, or metadata.log.dir",
  },
  "incomplete-leader": {
    kind: "missing",
    what: "the replicas that are eligible to become leader lack committed records that another replica has",
    fix: "Restore the missing segment files, from a backup or from that replica",
  },
  "transaction-outcome": {
    kind: "transactions",
    what: "open records may belong to a transaction that Kafka completed without writing its marker, so they could get the wrong outcome",
    fix: `Restarting Kafka does not repair this, and can abort committed records. Search the INFO logs of all Kafka brokers for "Couldn't find leader endpoint for partitions". Accepting the loss is safe if the logs are complete, no such line names the affected topics, and Kafka shut down cleanly with transaction.partition.verification.enable=true (the default). Otherwise accept it, and then compare what read_committed and read_uncommitted consumers return from these offsets`,
  },
  "delegation-tokens": {
    kind: "credentials",
    what: "Kontiki does not support delegation tokens, so clients that use them cannot authenticate",
    fix: "Give those clients a password or a certificate, and expire the tokens in Kafka",
  },
  "unserved-schemas": {
    kind: "schemas",
    what: "the schema registry uses features that Kontiki's registry does not support",
    fix: "Remove them from the registry, or keep running it instead of enabling Kontiki's. In that case, accepting loses nothing, because all records of the topic are migrated",
  },
  "deleted-early": {
    kind: "retention",
    what: "the retention in this node's settings has deleted records that Kafka had kept for longer",
    fix: 'To recover the records, run "kontiki takeover undo" on all nodes, which discards all writes since the takeover',
  },
  "not-taken-over": {
    kind: "unknown",
    what: "Kafka's files have records of topics or partitions that the cluster does not have",
    fix: "To keep the records, move their partition directories out of log.dirs",
  },
  "records-missing": {
    kind: "missing",
    what: "Kafka's files have committed records that this node's replicas lack",
    fix: 'Wait until "kontiki status" shows all replicas in sync. If the error remains, move Kafka\'s directories for those partitions out of log.dirs to keep the records',
  },
  "not-verified": {
    kind: "unverified",
    what: "partitions are not on this node, and no controller responded to confirm that they were deleted or reassigned",
    fix: "Start the cluster, and run this command with all of the node's settings",
  },
  "kafka-ran": {
    kind: "kafka-writes",
    what: "Kafka has run since the takeover, and records written to Kafka since then exist only in Kafka's files",
    fix: 'To keep those records and discard the records written to Kontiki, run "kontiki takeover undo" on all nodes',
  },
  "corrupt-log": {
    kind: "corrupt",
    what: "Kafka's logs or indexes failed verification, so Kontiki might not serve the same records as Kafka did",
    fix: 'To rebuild an incorrect index, create an empty file "suspect" in Kontiki\'s directory for that partition, restart the node, and then accept the loss. Rebuilding does not restore values that compaction has removed because of an incorrect transaction index: to keep those values, move Kafka\'s directory for that partition out of log.dirs. To roll back to Kafka, run "kontiki takeover undo" on all nodes, which discards all writes since the takeover',
  },
} as const;

export interface Loss {
  /** Also used as the error code. */
  readonly cause: keyof typeof CAUSES;
  /** The part of the loss's name after the colon: a topic, or a type of credential. */
  readonly subject: string;
  /** Describes the location and amount of the loss. */
  readonly detail: string;
  readonly records?: { readonly partition: string; readonly offsets: number };
}

export const ACCEPTED = "accepted loss";
const DETAILS_SHOWN = 10;

export const lossName = ({ cause, subject }: Loss): string => `${CAUSES[cause].kind}:${subject}`;

export function isLossName(name: string): boolean {
  return /^[a-z-]+:[\w.-]+$/.test(name) && Object.values(CAUSES).some(({ kind }) => name.startsWith(`${kind}:`));
}

/** @param offsets an upper bound of the records: transaction markers and compacted records have offsets too */
export function lostRecords(
  cause: Loss["cause"],
  { topic, partition, nodeId }: { readonly topic: string; readonly partition: number; readonly nodeId?: number },
  offsets: number,
): Loss {
  const broker = nodeId === undefined ? "" : ` on broker ${nodeId}`;
  const name = `${topic}-${partition}`;
  const detail = `${name}${broker} (up to ${counted(offsets, "record")})`;
  return { cause, subject: topic, detail, records: { partition: name, offsets } };
}

/** The total to append to a truncated list. Each partition counts once, with its largest loss on any replica. */
function totalText(losses: readonly Loss[]): string {
  const maxOffsets = new Map<string, number>();
  for (const { partition, offsets } of losses.flatMap(({ records }) => records ?? []))
    maxOffsets.set(partition, Math.max(offsets, maxOffsets.get(partition) ?? 0));
  if (losses.length <= DETAILS_SHOWN || maxOffsets.size === 0) return "";
  const total = [...maxOffsets.values()].reduce((sum, offsets) => sum + offsets, 0);
  return `; in total up to ${counted(total, "record")} in ${counted(maxOffsets.size, "partition")}`;
}

/** Returns an error for each cause with losses that are not accepted, and a warning for those that are. */
export function decideLosses(losses: readonly Loss[], names: readonly string[], step: "takeover" | "finish"): Findings {
  const accepted = new Set(names);
  const rejections: Rejection[] = [];
  const notes: string[] = [];
  for (const [cause, all] of groupBy(losses, (loss) => loss.cause)) {
    const { what, fix } = CAUSES[cause];
    const describe = (some: readonly Loss[]) =>
      `${what}: ${someNames([...new Set(some.map(({ detail }) => detail))], DETAILS_SHOWN)}${totalText(some)}`;
    const passed = all.filter((loss) => accepted.has(lossName(loss)));
    const open = all.filter((loss) => !accepted.has(lossName(loss)));
    if (passed.length > 0) notes.push(`${ACCEPTED}: ${describe(passed)}`);
    if (open.length === 0) continue;
    const option = `--accept-loss ${[...new Set(open.map(lossName))].sort().join(",")}`;
    const elsewhere =
      step === "finish"
        ? ""
        : " (as a setting: kontiki.takeover.accept.loss; in a container: KONTIKI_TAKEOVER_ACCEPT_LOSS; in the chart: takeover.acceptLoss)";
    rejections.push({
      code: cause,
      message: `${describe(open)}. ${fix}. To accept the loss, add ${option}${elsewhere}`,
    });
  }
  return { refusals: rejections, notes };
}
