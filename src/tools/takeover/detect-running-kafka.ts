/**
 * Detects whether Kafka is still running. Neither program automatically sees the other's lock, and any write that Kafka
 * acknowledges after its files were read would be lost. No single check is reliable everywhere, so there are three:
 *
 * - Kafka's lock, on Linux. A Kafka 3.3 controller takes no lock, and some shared file systems do not propagate it.
 * - Kafka's listeners, unless it runs in another container.
 * - Changes to Kafka's files. KRaft writes twice a second, but a ZooKeeper-mode broker only when it receives data.
 */
import { createHash } from "node:crypto";
import { isWildcard, readListeners, type Address } from "../../node/parse-addresses.js";
import { dialOnce } from "../../platform/world/tcp-port-probe.js";
import type { Disk } from "../../platform/world/disk.js";
import type { World } from "../../platform/world/world.js";
import type { Findings, Rejection, TakeoverSetup } from "./types.js";
import { WARNING } from "./warning-marker-phrases.js";

type Where = Pick<TakeoverSetup, "folders" | "metadata">;

const DIAL_MS = 1_000;
/** Slightly longer than two intervals between KRaft's no-op records. */
const WATCH_MS = 1_200;
const LOCK = ".lock";

/**
 * Writes nothing and takes no lock. Must be called before this process listens on any of Kafka's addresses. Waits for
 * `WATCH_MS` only if Kafka has left its lock file behind, as after a crash.
 */
export async function stillRunning(
  world: Pick<World, "clock" | "disk" | "network">,
  setup: Where & Pick<TakeoverSetup, "origin" | "kafkaSettings">,
): Promise<Findings> {
  const { disk, clock, network } = world;
  const name = setup.origin === "kontiki-zookeeper" ? "Kontiki" : "Kafka";
  const reject = (sign: string): Findings => ({ refusals: [running(name, sign)], notes: [] });

  const leftLocks: { readonly path: string; readonly isHeld: boolean | null }[] = [];
  for (const path of kafkaDirectories(setup).map((directory) => `${directory}/${LOCK}`)) {
    if (await disk.exists(path)) leftLocks.push({ path, isHeld: (await disk.isLocked?.(path)) ?? null });
  }
  const held = leftLocks.find(({ isHeld }) => isHeld === true);
  if (held !== undefined) return reject(`a process holds the lock ${held.path}`);

  const addresses = ownAddresses(setup.kafkaSettings);
  const ends = await Promise.all(addresses.map((address) => dialOnce(network, address, DIAL_MS)));
  const open = addresses[ends.indexOf(null)];
  if (open !== undefined)
    return reject(`a process is listening on ${open.host}:${open.port}, one of the configured listeners`);

  if (leftLocks.length === 0) return { refusals: [], notes: [] };
  const before = await filesStamp(disk, setup);
  await clock.sleep(WATCH_MS);
  if ((await filesStamp(disk, setup)) !== before)
    return reject(`files in ${kafkaDirectories(setup).join(", ")} are still changing`);

  const unknown = leftLocks.find(({ isHeld }) => isHeld === null);
  if (unknown === undefined) return { refusals: [], notes: [] };
  const note = `this system ${WARNING.cannotTellWhether} a process holds the lock ${unknown.path}. ${name}'s listeners do not respond here and its files are not changing: make sure that ${name} is not running in another container`;
  return { refusals: [], notes: [note] };
}

function running(name: string, sign: string): Rejection {
  return {
    code: "kafka-running",
    message: `${name} is still running: ${sign}. Stop ${name} on every node, and prevent it from restarting`,
  };
}

/**
 * A digest of the names, sizes and modification times of Kafka's files, which changes if Kafka runs. Files that the
 * takeover adds are excluded.
 */
export async function filesStamp(disk: Disk, setup: Where): Promise<string> {
  const hash = createHash("sha256");
  const add = async (directory: string, isWanted?: (name: string) => boolean) => {
    const entries = await disk.list(directory, isWanted);
    for (const { name, bytes, modifiedMs } of entries) hash.update(`${name}/${bytes}/${modifiedMs}/`);
    return entries.filter(({ kind }) => kind === "directory");
  };
  for (const directory of kafkaDirectories(setup)) {
    // The name of each Kafka subdirectory ends with a partition number and an optional suffix.
    const isKafkas = (name: string) => /-\d+($|\.)|checkpoint$|^meta\.properties$|^\.kafka_cleanshutdown$/.test(name);
    for (const { name } of await add(directory, isKafkas)) await add(`${directory}/${name}`);
  }
  return hash.digest("hex");
}

function kafkaDirectories({ folders: directories, metadata }: Where): readonly string[] {
  return [...new Set([...directories, metadata].map(({ from }) => from))];
}

/** Where Kafka listens on this machine. Advertised addresses may lead to other nodes. */
function ownAddresses(settings: TakeoverSetup["kafkaSettings"]): readonly Address[] {
  const given = settings["listeners"] ?? `PLAINTEXT://:${settings["port"] ?? 9092}`;
  const texts = given.split(",").map((text) => text.trim());
  return readListeners(texts.filter(Boolean), "listeners")
    .filter(({ port }) => port !== 0)
    .map(({ host, port }) => ({ host: host === "" || isWildcard(host) ? "localhost" : host, port }));
}
