/** The files that Apache ZooKeeper wrote for a real Kafka 3.9.2, and trees written by hand. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import type { World } from "../../../../src/platform/world/world.js";
import { type Rejection, TakeoverRejected } from "../../../../src/tools/takeover/types.js";
import { insert, znode, type Znode } from "../../../../src/tools/takeover/zookeeper/tree.js";

const FIXTURE = join(__dirname, "../../../fixtures/takeover/zookeeper-3.9.2.json.gz");

export const SAMPLE = JSON.parse(gunzipSync(readFileSync(FIXTURE)).toString()) as {
  readonly clusterId: string;
  readonly topicIds: Readonly<Record<string, string>>;
  readonly files: Readonly<Record<"snapshot.0" | "log.1" | "snapshot.a4" | "log.a5", string>>;
};

export const sampleFile = (name: keyof typeof SAMPLE.files): Buffer => Buffer.from(SAMPLE.files[name], "base64");

export async function putFiles({ disk }: World, folder: string, files: Record<string, Uint8Array>): Promise<void> {
  await disk.makeDirectory(`${folder}/version-2`);
  for (const [name, bytes] of Object.entries(files)) {
    const file = disk.open(`${folder}/version-2/${name}`, { create: true });
    file.writeAt(0, [bytes]);
    file.close();
  }
}

/** Each value is stored as JSON; null is a node without data. */
export function treeOf(nodes: Readonly<Record<string, unknown>>): Znode {
  const root = znode();
  for (const [path, value] of Object.entries(nodes)) {
    for (const { index } of path.matchAll(/(?<=.)\//g)) insert(root, path.slice(0, index), znode());
    insert(root, path, value === null ? znode() : znode(Buffer.from(JSON.stringify(value))));
  }
  return root;
}

/** Parents come first. */
export function flatten(node: Znode, path = ""): (readonly [path: string, node: Znode])[] {
  return [...node.children]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .flatMap(([name, child]) => [[`${path}/${name}`, child] as const, ...flatten(child, `${path}/${name}`)]);
}

/** Returns the single rejection that `read` throws. */
export async function refusalOf(read: () => unknown): Promise<Rejection | undefined> {
  try {
    await read();
  } catch (error) {
    if (error instanceof TakeoverRejected) return error.refusals[0];
    throw error;
  }
  return undefined;
}
