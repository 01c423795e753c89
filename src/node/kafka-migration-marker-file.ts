/**
 * Reads `takeover.json`, the record of the in-place migration from Kafka that created a node's directories. It lets the
 * node start with Kafka's unmodified settings. tools/takeover writes a copy into each Kontiki directory, and the first
 * readable copy is used.
 *
 *   begun ─▶ built ─▶ done ─▶ finishing ─▶ finished       a node can run from `done` on
 *     └────────┴───────┴─▶ undoing ─▶ (Kontiki's directories are deleted)
 */
import { HIGH_WATERMARKS } from "../broker/log/directory/checkpoint-file.js";
import { META_PROPERTIES } from "../broker/log/directory/meta-properties.js";
import { listOf } from "../controller/metadata/parse-setting-value.js";
import { crc32c } from "../platform/base/crc32c.js";
import { listDirectory } from "../platform/host/disk/temporary-directories.js";
import { absolutePath, readTextFile } from "../platform/host/process/args-env-stdio.js";
import type { BrokerListName } from "../controller/metadata/broker-settings.js";
import { resolveValues } from "./config-providers.js";
import { requireLogDirectory } from "./required-log-directory.js";
import { Settings, SettingsError } from "./settings.js";

export const TAKEOVER_FILE = "takeover.json";
/** Kontiki's subdirectory in each Kafka log directory. Kafka fails to start while it exists. */
export const OUR_DIRECTORY = "kontiki";

const STATES = ["begun", "built", "done", "finishing", "finished", "undoing"] as const;
export type TakeoverState = (typeof STATES)[number];

export interface TakenDirectory {
  /** Kafka's log directory. */
  readonly from: string;
  /** Kontiki's directory: `<from>/kontiki`, or an entry of `log.dirs` if `kontiki.takeover.from` is set. */
  readonly into: string;
  /** The `kafkaMark` of Kafka's directory at the time of the takeover. */
  readonly mark: number;
  /** Kafka had no files there: the node is new, or its disk was replaced. */
  readonly wasEmpty?: true;
}

/** Adjustments to the user's settings. Null removes a setting, and any other value is a default. */
export type Overlay = Readonly<Record<string, string | null>>;

export interface TakenOver {
  readonly version: 1;
  readonly state: TakeoverState;
  readonly origin: "kraft" | "zookeeper" | "kontiki-zookeeper";
  readonly clusterId: string;
  readonly nodeId: number;
  /** The wall-clock time at which the takeover began. */
  readonly atMs: number;
  /** The directories in `log.dirs`, followed by the metadata directory if it is separate. */
  readonly folders: readonly TakenDirectory[];
  readonly overlay: Overlay;
  /** Set if no other node took part in the takeover. */
  readonly isAlone?: true;
  /** Losses that were accepted or explained in the takeover, and do not stop `finish`. */
  readonly settledLosses?: readonly string[] | undefined;
}

type Values = Map<string, string>;
type Environment = Readonly<Record<string, string | undefined>>;

/** @throws SettingsError */
export function parseTakenOver(text: string, path: string): TakenOver {
  const wrong = (why: string) => new SettingsError(`${path} ${why}`);
  let record: Partial<TakenOver> | null;
  try {
    record = JSON.parse(text) as Partial<TakenOver> | null;
  } catch {
    record = null;
  }
  if (Number(record?.version) > 1) throw wrong("was written by a later version of Kontiki: use that version");
  const isWhole =
    STATES.some((state) => state === record?.state) && Array.isArray(record?.folders) && record.overlay != null;
  if (!isWhole)
    throw wrong("is corrupt: restore the file from a backup, or copy it from another log directory of this node");
  return record as TakenOver;
}

/**
 * A checksum of Kafka's high watermark checkpoint. It changes if Kafka accepts or replicates records, but not if Kafka
 * merely fails to start because of Kontiki's subdirectory.
 */
export function kafkaMark(highWatermarks: string | null): number {
  return crc32c(Buffer.from((highWatermarks ?? "").split(/\r?\n/).sort().join("\n")));
}

/**
 * Returns false if the checkpoint file is missing. Kafka never deletes it, so a user did and may also have deleted
 * Kafka's logs, in which case suggesting an undo would be harmful.
 */
export function hasKafkaRun({ mark }: TakenDirectory, highWatermarks: string | null): boolean {
  return highWatermarks !== null && kafkaMark(highWatermarks) !== mark;
}

export const ourDirectoryIn = (from: string): string => `${from}/${OUR_DIRECTORY}`;

/** @param directories the paths in a node's settings, which may be Kafka's or Kontiki's @throws SettingsError */
export function findTakenOver(directories: readonly string[]): TakenOver | null {
  for (const directory of directories.flatMap((path) => [path, ourDirectoryIn(path)])) {
    const path = `${directory}/${TAKEOVER_FILE}`;
    const text = readIfPossible(path);
    if (text !== null)
      return relocated(parseTakenOver(text, path), directories, (into) => listDirectory(into) !== null);
  }
  return null;
}

/**
 * Updates the record's paths to their current locations, since a volume may have been remounted or copied. Directories
 * that the settings no longer reference are dropped, because they may now belong to another node.
 */
export function relocated(
  record: TakenOver,
  directories: readonly string[],
  exists: (path: string) => boolean,
): TakenOver {
  const isAt = (path: string, { from, into }: TakenDirectory) =>
    absolutePath(into) === absolutePath(path) || (into === ourDirectoryIn(from) && from === path);
  const moved = record.folders.filter((one) => !directories.some((path) => isAt(path, one)));
  const found = [...new Set(directories)].flatMap((path): TakenDirectory[] => {
    const same = record.folders.filter((one) => isAt(path, one));
    if (same.length > 0) return same;
    const from = /^(.+)[/\\]kontiki$/.exec(path)?.[1];
    const now = [path, from].find((one) => one !== undefined && exists(ourDirectoryIn(one)));
    const before = now === undefined ? undefined : moved.shift();
    return now === undefined || before === undefined ? [] : [{ ...before, from: now, into: ourDirectoryIn(now) }];
  });
  return { ...record, folders: found };
}

