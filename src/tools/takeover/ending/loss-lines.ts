/** What an undo loses, in words. */
import type { KeptType } from "../../../controller/metadata/image.js";
import { counted } from "../../../platform/base/counted.js";
import { someNames } from "../../../platform/format/lists.js";
import { dateTimeText } from "../../../platform/format/times.js";
import type { MetadataChanges, Written } from "./changes-since.js";

export interface Loss {
  readonly nodeId: number;
  /** Of the takeover. */
  readonly atMs: number;
  /** False if the takeover is not complete, so that no node can have run. */
  readonly hasRun: boolean;
  readonly isAlone: boolean;
  readonly written: Written;
  readonly metadata: MetadataChanges | null;
  /** Folders of the node that were not Kafka's. They stay. */
  readonly added: readonly string[];
  /** Partitions whose log start offsets the undo writes back to Kafka's checkpoint. */
  readonly restoredStarts: readonly string[];
}

const NAMES_SHOWN = 10;

/** The nodes are stopped, so none can be asked. */
const ON_EVERY_NODE =
  'if "kontiki takeover finish" has run on any other node, Kafka is not whole any more: go on only once "kontiki takeover undo --dry-run" has passed on every node';

const INTERNAL: ReadonlyMap<string, string> = new Map([
  ["__consumer_offsets", "offsets and members of groups"],
  ["__transaction_state", "states of transactions"],
  ["__share_group_state", "states of share groups"],
]);

const KINDS: readonly (readonly [KeptType, string])[] = [
  ["topic", "settings of topics"],
  ["broker", "settings of brokers"],
  ["group", "settings of groups"],
  ["client-metrics", "subscriptions to metrics"],
  ["user", "passwords or quotas of users"],
  ["acl", "ACLs"],
  ["client", "quotas of clients"],
  ["user-client", "quotas of users' clients"],
  ["ip", "quotas of addresses"],
];

export function lossLines(loss: Loss): readonly string[] {
  const restored = `a failed start of Kafka has erased log start offsets, which the undo restores: ${someNames(loss.restoredStarts)}`;
  return [...writtenLines(loss), ...(loss.restoredStarts.length > 0 ? [restored] : [])];
}

function writtenLines({ nodeId, atMs, hasRun, isAlone, written, metadata, added }: Loss): readonly string[] {
  if (!hasRun) return [`the takeover of node ${nodeId} is not complete, so nothing was written here that Kafka lacks`];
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
    ...names("topics that were deleted, and come back", metadata?.deleted),
    ...names("new partitions of topics", metadata?.grown),
    ...KINDS.flatMap(([type, what]) => names(what, metadata?.kept[type])),
  ];
  const since = `since the takeover at ${dateTimeText(atMs)}`;
  return [
    lost.length === 0
      ? `node ${nodeId} has found nothing that was written ${since}`
      : `lost on node ${nodeId}, written ${since}:`,
    ...lost.map((line) => `  ${line}`),
    ...(written.isExact ? [] : ["the node has not stopped in order, so its journal may have more records"]),
    ...(metadata?.isExact === true
      ? []
      : [
          `changes of topics, settings, users and ACLs are lost too, and this node ${metadata === null ? "has no list of them" : "knows only the latest"}`,
        ]),
    ...(isAlone ? [] : [ON_EVERY_NODE]),
    ...added.map((path) => `${path} was not Kafka's, and stays: take it out of the settings before Kafka starts`),
  ];
}
