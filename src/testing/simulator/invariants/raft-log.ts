/** Invariants of the Raft log's committed entries, applied state and snapshots. */
import type { Membership } from "../../../controller/raft/types.js";
import { crc32cParts } from "../../../platform/base/crc32c.js";
import { getOrInsert } from "../map-helpers.js";
import { AppliedMetadata } from "../probes/applied-metadata.js";
import type { RaftNode, SnapshotPoint, EntryFact, VoterKey } from "../probes/raft-files-probe.js";
import { isMajority } from "../probes/raft-probe.js";
import type { Invariant } from "./invariant.js";

export const logMatching: Invariant = {
  name: "log-matching",
  source: "Raft §5.3",
  says: "Logs that have an entry with the same index and term are identical up to it, on every disk.",
  only: "raft",
  watch(run, { raft }, violate) {
    raft.onConflict.on(({ node, known, text }) => {
      if (run.isCorrupt(node.id)) return;
      violate(`entry ${known.index} of term ${known.term} is different on node ${node.id}: ${text}`);
    });
  },
};

const END = 0xffffffff;
const HEAD_BYTES = 28;

/** Checks the metadata feed, snapshots, and the applied metadata of controllers and brokers. */
export const stateMachineSafety: Invariant = {
  name: "state-machine-safety",
  source: "Raft figure 3",
  says: "At any log position, every node has the same metadata, which is the result of applying the committed entries.",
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
    const check = ({ node, point }: (typeof early)[number]) => {
      if (run.isCorrupt(node.id)) return;
      if (point.index > raft.committedEnd) return void early.push({ node, point });
      let position = point.index;
      while (position > 0 && raft.committed[position]?.kind !== 1) position--;
      const sum = images.sumAt(position);
      if (sum === null) return;
      const blocks = blocksOf(point.content.peekDurable());
      if (blocks === null) return; // the snapshot is corrupt, which the node must detect when loading it
      if (crc32cParts(blocks) !== sum)
        violate(`the snapshot of entry ${point.index} on node ${node.id} differs from the committed metadata`);
    };
    raft.onSnapshot.on(check);
    return {
      scan() {
        const due = early;
        early = [];
        due.forEach(check);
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

/** A follower reports only entries that are on its disk. */
export const commitRule: Invariant = {
  name: "commit-rule",
  source: "Raft §5.4.2",
  says: "A leader commits an entry of its own term, and thereby all earlier entries, only after a majority of voters has flushed the entry to disk.",
  only: "raft",
  watch(run, { raft }, violate) {
    /** Term → follower → highest index that it has reported to the leader of that term. */
    const agreed = new Map<number, Map<VoterKey, number>>();
    /**
     * Whether the leader had already committed the entry in one of its earlier terms, without announcing the commit.
     */
    const committedBefore = (by: RaftNode, fact: EntryFact, members: Membership): boolean => {
      const reported = agreed.get(fact.term);
      return (
        raft.leaders.get(fact.term) === by.key &&
        isMajority(members, (key) =>
          key === by.key ? fact.durableOn.has(key) : (reported?.get(key) ?? 0) >= fact.index,
        )
      );
    };
    raft.onCommitAnnounced.on(({ by, term, index, fact }) => {
      const who = term === 0 ? `node ${by.id}, on the metadata feed,` : `${by.key ?? by.id}, leader of term ${term},`;
      if (fact === null) return violate(`${who} announces entry ${index} as committed, but it is on no disk`);
      // The newest membership in the log applies, even if it is uncommitted. But a leader may have counted the majority
      // before it appended that membership.
      const own = fact.inForce;
      const before = own === null ? null : (raft.membersBefore(own)?.members ?? null);
      const counted = [...raft.countedBy(fact, by.vote?.term ?? term), ...(before === null ? [] : [before])];
      if (term !== 0 && fact.term !== term && !counted.some((members) => committedBefore(by, fact, members))) {
        return violate(`${who} announces entry ${index} of term ${fact.term} as committed without one of its own term`);
      }
      if (counted.length === 0) return violate(`${who} announces entry ${index} as committed, but there are no voters`);
      if (!counted.some((members) => raft.isQuorumOf(members, fact)))
        violate(
          `${who} announces entry ${index} of term ${fact.term} as committed, but it is durable only on ${[...fact.durableOn].join(", ") || "no disk"}`,
        );
    });
    raft.onAppendResponse.on(({ node, key, message }) => {
      const match = message.four;
      const reported = getOrInsert(agreed, message.term, () => new Map());
      reported.set(key, Math.max(reported.get(key) ?? 0, match));
      if (match === 0 || run.isCorrupt(node.id) || match <= node.durableEnd) return;
      violate(`${key} reports its durable log up to ${match}, but it ends at ${node.durableEnd}`);
    });
  },
};

export const committedDurable: Invariant = {
  name: "committed-durable",
  source: "Raft §5.3",
  says: "If all nodes lost power at any moment, a majority of voters would still have every committed entry.",
  only: "raft",
  watch(run, { raft }, violate) {
    const check = (when: string) => {
      const fact = raft.committed[raft.committedEnd];
      if (fact === null || fact === undefined) return;
      const written = [raft.membersCommitted, ...[...raft.nodes.values()].map((node) => node.lastWritten?.inForce)];
      const known = [...written.map((entry) => entry?.members), ...raft.countedBy(fact, raft.newestTerm)];
      const keeps = (key: string, id: number) => {
        const node = raft.nodes.get(id);
        if (node === undefined || run.isCorrupt(id)) return node !== undefined;
        // Without earlier entries the log is useless.
        const fromTheStart = (node.firstDurable ?? 1) <= node.snapshotIndex + 1;
        return node.key === key && node.keeps(fact) && fromTheStart;
      };
      if (known.some((members) => members != null && isMajority(members, keeps))) return;
      const ends = [...raft.nodes.values()].map((node) => `node ${node.id} up to ${node.durableEnd}`).join(", ");
      violate(`${when}, committed entry ${fact.index} of term ${fact.term} is not on a majority of disks: ${ends}`);
    };
    let due: string | null = null;
    raft.onCommitAnnounced.on(({ index }) => (due = `when ${index} was committed`));
    raft.onCut.on(({ node }) => (due ??= `after node ${node.id} cut its log`));
    raft.onDiskInvalidated.on((node) => (due = `after the disk of node ${node.id} lost data`));
    return {
      onEvent() {
        if (due === null) return;
        const when = due;
        due = null;
        check(when);
      },
      scan: () => check("at a scan"),
    };
  },
};

export const noTruncationBelowCommit: Invariant = {
  name: "no-truncation-below-commit",
  source: "Raft §5.3; KAFKA-12460",
  says: "A node deletes a committed entry only after the entry is included in a snapshot on its disk. A leader never truncates entries of its own term.",
  only: "raft",
  watch(run, { raft, failedSyncs }, violate) {
    raft.onCut.on(({ node, facts }) => {
      if (run.isCorrupt(node.id)) return;
      const lost = facts.find((fact) => raft.committed[fact.index] === fact && node.snapshotIndex < fact.index);
      if (lost !== undefined)
        return violate(`node ${node.id} removes committed entry ${lost.index} of term ${lost.term} from its log`);
      const own = facts.find(
        (fact) =>
          raft.leaders.get(fact.term) === node.key &&
          node.vote?.term === fact.term &&
          node.snapshotIndex < fact.index &&
          node.entry(fact.index, "written") !== fact,
      );
      if (own !== undefined && !failedSyncs.mayLack(node.id))
        violate(`${node.key ?? node.id}, leader of term ${own.term}, removes its own entry ${own.index}`);
    });
  },
};

export const snapshots: Invariant = {
  name: "snapshots",
  source: "Raft §7",
  says: "A snapshot is flushed to disk before it is renamed to its final name. It contains only committed entries, is contiguous with the remaining log, and is never replaced by an older snapshot.",
  only: "raft",
  watch(run, { raft }, violate) {
    const newest = new Map<string, number>();
    raft.onSnapshot.on(({ node, point }) => {
      if (run.isCorrupt(node.id) || node.key === null) return;
      const { size, durableSize, dirtyPages } = point.content;
      if (size !== durableSize || dirtyPages > 0)
        return violate(
          `the snapshot of entry ${point.index} on node ${node.id} has its final name, but only ${durableSize} of its ${size} bytes are durable`,
        );
      const fact = raft.committed[point.index];
      if (fact === undefined) {
        // A leader knows that an entry is committed before it announces it.
        const own = raft.facts.of(point.index, point.term);
        const known = own?.inForce?.members;
        if (own === null || known == null || !raft.isQuorumOf(known, own))
          return violate(
            `node ${node.id} keeps a snapshot of entry ${point.index} of term ${point.term}, which is not committed`,
          );
      }
      if (fact != null && fact.term !== point.term)
        return violate(
          `node ${node.id} keeps a snapshot of entry ${point.index} of term ${point.term}, but the committed one is of term ${fact.term}`,
        );
      const before = newest.get(node.key) ?? 0;
      if (node.snapshotIndex < before)
        violate(`the newest snapshot of node ${node.id} goes back from entry ${before} to ${node.snapshotIndex}`);
      newest.set(node.key, Math.max(before, node.snapshotIndex));
    });
    return {
      scan() {
        for (const node of raft.nodes.values()) {
          if (run.isCorrupt(node.id)) continue;
          const first = node.firstDurable;
          if (first !== null && first > node.snapshotIndex + 1)
            violate(
              `the log of node ${node.id} begins at entry ${first}, but its newest snapshot ends at ${node.snapshotIndex}`,
            );
        }
      },
    };
  },
};
