/** Reads and writes `takeover.json`. See node/kafka-migration-marker-file.ts for its format. */
import { HIGH_WATERMARKS } from "../../broker/log/directory/checkpoint-file.js";
import { META_PROPERTIES } from "../../broker/log/directory/meta-properties.js";
import {
  hasKafkaRun,
  kafkaMark,
  parseTakenOver,
  TAKEOVER_FILE,
  type TakenDirectory,
  type TakenOver,
} from "../../node/kafka-migration-marker-file.js";
import { writeFileAtomically } from "../../platform/world/atomic-file.js";
import type { Disk } from "../../platform/world/disk.js";
import type { World } from "../../platform/world/world.js";
import type { TakeoverSetup } from "./types.js";

type Where = Pick<TakeoverSetup, "folders" | "metadata">;

/** The log directories, followed by the metadata directory if it is separate. */
export function allDirectories({ folders: directories, metadata }: Where): TakeoverSetup["folders"] {
  return directories.some(({ from, into }) => from === metadata.from && into === metadata.into)
    ? directories
    : [...directories, metadata];
}

/** Creates a takeover record in the state `begun`. Call only once Kafka is known to have stopped. */
export async function newRecord(
  { disk, clock }: Pick<World, "disk" | "clock">,
  setup: TakeoverSetup,
  clusterId: string,
): Promise<TakenOver> {
  const directories: TakenDirectory[] = [];
  for (const { from, into } of allDirectories(setup)) {
    const mark = kafkaMark(await readText(disk, `${from}/${HIGH_WATERMARKS}`));
    directories.push({
      from,
      into,
      mark,
      ...(!(await disk.exists(`${from}/${META_PROPERTIES}`)) && { wasEmpty: true }),
    });
  }
  const { origin, nodeId, overlay } = setup;
  return { version: 1, state: "begun", origin, clusterId, nodeId, atMs: clock.wallMs(), folders: directories, overlay };
}

export async function hasRunOn(disk: Disk, directory: TakenDirectory): Promise<boolean> {
  return hasKafkaRun(directory, await readText(disk, `${directory.from}/${HIGH_WATERMARKS}`));
}

/** Returns the first takeover record found in Kontiki's directories, or null. */
export async function readRecord(disk: Disk, where: Where): Promise<TakenOver | null> {
  for (const { into } of allDirectories(where)) {
    const path = `${into}/${TAKEOVER_FILE}`;
    const text = await readText(disk, path);
    if (text !== null) return parseTakenOver(text, path);
  }
  return null;
}

/** Writes the record to each directory, which must exist. The first directory is written last, as the commit point. */
export async function writeRecord(disk: Disk, record: TakenOver, directories = record.folders): Promise<void> {
  const bytes = Buffer.from(`${JSON.stringify(record, null, 2)}\n`);
  for (const { into } of directories.toReversed()) await writeFileAtomically(disk, `${into}/${TAKEOVER_FILE}`, bytes);
}

export async function readText(disk: Disk, path: string): Promise<string | null> {
  const bytes = await disk.readFile(path);
  return bytes === null ? null : Buffer.from(bytes).toString("utf8");
}
