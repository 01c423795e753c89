/** Describes the data that a rollback to Kafka would lose. */
import type { KeptType } from "../../../controller/metadata/image-interfaces.js";
import { counted } from "../../../platform/base/plurals.js";
import { someNames } from "../../../platform/format/lists.js";
import { dateTimeText } from "../../../platform/format/times.js";
import type { MetadataChanges, Written } from "./changes-since-takeover.js";

export interface Loss {
  readonly nodeId: number;
  /** The time of the takeover. */
  readonly atMs: number;
  /** False if the takeover is not complete, so that no node can have run. */
  readonly hasRun: boolean;
  readonly isAlone: boolean;
  readonly written: Written;
  readonly metadata: MetadataChanges | null;
  /** Log directories that were added after the takeover. They are not deleted. */
  readonly added: readonly string[];
  /** Partitions whose log start offsets the undo writes back to Kafka's checkpoint. */
  readonly restoredStarts: readonly string[];
}

const NAMES_SHOWN = 10;

/** The user must check the other nodes, because they are stopped and cannot be queried. */
const ON_EVERY_NODE =
  'if "kontiki takeover finish" has run on any other node, Kafka\'s data is incomplete: continue only after "kontiki takeover undo --dry-run" has passed on every node';

const INTERNAL: ReadonlyMap<string, string> = new Map([
  ["__consumer_offsets", "group offsets and membership"],
  ["__transaction_state", "transaction state"],
  ["__share_group_state", "share group state"],
]);

const KINDS: readonly (readonly [KeptType, string])[] = [
  ["topic", "topic settings"],
  ["broker", "broker settings"],
  ["group", "group settings"],
  ["client-metrics", "client metrics subscriptions"],
  ["user", "user passwords or quotas"],
  ["acl", "ACLs"],
  ["client", "client quotas"],
  ["user-client", "quotas by user and client id"],
  ["ip", "IP quotas"],
];

export function lossLines(loss: Loss): readonly string[] {
  const restored = `a failed start of Kafka has erased log start offsets, which the rollback restores: ${someNames(loss.restoredStarts)}`;
  return [...writtenLines(loss), ...(loss.restoredStarts.length > 0 ? [restored] : [])];
}

function writtenLines({ nodeId, atMs, hasRun, isAlone, written, metadata, added }: Loss): readonly string[] {
  if (!hasRun) return [`the takeover of node ${nodeId} is not complete, so a rollback loses no data on this node`];
  const names = (what: string, all: readonly string[] = []) =>
    all.length === 0
      ? []
      : [
          `${what}: ${someNames(
            all.map((name) => name || "the default"),
            NAMES_SHOWN,
          )}`,
        ];
  const lost = [
    ...Object.entries(written.topics).map(([topic, count]) => {
      const internal = INTERNAL.get(topic);
      return internal === undefined
        ? `${topic}: ${counted(count, "record")}`
        : `${internal}: ${counted(count, "change")}`;
    }),
    ...names("topics that were created", metadata?.created),
    ...names("topics that were deleted, and will reappear", metadata?.deleted),
    ...names("partitions added to topics", metadata?.grown),
    ...KINDS.flatMap(([type, what]) => names(what, metadata?.kept[type])),
  ];
  const since = `since the takeover at ${dateTimeText(atMs)}`;
  return [
    lost.length === 0
      ? `node ${nodeId} found no data written ${since}`
      : `a rollback loses this data on node ${nodeId}, written ${since}:`,
    ...lost.map((line) => `  ${line}`),
    ...(written.isExact
      ? []
      : ["the node was not shut down cleanly, so its journal (write-ahead log) may contain more records"]),
    ...(metadata?.isExact === true
      ? []
      : [
          `changes to topics, settings, users and ACLs are also lost; this node ${metadata === null ? "cannot list them" : "can list only the most recent"}`,
        ]),
    ...(isAlone ? [] : [ON_EVERY_NODE]),
    ...added.map(
      (path) =>
        `${path} was not one of Kafka's log directories, and is not deleted: remove it from the settings before you start Kafka`,
    ),
  ];
}
