/** Encodes a snapshot: the last zxid, then one message per session and znode. A message may span blocks. */
import { assert } from "../../../platform/base/assert.js";
import { FrameSplitter } from "../../../protocol/wire/frame.js";
import { JuteReader, JuteWriter } from "../wire/jute.js";
import type { TreeNode } from "./data-tree.js";
import type { Session } from "./session-expiry.js";

export interface State {
  readonly zxid: bigint;
  readonly sessions: readonly Session[];
  readonly nodes: readonly TreeNode[];
}

const FORMAT = 1;
const BLOCK_BYTES = 256 << 10;
/** The quorum's limit for one block. */
const BLOCK_MAX_BYTES = 1 << 20;
/** The maximum encoded size of one znode, including its metadata. */
const MESSAGE_MAX_BYTES = 4 << 20;

export function* snapshotBlocks({ zxid, sessions, nodes }: State): IterableIterator<Uint8Array> {
  const head = new JuteWriter().int(FORMAT).long(zxid).int(sessions.length).int(nodes.length);
  yield head.frame();
  let parts: Uint8Array[] = [];
  let bytes = 0;
  const messages = function* () {
    for (const session of sessions) yield writeSession(session);
    for (const node of nodes) yield writeNode(node);
  };
  for (const message of messages()) {
    parts.push(message);
    bytes += message.length;
    if (bytes < BLOCK_BYTES) continue;
    yield* split(Buffer.concat(parts, bytes));
    parts = [];
    bytes = 0;
  }
  if (bytes > 0) yield Buffer.concat(parts, bytes);
}

function* split(bytes: Uint8Array): IterableIterator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += BLOCK_MAX_BYTES) yield bytes.subarray(at, at + BLOCK_MAX_BYTES);
}

export async function readSnapshot(blocks: AsyncIterable<Uint8Array>): Promise<State> {
  const splitter = new FrameSplitter(MESSAGE_MAX_BYTES);
  const sessions: Session[] = [];
  const nodes: TreeNode[] = [];
  let [zxid, sessionCount, nodeCount] = [0n, 0, -1];
  for await (const block of blocks) {
    for (const message of splitter.push(block)) {
      const from = new JuteReader(message);
      if (nodeCount < 0) {
        assert(from.int() === FORMAT, "the snapshot has a known format");
        [zxid, sessionCount, nodeCount] = [from.long(), from.int(), from.int()];
      } else if (sessions.length < sessionCount) sessions.push(readSession(from));
      else nodes.push(readNode(from));
    }
  }
  assert(nodes.length === nodeCount, "a snapshot holds as many nodes as its header says");
  return { zxid, sessions, nodes };
}

function writeSession({ id, timeoutMs, password, connection }: Session): Uint8Array {
  return new JuteWriter().long(id).int(timeoutMs).buffer(password).long(BigInt(connection)).frame();
}

function readSession(from: JuteReader): Session {
  return {
    id: from.long(),
    timeoutMs: from.int(),
    password: from.buffer() ?? new Uint8Array(0),
    connection: Number(from.long()),
  };
}

function writeNode(node: TreeNode): Uint8Array {
  const out = new JuteWriter().text(node.path).buffer(node.data);
  out.long(node.czxid).long(node.mzxid).long(node.pzxid).long(BigInt(node.ctime)).long(BigInt(node.mtime));
  return out.int(node.version).int(node.creates).long(node.owner).frame();
}

function readNode(from: JuteReader): TreeNode {
  return {
    path: from.text(),
    data: from.buffer() ?? new Uint8Array(0),
    czxid: from.long(),
    mzxid: from.long(),
    pzxid: from.long(),
    ctime: Number(from.long()),
    mtime: Number(from.long()),
    version: from.int(),
    creates: from.int(),
    owner: from.long(),
  };
}
