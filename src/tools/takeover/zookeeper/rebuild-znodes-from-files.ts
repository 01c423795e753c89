/**
 * Rebuilds the znode tree from Apache ZooKeeper's files, as the server would: the newest complete snapshot, then the
 * later transactions. A snapshot alone is outdated but looks complete, so missing transactions are an error.
 */
import { JuteError } from "../../../controller/zookeeper/wire/jute.js";
import type { Disk } from "../../../platform/world/disk.js";
import type { World } from "../../../platform/world/world.js";
import { CodecError, decompress } from "../../../protocol/records/compression-codecs.js";
import { decodeLog, type TreeChange } from "./transaction-log-file.js";
import { decodeSnapshot, type Snapshot } from "./snapshot-file.js";
import { find, insert, rejectTakeover, remove, znode, type ZnodeTree } from "./tree.js";

const FILE_NAME = /^(snapshot|log)\.([0-9a-f]{1,16})(\.gz|\.snappy)?$/;
/** The subdirectories to search. Container images keep `data` and `log` or `datalog` in one volume. */
const SUBDIRECTORIES: readonly string[] = ["", "/version-2", "/data/version-2", "/log/version-2", "/datalog/version-2"];
const SNAPSHOT_MAX_BYTES = 2 ** 31 - 1;
const COUNTER_BITS = 32n;
const OTHER_WAY = "use the files of another server of the ensemble, or start ZooKeeper and omit --zookeeper-data";

interface StoredFile {
  readonly path: string;
  readonly kind: string;
  readonly zxid: bigint;
}

/** @param directories `dataDir` and `dataLogDir` of one server, in any order @throws TakeoverRejected */
export async function readStoredTree(
  { disk, clock }: Pick<World, "disk" | "clock">,
  directories: readonly string[],
  chroot: string,
): Promise<ZnodeTree> {
  const files = await listFiles(disk, directories);
  const snapshots = files.filter(({ kind }) => kind === "snapshot");
  const logs = files.filter(({ kind }) => kind === "log");
  const { snapshot, zxid: start } = await newestSnapshot(disk, snapshots);
  const replay = new Replay(snapshot);
  let zxid = start;
  let logged = -1n;
  const first = logs.findLastIndex((log) => log.zxid <= start);
  for (const { path } of logs.slice(Math.max(0, first))) {
    try {
      for (const transaction of decodeLog(await read(disk, path))) {
        logged = transaction.zxid;
        if (logged <= start) continue;
        if (!follows(logged, zxid))
          rejectTakeover(
            "zookeeper-files",
            `${path} continues with transaction ${hex(logged)}, but the preceding files end with ${hex(zxid)}: pass both dataDir and dataLogDir of one server to --zookeeper-data. If the server has no other files, ${OTHER_WAY}`,
          );
        for (const change of transaction.changes) replay.apply(change);
        zxid = logged;
      }
    } catch (error) {
      if (error instanceof JuteError)
        rejectTakeover("zookeeper-files", `${path} cannot be read (${error.message}): ${OTHER_WAY}`);
      throw error;
    }
    await clock.yield();
  }
  // Even an incomplete snapshot proves that the log reached its zxid.
  if (logged < (snapshots.at(-1)?.zxid ?? 0n))
    rejectTakeover(
      "zookeeper-files",
      `${directories.join(" and ")} ${directories.length === 1 ? "lacks" : "lack"} ZooKeeper's newest transaction logs: specify its dataLogDir too, as in --zookeeper-data DATA_DIR,DATA_LOG_DIR. If the server has no dataLogDir, ${OTHER_WAY}`,
    );
  return { root: find(snapshot.root, chroot), zxid, isLive: false };
}

/** Returns the snapshots and logs, sorted by zxid. */
async function listFiles(disk: Disk, directories: readonly string[]): Promise<StoredFile[]> {
  const files = new Map<string, StoredFile>();
  for (const directory of directories) {
    let count = 0;
    for (const candidate of SUBDIRECTORIES.map((below) => `${directory.replace(/\/+$/, "")}${below}`)) {
      for (const { name } of await disk.list(candidate, (name) => FILE_NAME.test(name))) {
        const [, kind = "", zxid = ""] = FILE_NAME.exec(name) ?? [];
        files.set(`${candidate}/${name}`, { path: `${candidate}/${name}`, kind, zxid: BigInt(`0x${zxid}`) });
        count++;
      }
    }
    if (count === 0)
      rejectTakeover(
        "zookeeper-files",
        `${directory} contains no Apache ZooKeeper files: set --zookeeper-data to the directory that contains version-2. The files of "kontiki zookeeper" are not supported: start that server, and omit the option`,
      );
  }
  return [...files.values()].sort((a, b) => Number(a.zxid - b.zxid));
}

/** Without a snapshot, the logs must start at the first transaction. */
async function newestSnapshot(disk: Disk, files: readonly StoredFile[]) {
  for (const { path, zxid } of files.toReversed()) {
    const bytes = unpacked(path, await read(disk, path));
    const snapshot = bytes === null ? null : decodeSnapshot(bytes);
    if (snapshot !== null) return { snapshot, zxid };
  }
  return { snapshot: { root: znode(), ephemerals: [] }, zxid: 0n };
}

function unpacked(path: string, bytes: Uint8Array): Uint8Array | null {
  const codec = path.endsWith(".gz") ? "gzip" : path.endsWith(".snappy") ? "snappy" : "none";
  try {
    return decompress(codec, bytes, { maxBytes: SNAPSHOT_MAX_BYTES });
  } catch (error) {
    if (error instanceof CodecError) return null;
    throw error;
  }
}

async function read(disk: Disk, path: string): Promise<Uint8Array> {
  return (
    (await disk.readFile(path)) ??
    rejectTakeover("zookeeper-files", `${path} was removed during the takeover: stop ZooKeeper first`)
  );
}

/** A zxid is an epoch and a counter, which begins at 1 in each epoch. */
function follows(zxid: bigint, previous: bigint): boolean {
  return zxid === previous + 1n || (zxid >> COUNTER_BITS > previous >> COUNTER_BITS && counterOf(zxid) === 1n);
}

const counterOf = (zxid: bigint): bigint => BigInt.asUintN(Number(COUNTER_BITS), zxid);
const hex = (zxid: bigint): string => `0x${zxid.toString(16)}`;

/**
 * A fuzzy snapshot may already contain a change, or a later deletion of its znode. Changes are idempotent, so one that
 * does not apply is skipped, and the later changes still produce the correct final state.
 */
class Replay {
  /** The paths that each session has created. */
  readonly #owned = new Map<bigint, Set<string>>();

  constructor(readonly snapshot: Snapshot) {
    for (const path of snapshot.ephemerals) this.#own(find(snapshot.root, path)?.owner ?? 0n, path);
  }

  apply(change: TreeChange): void {
    const { root } = this.snapshot;
    switch (change.kind) {
      case "create":
        if (insert(root, change.path, znode(change.data, 0, change.owner))) this.#own(change.owner, change.path);
        return;
      case "set": {
        const node = find(root, change.path);
        if (node !== null) [node.data, node.version] = [change.data, change.version];
        return;
      }
      case "delete":
        return remove(root, change.path);
      case "close":
        for (const path of this.#owned.get(change.session) ?? [])
          if (find(root, path)?.owner === change.session) remove(root, path);
        this.#owned.delete(change.session);
    }
  }

  #own(session: bigint, path: string): void {
    if (session !== 0n) this.#owned.set(session, (this.#owned.get(session) ?? new Set<string>()).add(path));
  }
}
