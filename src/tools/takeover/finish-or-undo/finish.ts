/**
 * `kontiki takeover finish`: deletes Kafka's files, and only files with known names. Kontiki's segments are hard links
 * or copies, so the node may keep running. The state `finishing` is stored first. From then on, a rollback is
 * impossible, and the command can resume after a crash.
 */
import { META_PROPERTIES } from "../../../broker/log/directory/meta-properties.js";
import { isDeleted, parsePartitionDirName } from "../../../broker/log/files/file-names.js";
import { readSurvivor } from "../../../controller/raft/unsafe-recovery.js";
import { OUR_DIRECTORY, ourDirectoryIn, type TakenOver } from "../../../node/kafka-migration-marker-file.js";
import { sizeText } from "../../../platform/format/sizes.js";
import type { Disk, DiskEntry } from "../../../platform/world/disk.js";
import type { World } from "../../../platform/world/world.js";
import { readKafkaOwner } from "../logs/kafka-directory.js";
import { decideLosses } from "../data-loss-acceptance.js";
import { writeRecord } from "../state-file.js";
import { FIRST_TERM } from "../steps/bootstrap-quorum.js";
import { rejectTakeover, rejectIfAny } from "../steps/shared-takeover-errors.js";
import { findDataLoss } from "./data-loss-check.js";
import { confirm, type EndingOptions, type Source, type TakenNode, withNode } from "./lock-takeover-state-file.js";
import { removeFence } from "./undo.js";

export interface Finished {
  readonly folders: readonly string[];
  readonly files: number;
  readonly freedBytes: number;
  /** The size of hard-linked segments. That space is freed only when Kontiki deletes them too. */
  readonly sharedBytes: number;
  /** The paths of unrecognized files, which are not deleted. */
  readonly unknown: readonly string[];
  /** Warnings about data that exists only in Kafka's files. */
  readonly warnings: readonly string[];
  readonly changed: boolean;
}

/** The known files at the top of a log directory, including those of Kontiki in ZooKeeper mode. */
const AT_TOP =
  /^(meta\.properties|bootstrap\.checkpoint|(recovery-point|log-start|replication|cleaner|compacted)-offset-checkpoint|\.kafka_cleanshutdown|\.lock|\.ballast|boot-id|discarded|kontiki-(directories|journal(-2|-room)?))(\.tmp)?$/;
const IN_LOG =
  /^(\d{20}\.(log|index|timeindex|txnindex|txnsum|snapshot|producers)|\d{20}-\d{10}\.checkpoint|leader-epoch-checkpoint|partition\.metadata|quorum-state|remote_log_snapshot|compacted|gapless|segment-gaps|suspect|lost)(\.(deleted|cleaned|swap|part|tmp))*$/;

/** A `-stray` directory is kept, because Kafka set it aside for manual inspection. */
const isLog = (name: string) =>
  parsePartitionDirName(name) !== null || isDeleted(name) || /\.[0-9a-f]{32}-future$/.test(name);

interface Listing {
  readonly path: string;
  readonly files: readonly DiskEntry[];
  readonly unknown: readonly string[];
}

/** @throws TakeoverRejected, SettingsError */
export function finishTakeover(world: World, source: Source, options: EndingOptions): Promise<Finished> {
  const { disk } = world;
  return withNode(disk, source, async (node) => {
    if (node === null)
      rejectTakeover(
        "no-takeover",
        `no takeover was found in this node's log directories: run "kontiki takeover" first, or check --config and log.dirs`,
      );
    const { record } = node;
    await checkComplete(world, node);
    const directories = [...new Set(record.folders.map(({ from }) => from))];
    const listings: Listing[] = [];
    for (const from of record.state === "finished" ? [] : directories)
      listings.push(...(await listKafkas(disk, record, from)));
    const files = listings.flatMap((listing) => listing.files);
    const bytes = (isLinked: boolean) =>
      files.reduce((sum, file) => sum + ((file.isLinked ?? false) === isLinked ? file.bytes : 0), 0);
    const found: Finished = {
      folders: directories,
      files: files.length,
      freedBytes: bytes(false),
      sharedBytes: bytes(true),
      unknown: listings.flatMap(({ path, unknown }) => unknown.map((name) => `${path}/${name}`)),
      warnings: record.state === "done" ? await verify(world, node, options) : [],
      changed: false,
    };
    if (options.ask === null) return found;
    if (record.state === "finished") {
      await writeRecord(disk, record); // a killed process may not have flushed the record
      return found;
    }
    if (record.state === "done") await confirm(options.ask, removalLines(found));

    await writeRecord(disk, { ...record, state: "finishing" });
    for (const [done, { path, files, unknown }] of listings.entries()) {
      options.onProgress?.({ step: "removing Kafka's files", done, all: listings.length });
      for (const { name } of files) await disk.unlink(`${path}/${name}`);
      if (directories.includes(path) || unknown.length > 0) await disk.syncDirectory(path);
      else await disk.removeTree(path);
    }
    for (const { from, into } of record.folders) if (into !== ourDirectoryIn(from)) await removeFence(disk, from);
    await writeRecord(disk, { ...record, state: "finished" });
    return { ...found, changed: true };
  });
}

