/**
 * `snapshot.<zxid>` of Apache ZooKeeper. It is fuzzy: it has all transactions up to that zxid, and parts of later ones.
 *
 *   ZKSN, version, id │ sessions │ ACLs │ nodes, parents first, then the path "/" │ Adler-32, "/" │ from 3.6: a digest
 */
import { JuteError, JuteReader } from "../../../controller/zookeeper/wire/jute.js";
import { adler32 } from "./adler32.js";
import { insert, znode, type Znode } from "./tree.js";

const MAGIC = 0x5a4b534e;
const END = "/";

export interface Snapshot {
  readonly root: Znode;
  /** The paths of ephemeral nodes. */
  readonly ephemerals: readonly string[];
}

/** Returns null if the snapshot is incomplete or corrupt. */
export function decodeSnapshot(bytes: Uint8Array): Snapshot | null {
  const from = new JuteReader(bytes);
  try {
    if (from.int() !== MAGIC) return null;
    from.int();
    from.long();
    from.list(() => [from.long(), from.int()]);
    from.list(() => [from.long(), skipAcl(from)]);
    const root = znode();
    const ephemerals: string[] = [];
    for (let path = from.text(); path !== END; path = from.text()) {
      const node = readNode(from);
      if (path !== "" && !insert(root, path, node)) return null;
      if (node.owner !== 0n) ephemerals.push(path);
    }
    const checksum = adler32(bytes.subarray(0, bytes.length - from.left));
    return from.long() === BigInt(checksum) && from.text() === END ? { root, ephemerals } : null;
  } catch (error) {
    if (error instanceof JuteError) return null;
    throw error;
  }
}

export function skipAcl(from: JuteReader): void {
  from.list(() => [from.int(), from.text(), from.text()]);
}

/** A znode consists of its data, its ACL id, and a stat without the data length and child count. */
function readNode(from: JuteReader): Znode {
  const data = from.buffer() ?? undefined;
  for (let i = 0; i < 5; i++) from.long();
  const version = from.int();
  from.int();
  from.int();
  const owner = from.long();
  from.long();
  return znode(data, version, owner);
}
