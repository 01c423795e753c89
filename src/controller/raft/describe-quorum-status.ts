/** This node's view of the quorum as plain data, including an explanation if there is no leader. */
import { nodeId, type NodeId } from "../../platform/base/branded-id-types.js";
import { type MissingNode, missingNodesText } from "../../platform/world/unreachable-nodes-message.js";
import {
  NO_CLUSTER_PREFIX,
  NO_CLUSTER_YET,
  QUORUM_PREFIX,
  WAITING_FOR,
} from "../../platform/base/stable-error-message-phrases.js";
import type { RaftState } from "./core/raft-state.js";
import type { Identity } from "./store/meta-properties.js";
import { isLearner, isVoter } from "./membership-codec-and-majority.js";
import type { MemberStatus, QuorumConfig, QuorumStatus, Electorate } from "./quorum-interfaces.js";
import { memberKey, type Index, type Member, type MemberKey } from "./types.js";
import type { Hello } from "./wire.js";

export interface Seen {
  readonly raft: RaftState | null;
  readonly identity: Identity;
  readonly config: Pick<QuorumConfig, "peers" | "controllerAt" | "mayBootstrap" | "reads">;
  readonly applied: Index;
  /** Why no cluster can be bootstrapped or joined. */
  readonly bootstrapConflict: string | null;
  readonly absent: readonly MissingNode[];
  readonly heard: ReadonlyMap<NodeId, Hello>;
  /** Members whose processes have ended. */
  readonly gone: ReadonlySet<MemberKey>;
  readonly nowMs: number;
  readonly wallMs: number;
}

export function describeQuorum(seen: Seen): QuorumStatus {
  const { raft } = seen;
  const { clusterId, nodeId, directoryId } = seen.identity;
  const awaits = missingLeaderReason(seen);
  const common = { clusterId, nodeId, directoryId, notes: notesOf(seen, awaits), awaits };
  if (raft === null) {
    return {
      ...common,
      role: "founding",
      standing: "none",
      isMembershipCommitted: false,
      term: 0,
      leader: null,
      commitIndex: 0,
      appliedIndex: 0,
      lastIndex: 0,
      logStart: 1,
      voters: [],
      learners: [],
      repairing: false,
      electorate: electorateOf(seen),
    };
  }
  const { members } = raft.log;
  return {
    ...common,
    role: raft.role.name === "prospective" ? "candidate" : raft.role.name,
    standing: isVoter(members, raft.key) ? "voter" : isLearner(members, raft.key) ? "learner" : "none",
    isMembershipCommitted: raft.log.membersIndex <= raft.commit,
    term: raft.term,
    leader: idOf(raft.leader),
    commitIndex: raft.commit,
    appliedIndex: seen.applied,
    lastIndex: raft.log.last.index,
    logStart: raft.log.base.index + 1,
    voters: members.voters.map((voter) => memberStatus(raft, voter, seen)),
    learners: members.learners.map((learner) => memberStatus(raft, learner, seen)),
    repairing: raft.repair !== null,
    behindMs: raft.role.name === "leader" ? 0 : seen.nowMs - raft.caughtUpMs,
    ...(raft.leader === null ? { electorate: electorateOf(seen) } : {}),
  };
}

function memberStatus(raft: RaftState, member: Member, { nowMs, wallMs, config, heard, gone }: Seen): MemberStatus {
  const { id, directoryId, host, port, replaces } = member;
  const own = memberKey(member) === raft.key;
  const progress = raft.role.name === "leader" ? raft.role.progress.get(memberKey(member)) : undefined;
  const reads = own ? config.reads : heard.get(id)?.reads;
  const wall = (atMs: number | undefined) =>
    own ? wallMs : atMs === undefined || atMs === -Infinity ? -1 : Math.round(wallMs - (nowMs - atMs));
  return {
    id,
    directoryId,
    host,
    port,
    ...(replaces === undefined ? {} : { replaces }),
    matchIndex: own ? raft.writing.durable : (progress?.match ?? 0),
    reportedIndex: own ? raft.writing.durable : (progress?.reported ?? 0),
    lastContactMs: wall(progress?.heardMs),
    lastSignMs: wall(progress?.lastContactMs),
    lastCaughtUpMs: wall(progress?.caughtUpMs),
    ...(reads === undefined || reads === 0 ? {} : { reads }),
    ...(progress?.state === "lost" ? { disconnected: true } : {}),
    ...(gone.has(memberKey(member)) ? { gone: true } : {}),
  };
}