export function removalLines({ folders: directories, freedBytes, sharedBytes, warnings }: Finished): readonly string[] {
  return [
    `Kafka's files in ${directories.join(", ")} use ${sizeText(freedBytes + sharedBytes)}. Without them Kafka cannot be started again: removing them makes a rollback impossible for the whole cluster`,
    ...warnings,
  ];
}

/** Requires that the takeover has completed, and that the node has actually run in the new cluster. */
async function checkComplete(world: World, { record }: TakenNode): Promise<void> {
  const { state, folders: directories } = record;
  if (state === "undoing")
    rejectTakeover("undoing", 'a rollback was started but has not completed: run "kontiki takeover undo" again');
  if (state === "begun" || state === "built")
    rejectTakeover("not-complete", 'the takeover is not complete: run "kontiki takeover" again on every node');
  if (state !== "done") return;
  let hasRun = false;
  for (const { into } of directories) hasRun ||= await world.disk.exists(`${into}/boot-id`);
  for (const { into } of directories) {
    const quorum = await readSurvivor(world, `${into}/quorum`);
    if (quorum !== null) hasRun = quorum.last.term > FIRST_TERM;
  }
  if (!hasRun)
    rejectTakeover(
      "not-started",
      "this node has not run in its cluster yet: start all nodes and verify that clients work before you remove Kafka's files",
    );
}

/** Lists the partition directories, followed by Kafka's log directory itself. */
async function listKafkas(disk: Disk, record: TakenOver, from: string): Promise<readonly Listing[]> {
  const owner = await readKafkaOwner(disk, from);
  if (owner !== null && (owner.nodeId !== record.nodeId || (owner.clusterId ?? record.clusterId) !== record.clusterId))
    rejectTakeover(
      "other-folder",
      `${from}/${META_PROPERTIES} does not belong to the Kafka node that was taken over: nothing was removed`,
    );
  if ((await disk.isLocked?.(`${from}/.lock`)) === true)
    rejectTakeover("kafka-running", `a process holds the lock ${from}/.lock: stop Kafka first`);
  const listing = (path: string, entries: readonly DiskEntry[], known: RegExp): Listing => {
    const isKnown = ({ name, kind }: DiskEntry) => kind === "file" && known.test(name);
    return {
      path,
      files: entries.filter(isKnown),
      unknown: entries.filter((one) => !isKnown(one)).map(({ name }) => name),
    };
  };
  const entries = await disk.list(from, (name) => name !== OUR_DIRECTORY && name !== "lost+found");
  const logs = entries.filter(({ name, kind }) => kind === "directory" && isLog(name));
  const listings = [];
  for (const { name } of logs) listings.push(listing(`${from}/${name}`, await disk.list(`${from}/${name}`), IN_LOG));
  return [
    ...listings,
    listing(
      from,
      entries.filter((entry) => !logs.includes(entry)),
      AT_TOP,
    ),
  ];
}

/** @returns warnings @throws TakeoverRejected if a data loss was not accepted, even in a dry run */
async function verify(world: World, node: TakenNode, options: EndingOptions): Promise<readonly string[]> {
  const findings = await findDataLoss(world, node, options);
  const accepted = [...(node.record.settledLosses ?? []), ...(options.acceptLoss ?? [])];
  const { refusals: rejections, notes } = decideLosses(findings.losses, accepted, "finish");
  rejectIfAny(rejections);
  return [...findings.build().notes, ...notes];
}
