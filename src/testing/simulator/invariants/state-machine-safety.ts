import { crc32cParts } from "../../../platform/base/crc32c.js";
import type { RaftNode, SnapshotPoint } from "../probes/raft-node.js";
import { AppliedMetadata } from "../probes/applied-metadata.js";
import { type Invariant } from "./invariant.js";

const END = 0xffffffff;
const HEAD_BYTES = 28;

/** Checks the metadata feed, snapshots, and the applied metadata of controllers and brokers. */
export const stateMachineSafety: Invariant = {
  name: "state-machine-safety",
  source: "Raft figure 3",
  says: "The metadata at a position is the same on every node, and is the result of applying the committed entries.",
  only: "raft",
  watch(run, { raft, metadata, controllers }, violate) {
    const images = new AppliedMetadata(metadata, violate);
    metadata.onBroken.on(({ position, text }) => violate(`committed entry ${position} cannot be applied: ${text}`));
    controllers.onFed.on(({ by, position, bytes }) => {
      const committed = metadata.payloadAt(position);
      if (
        bytes !== null &&
        committed !== undefined &&
        !Buffer.from(committed.buffer, committed.byteOffset, committed.length).equals(bytes)
      )
        violate(`node ${by} sends a batch at ${position} on the metadata feed that differs from the committed one`);
    });
    /** Snapshots of entries that are not announced as committed yet. */
    let early: { readonly node: RaftNode; readonly point: SnapshotPoint }[] = [];
    const judge = ({ node, point }: (typeof early)[number]) => {
      if (run.isDamaged(node.id)) return;
      if (point.index > raft.committedEnd) return void early.push({ node, point });
      let position = point.index;
      while (position > 0 && raft.committed[position]?.kind !== 1) position--;
      const sum = images.sumAt(position);
      if (sum === null) return;
      const blocks = blocksOf(point.content.peekDurable());
      if (blocks === null) return; // corrupt: must be detected when it is loaded
      if (crc32cParts(blocks) !== sum)
        violate(`the snapshot of entry ${point.index} on node ${node.id} differs from the committed metadata`);
    };
    raft.onSnapshot.on(judge);
    return {
      scan() {
        const due = early;
        early = [];
        due.forEach(judge);
        images.scan(run.cluster.nodes);
      },
    };
  },
};

/** The state machine's blocks of a snapshot file; null if it is incomplete. */
function blocksOf(bytes: Buffer): readonly Uint8Array[] | null {
  if (bytes.length < HEAD_BYTES) return null;
  let at = HEAD_BYTES + bytes.readUInt32BE(24) + 4;
  const blocks: Uint8Array[] = [];
  while (at + 4 <= bytes.length) {
    const length = bytes.readUInt32BE(at);
    if (length === END) return blocks;
    if (at + 8 + length > bytes.length) return null;
    blocks.push(bytes.subarray(at + 4, at + 4 + length));
    at += 8 + length;
  }
  return null;
}