const DIRECTORY_SETTINGS = ["log.dirs", "log.dir", "metadata.log.dir", "cordoned.log.dirs"] as const;

/** Returns the absolute paths of `log.dirs` and of the metadata directory. */
export function directoriesIn(given: ReadonlyMap<string, string>, environment: Environment) {
  const values = new Map(given);
  resolveValues(values, environment, (name) => DIRECTORY_SETTINGS.some((one) => one === name));
  const settings = new Settings(values);
  const paths = (name: BrokerListName) => settings.list(name).map((path) => absolutePath(path));
  const data = [...new Set(paths(settings.has("log.dirs") ? "log.dirs" : "log.dir"))];
  return { data, metadata: paths("metadata.log.dir")[0] ?? null, cordoned: settings.list("cordoned.log.dirs") };
}

/** Converts Kafka's settings to the node's settings if its directories were taken over. @throws SettingsError */
export function applyTakeover(values: Values, environment: Environment): TakenOver | null {
  const { data, metadata } = directoriesIn(values, environment);
  const record = findTakenOver(metadata === null ? data : [...data, metadata]);
  if (record === null) return null;
  redirect(values, environment, record.folders);
  applyOverlay(values, record.overlay);
  return record;
}

/** Replaces Kafka's directories with Kontiki's in the settings. Directories added after the takeover are unchanged. */
export function redirect(
  values: Values,
  environment: Environment,
  directories: readonly Pick<TakenDirectory, "from" | "into">[],
): void {
  requireLogDirectory(values);
  const { data, metadata, cordoned } = directoriesIn(values, environment);
  const ours = (path: string) =>
    directories.find(({ from, into }) => into === ourDirectoryIn(from) && from === absolutePath(path))?.into ?? path;
  values.set("log.dirs", data.map(ours).join(","));
  if (metadata !== null) values.set("metadata.log.dir", ours(metadata));
  if (cordoned.length > 0) values.set("cordoned.log.dirs", cordoned.map(ours).join(","));
}

const ACCEPTS = "kontiki.controller.accepts";
const CONTROLLERS = "controller.listener.names";
/** List settings to which the overlay adds only the controller listener's entry, if the user has set the list. */
const BY_LISTENER: readonly string[] = ["listeners", "listener.security.protocol.map"];
/** Maps an overlay setting to the user setting that makes it unnecessary. */
const INSTEAD: Readonly<Record<string, string>> = {
  "node.id": "broker.id",
  "controller.quorum.voters": "kontiki.quorum.size",
};

/** Applies the overlay. The user's explicit settings take precedence over its defaults. */
export function applyOverlay(values: Values, overlay: Overlay): void {
  if (values.get("broker.id")?.trim() === "-1") values.delete("broker.id"); // in Kafka, -1 requests a generated id
  const given = new Map(values);
  const isGiven = (name: string) => (given.get(name) ?? "").trim() !== "";
  for (const [name, value] of Object.entries(overlay)) {
    if (value === null) values.delete(name);
    else if (!isGiven(name) && !isGiven(INSTEAD[name] ?? name)) values.set(name, value);
  }
  const nameOf = (entry: string) => entry.split(":")[0]?.trim().toUpperCase();
  const controllers = listOf(values.get(CONTROLLERS) ?? "").map(nameOf);
  const hasOwnListener = listOf(given.get("listeners") ?? "").some((entry) => nameOf(entry) === controllers[0]);
  // The default applies only to the overlay's own loopback listener.
  if (hasOwnListener && !isGiven(ACCEPTS)) values.delete(ACCEPTS);
  for (const name of BY_LISTENER) {
    const own = listOf(values.get(name) ?? "");
    const missing = listOf(overlay[name] ?? "").filter(
      (entry) => controllers.includes(nameOf(entry)) && !own.some((other) => nameOf(other) === nameOf(entry)),
    );
    if (missing.length > 0) values.set(name, [...missing, ...own].join(","));
  }
}

/** Returns why the node must not start on these directories and how to fix it, or null if it may start. */
export function takeoverProblem({ state, folders: directories }: TakenOver): string | null {
  const location = directories[0]?.from ?? "this node's log directory";
  if (state === "begun" || state === "built")
    return `the takeover of ${location} is not complete: run "kontiki takeover" again on every node, or roll back to Kafka with "kontiki takeover undo"`;
  if (state === "undoing")
    return `the rollback of ${location} to Kafka is not complete: run "kontiki takeover undo" again`;
  if (state !== "done") return null;
  for (const directory of directories) {
    const { from } = directory;
    if (readIfPossible(`${from}/${META_PROPERTIES}`) === null) continue; // the disk has failed or is not mounted
    if (hasKafkaRun(directory, readIfPossible(`${from}/${HIGH_WATERMARKS}`)))
      return `Kafka has run on ${from} since the takeover, and may have records that this node lacks. Run "kontiki takeover undo" to keep Kafka's records and delete this node's, or "kontiki takeover finish" to keep this node's records and delete Kafka's`;
    if (listDirectory(ourDirectoryIn(from)) === null)
      return `${ourDirectoryIn(from)} is missing, so nothing prevents Kafka from starting on this data: restore that directory, or roll back with "kontiki takeover undo"`;
  }
  return null;
}

/** Returns null on read errors, because one of several disks may have failed. */
function readIfPossible(path: string): string | null {
  try {
    return readTextFile(path);
  } catch {
    return null;
  }
}
