/** Faults in which a minority of disks lose some or all of their data, or one disk fills up. */
import {
  closeSync,
  existsSync,
  fdatasyncSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  statSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import { command, sleep, within } from "../commands.js";
import type { ChaosNode } from "../node.js";
import { type Fault, type FaultInjector, NoEffect, one, type Scene } from "./fault-injector.js";
import { serve } from "./processes.js";

/**
 * Corruption that is not detected within this time is in data that is not being read. A node that has not accepted its
 * disk by then never will.
 */
const NOTICE_MS = 12_000;
const FULL_MS = 10_000;

async function begin({ damage }: Scene, id: number): Promise<void> {
  const against = await damage.mayDamage(id);
  if (against !== null) throw new NoEffect(against);
  damage.declare(id);
}

/** The disk's directory id, as written by the node. */
function directoryOf(node: ChaosNode): string {
  const file = join(node.dataDirectory, "quorum", "meta.properties");
  return existsSync(file) ? (/^directory\.id=(.*)$/m.exec(readFileSync(file, "utf8"))?.[1] ?? "") : "";
}

async function wipe(scene: Scene, { nodes: [id = 0], forMs }: Fault): Promise<string> {
  await begin(scene, id);
  const node = scene.cluster.node(id);
  const before = directoryOf(node);
  await node.kill();
  await node.disk.wipe();
  await sleep(forMs);
  await node.serve();
  const now = directoryOf(node);
  if (now === before) throw new NoEffect(`its disk is still ${before}`);
  return `back as directory ${now}`;
}

interface Flip {
  readonly path: string;
  readonly position: number;
  readonly byte: number;
}

function byteAt({ path, position }: Pick<Flip, "path" | "position">): number | null {
  try {
    const file = openSync(path, "r");
    const buffer = Buffer.alloc(1);
    const read = readSync(file, buffer, 0, 1, position);
    closeSync(file);
    return read === 1 ? (buffer[0] ?? null) : null;
  } catch {
    return null; // The node has moved the file aside.
  }
}

/**
 * Flips one bit in a file of a stopped node. The kind of file is chosen first, so that the few quorum files are hit as
 * often as the many segments.
 */
function flip(node: ChaosNode, { kind, file, place, bit }: { readonly [name: string]: number }): Flip {
  const root = node.dataDirectory;
  const byKind = new Map<string, string[]>();
  for (const path of readdirSync(root, { recursive: true, encoding: "utf8" }).sort()) {
    const { size } = statSync(join(root, path));
    const ending = /\.(log|snapshot|checkpoint)$/.exec(path)?.[1];
    if (size === 0 || ending === undefined || !statSync(join(root, path)).isFile()) continue;
    const name = `${path.startsWith("quorum/") ? "quorum" : "partition"} ${ending}`;
    byKind.set(name, [...(byKind.get(name) ?? []), path]);
  }
  const kinds = [...byKind.values()];
  const paths = kinds[Math.floor((kind ?? 0) * kinds.length)] ?? [];
  const path = join(root, paths[Math.floor((file ?? 0) * paths.length)] ?? "");
  const position = Math.floor((place ?? 0) * statSync(path).size);
  const byte = (byteAt({ path, position }) ?? 0) ^ (1 << (bit ?? 0));
  const open = openSync(path, "r+");
  writeSync(open, Buffer.from([byte]), 0, 1, position);
  fdatasyncSync(open);
  closeSync(open);
  return { path, position, byte };
}

async function flipBit(scene: Scene, { nodes: [id = 0], with: drawn }: Fault): Promise<string> {
  await begin(scene, id);
  const node = scene.cluster.node(id);
  await node.kill();
  const from = node.lineCount;
  // The cast matches the parameters that are drawn below.
  const flipped = flip(node, drawn as { readonly [name: string]: number });
  const what = `${flipped.path.slice(node.dataDirectory.length + 1)} at ${flipped.position}`;
  node.launch();
  const mended = await within(NOTICE_MS, () => (node.isReady && byteAt(flipped) !== flipped.byte ? true : null), 200);
  if (mended !== null) return `${what}: noticed, and replaced from the others`;
  const noticed = node.line(from, /damag|corrupt|repaired|recovery found lost|checksum/i) !== null || !node.isReady;
  // Either the corrupt byte may never be read again, or the node rejects the disk. Replace the disk, as an operator who
  // knows about the corruption would.
  await node.kill();
  await node.disk.wipe();
  await node.serve();
  return `${what}: ${noticed ? "noticed" : "not read"} within ${NOTICE_MS / 1_000} s, disk replaced`;
}

async function fill({ cluster }: Scene, { nodes: [id = 0], forMs }: Fault): Promise<string> {
  const node = cluster.node(id);
  const free = await node.disk.fill();
  const isFull = async () =>
    /^kontiki_log_dir_full\{.*\} 1$/m.test((await (await node.http("/metrics"))?.text()) ?? "");
  const told = await within(FULL_MS, async () => ((await isFull()) ? true : null), 100);
  await sleep(forMs);
  free();
  await command("sync", [node.disk.path]); // Without this sync, a power loss would bring the files back.
  await serve(cluster, [id]);
  if (told === null) throw new NoEffect("the node never said that its disk is full");
  return "no room left, and the node said so";
}

export const DAMAGE_FAULTS: readonly FaultInjector[] = [
  {
    name: "wiped-disk",
    lane: "damage",
    needs: [],
    damages: true,
    forMs: [0, 3_000],
    afterMs: 20_000,
    nodes: one,
    inject: wipe,
  },
  {
    name: "flipped-bit",
    lane: "damage",
    needs: [],
    damages: true,
    fells: true,
    forMs: [0, 0],
    afterMs: 15_000,
    nodes: one,
    with: (draws) => ({ kind: draws.fraction(), file: draws.fraction(), place: draws.fraction(), bit: draws.below(8) }),
    inject: flipBit,
  },
  {
    name: "full-disk",
    lane: "damage",
    needs: ["disk images"],
    forMs: [0, 4_000],
    afterMs: 5_000,
    nodes: one,
    inject: fill,
  },
];
