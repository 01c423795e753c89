/**
 * Reads one node's copy of the KRaft metadata of Kafka 3.3 to 4.4. It is read-only, and Kafka may be running.
 *
 *   newest complete snapshot ─▶ subsequent log ─▶ KraftState ───▶ KafkaCluster
 *   snapshot.ts                 metadata-log.ts   kraft-state.ts  convert-replayed-metadata.ts
 *
 * Only the state and one read buffer are held in memory.
 */
import { META_PROPERTIES, metaValues } from "../../../broker/log/directory/meta-properties.js";
import { nodeId } from "../../../platform/base/branded-id-types.js";
import { type Disk, DiskFault } from "../../../platform/world/disk.js";
import type { World } from "../../../platform/world/world.js";
import { CodecError } from "../../../protocol/records/codec-error.js";
import { RecordFault } from "../../../protocol/records/record-reader.js";
import { ProtocolError } from "../../../protocol/wire/message.js";
import { METADATA_DIRECTORY } from "../logs/kafka-directory.js";
import type { KafkaCluster, Rejection, Voter } from "../types.js";
import { describeState } from "./convert-replayed-metadata.js";
import { KraftState } from "./kraft-state.js";
import { type Replayed, replayLog } from "./metadata-log.js";
import type { KraftVoters } from "./metadata-record.js";
import { type LogEnd, readSnapshot, type Snapshot, snapshotsAmong } from "./snapshot.js";
import { corruptMetadata, UnreadableMetadata } from "./errors.js";

const BOOTSTRAP = "bootstrap.checkpoint";
/** A running Kafka may delete a file between the listing and the reading. */
const ATTEMPTS = 3;

/**
 * If the metadata cannot be read completely, returns one rejection, no topics, and the rank [-1, -1n].
 * @param directory Kafka's `metadata.log.dir`, or the first of its `log.dirs`
 * @param listener selects each voter's endpoint; the fallback is the voter's first endpoint
 */
export async function readKraft(
  { disk }: Pick<World, "disk">,
  directory: string,
  listener: string | null = null,
): Promise<KafkaCluster> {
  let clusterId = "";
  for (let attempt = 1; ; attempt++) {
    try {
      clusterId = await clusterIdOf(disk, directory);
      const { state, voters, epoch, end, notes } = await replayDirectory(disk, directory);
      const described = describeState(state);
      return {
        ...described,
        origin: "kraft",
        clusterId,
        rank: [epoch, BigInt(end)],
        voters: votersOf(voters, listener),
        notes: [...notes, ...described.notes],
      };
    } catch (error) {
      if (error instanceof DiskFault && error.code === "missing" && attempt < ATTEMPTS) continue;
      const { code, message } = rejectionOf(error);
      const rejection = { code, message: `Kafka's metadata in ${directory}/${METADATA_DIRECTORY} ${message}` };
      const nothing = describeState(new KraftState());
      return { ...nothing, origin: "kraft", clusterId, rank: [-1, -1n], voters: [], refusals: [rejection] };
    }
  }
}

function rejectionOf(error: unknown): Rejection {
  if (error instanceof UnreadableMetadata) return error;
  if (error instanceof ProtocolError || error instanceof RecordFault || error instanceof CodecError)
    return corruptMetadata(`a record cannot be decoded (${error.message})`);
  if (!(error instanceof DiskFault)) throw error;
  return {
    code: "metadata-unreadable",
    message: `cannot be read (${error.message}); run this command as a user with read permission`,
  };
}

function missing(what: string): UnreadableMetadata {
  return new UnreadableMetadata(
    "no-metadata",
    `is missing: ${what}; Kafka in KRaft mode stores its metadata in metadata.log.dir, or by default in the first directory of log.dirs`,
  );
}

async function clusterIdOf(disk: Disk, directory: string): Promise<string> {
  const bytes = await disk.readFile(`${directory}/${META_PROPERTIES}`);
  const id = bytes === null ? undefined : metaValues(Buffer.from(bytes).toString("utf8")).get("cluster.id");
  if (id === undefined || id === "") throw missing(`the parent directory has no ${META_PROPERTIES} with a cluster.id`);
  return id;
}

async function replayDirectory(disk: Disk, directory: string): Promise<Replayed> {
  const path = `${directory}/${METADATA_DIRECTORY}`;
  const names = (await disk.list(path)).map(({ name }) => name);
  const snapshots = snapshotsAmong(names);
  if (snapshots.length === 0 && !names.some((name) => name.endsWith(".log")))
    throw missing("the directory has no log segment or snapshot");

  const { snapshot, skipped } = await newestWhole(disk, path, snapshots);
  // Storage formatting writes the snapshot at offset 0. The first leader copies its records into the log.
  const start = snapshot.end === 0 ? { ...snapshot, state: new KraftState() } : snapshot;
  const replayed = await replayLog(disk, path, names, start);
  const [newest] = skipped;
  if (newest !== undefined && (replayed.end < newest.end || replayed.epoch < newest.epoch))
    throw corruptMetadata(
      `the snapshot ${newest.name} is incomplete, and the log does not contain the missing records`,
    );
  const notes = [
    ...skipped.map(({ name }) => `${path}/${name} is incomplete: the log was read instead`),
    ...replayed.notes,
  ];
  if (!replayed.state.isEmpty) return { ...replayed, notes };
  const state = snapshot.state.isEmpty ? await bootstrapState(disk, directory) : snapshot.state;
  return {
    ...replayed,
    state,
    notes: [...notes, `${path} contains only the bootstrap metadata from storage formatting`],
  };
}

async function newestWhole<Named extends LogEnd & { readonly name: string }>(
  disk: Disk,
  path: string,
  snapshots: readonly Named[],
): Promise<{ readonly snapshot: Snapshot & LogEnd; readonly skipped: readonly Named[] }> {
  for (const [i, { name, end, epoch }] of snapshots.entries()) {
    const whole = await readSnapshot(disk, `${path}/${name}`);
    if (whole !== null) return { snapshot: { ...whole, end, epoch }, skipped: snapshots.slice(0, i) };
  }
  return { snapshot: { state: new KraftState(), voters: [], end: 0, epoch: 0 }, skipped: snapshots };
}

/** Before Kafka 4.4, the initial feature levels and users are stored in `bootstrap.checkpoint`. */
async function bootstrapState(disk: Disk, directory: string): Promise<KraftState> {
  if (!(await disk.exists(`${directory}/${BOOTSTRAP}`))) return new KraftState();
  const whole = await readSnapshot(disk, `${directory}/${BOOTSTRAP}`);
  if (whole === null) throw corruptMetadata(`its log is empty, and ${BOOTSTRAP} is incomplete`);
  return whole.state;
}

function votersOf(voters: KraftVoters, listener: string | null): readonly Voter[] {
  return voters
    .map(({ voterId, endpoints }) => {
      const endpoint = endpoints.find(({ name }) => name.toUpperCase() === listener?.toUpperCase()) ?? endpoints[0];
      if (endpoint === undefined) throw corruptMetadata(`voter ${voterId} has no address`);
      return { id: nodeId(voterId), host: endpoint.host, port: endpoint.port };
    })
    .sort((a, b) => a.id - b.id);
}