function notesOf(
  { raft, config: { peers, controllerAt }, heard, identity }: Seen,
  awaits: string | null,
): readonly string[] {
  if (raft === null) return awaits === null ? [] : [awaits];
  const notes: string[] = [];
  const { voters, learners } = raft.log.members;
  if (raft.repair !== null)
    notes.push(
      "this node's metadata log is corrupt or an older copy: the node does not vote until it has fetched the entries that may be missing",
    );
  if (raft.stalled) notes.push("the disk of this node has stalled");
  for (const learner of learners) {
    if (learner.replaces !== undefined)
      notes.push(
        `node ${learner.id} rejoined with a different disk (${learner.directoryId}, previously ${learner.replaces}): it is a non-voting learner, and is promoted to voter automatically once it has caught up`,
      );
  }
  if (voters.length > 0 && controllerAt === undefined) {
    // With an address template, the voters are expected to differ from the configuration.
    const differing = [
      ...peers.filter((peer) => !voters.some((voter) => voter.id === peer.id)),
      ...voters.filter((voter) => !peers.some((peer) => peer.id === voter.id)),
    ];
    for (const { id } of differing)
      notes.push(
        `node ${id} ${voters.some((voter) => voter.id === id) ? "is a voter, but is not in controller.quorum.voters" : "is in controller.quorum.voters, but is not a voter"}`,
      );
  }
  for (const hello of heard.values()) {
    if (hello.clusterId !== "" && hello.clusterId !== identity.clusterId)
      notes.push(`node ${hello.nodeId} belongs to another cluster, ${hello.clusterId}`);
  }
  return notes;
}

export function idOf(key: MemberKey | null): NodeId | null {
  return key === null ? null : nodeId(Number(key.split("/")[0]));
}

/** The message for when all expected nodes are connected, but their disks are empty. */
const NO_KNOWN_CLUSTER =
  'no reachable node belongs to a cluster. For a new cluster, start with kontiki.quorum.found=true. For an existing cluster, the disk with its metadata is missing: reattach that disk to a node, or see "kontiki quorum recover"';

/** @returns null while there is a leader */
export function missingLeaderReason({ raft, identity, config, bootstrapConflict, heard, absent }: Seen): string | null {
  const { peers, mayBootstrap = true } = config;
  if (raft === null) {
    if (bootstrapConflict !== null) return `${NO_CLUSTER_YET}: ${bootstrapConflict}`;
    const founder = Math.min(...peers.map(({ id }) => id));
    const missing = peers.filter(
      ({ id }) =>
        id !== identity.nodeId && (!heard.has(id) || (id === founder && absent.some((node) => node.id === id))),
    );
    const waiting = missing.map(
      (peer): MissingNode => absent.find(({ id }) => id === peer.id) ?? { id: peer.id, address: peer, end: null },
    );
    if (!mayBootstrap)
      return `${NO_CLUSTER_PREFIX}on this node yet, and bootstrapping is disabled (kontiki.quorum.found is false): ${waiting.length > 0 ? `the node can only join an existing cluster; ${WAITING_FOR} ${missingNodesText(waiting)}` : NO_KNOWN_CLUSTER}`;
    if (waiting.length > 0)
      return `${NO_CLUSTER_YET}: bootstrapping requires all ${peers.length} voters to be connected; ${WAITING_FOR} ${missingNodesText(waiting)}`;
    return `${NO_CLUSTER_YET}: node ${founder} is bootstrapping it`;
  }
  if (raft.leader !== null) return null;
  const { count, missing } = electorateOf({ raft, config, absent });
  const present = count - missing.length;
  const needed = Math.floor(count / 2) + 1;
  const tooFew = (only: number) =>
    `${QUORUM_PREFIX}has no leader: ${needed} of ${count} voters are required, but only ${only}`;
  if (present < needed) return `${tooFew(present)} can be reached; ${WAITING_FOR} ${missingNodesText(missing)}`;
  // A node that joins has no log at first either, but only during its first run.
  if (raft.log.last.index === 0)
    return identity.starts > 1
      ? `${QUORUM_PREFIX}has no leader, and this node has no metadata log. If that persists, ${RECOVER}. If the log was renamed to quorum/log.damaged-N, first move it back to quorum/log`
      : `${QUORUM_PREFIX}has no leader, and this node has a new disk. If that persists, too few voters are running with their previous disks: start them, or ${RECOVER}`;
  const excluded = raft.log.members.voters.flatMap(({ id, directoryId }) => {
    if (missing.some((node) => node.id === id)) return [];
    const running = id === identity.nodeId ? identity : heard.get(id);
    if (running !== undefined && running.directoryId !== directoryId) return `node ${id} has a new disk`;
    return running === identity && raft.repair !== null ? `node ${id} has a corrupt or outdated metadata log` : [];
  });
  const able = present - excluded.length;
  if (able >= needed)
    return `${QUORUM_PREFIX}has no leader: an election is in progress among ${able} of ${count} voters`;
  const advice =
    able + missing.length >= needed
      ? `${WAITING_FOR} ${missingNodesText(missing)}`
      : `if that persists, reattach a voter's previous disk, or ${RECOVER}`;
  return `${tooFew(able)} can vote, because ${excluded.join(" and ")}; ${advice}`;
}

const RECOVER = 'stop all nodes and run "kontiki quorum recover" on a voter that has its log';

function electorateOf({ raft, config: { peers }, absent }: Pick<Seen, "raft" | "config" | "absent">): Electorate {
  const voters = raft?.log.members.voters ?? [];
  // A new node uses the expected peers until it has fetched the log.
  const electing: readonly { readonly id: number }[] = voters.length > 0 ? voters : peers;
  return {
    count: electing.length,
    missing: absent.filter(({ id }) => electing.some((voter) => voter.id === id)),
    isFounded: raft !== null,
  };
}
