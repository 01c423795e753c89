/** Explains, for people, why the quorum has no leader and what this node waits for. */
import { missingNodesText, NO_CLUSTER_YET, type MissingNode } from "../../platform/world/missing-nodes.js";
import type { Electorate } from "./quorum.js";
import type { Seen } from "./status.js";

/** All expected nodes are connected, and their disks are empty. */
const NO_KNOWN_CLUSTER =
  'no node that it reaches belongs to one. If the cluster is new, start it with kontiki.quorum.found=true; if it is not, its metadata was on a disk that is missing: give a node that disk back, or see "kontiki quorum recover"';

/** @returns null while there is a leader */
export function missingLeaderReason({ raft, identity, config, refusal, heard, absent }: Seen): string | null {
  const { peers, mayBootstrap = true } = config;
  if (raft === null) {
    if (refusal !== null) return `${NO_CLUSTER_YET}: ${refusal}`;
    const founder = Math.min(...peers.map(({ id }) => id));
    const missing = peers.filter(
      ({ id }) => id !== identity.nodeId && (!heard.has(id) || (id === founder && absent.some((one) => one.id === id))),
    );
    const waiting = missing.map(
      (peer): MissingNode => absent.find(({ id }) => id === peer.id) ?? { id: peer.id, address: peer, end: null },
    );
    if (!mayBootstrap)
      return `there is no cluster here yet, and this node may not found one (kontiki.quorum.found is false): ${waiting.length > 0 ? `it joins the one that is there; waiting for ${missingNodesText(waiting)}` : NO_KNOWN_CLUSTER}`;
    if (waiting.length > 0)
      return `${NO_CLUSTER_YET}: it is founded once all ${peers.length} voters have met; waiting for ${missingNodesText(waiting)}`;
    return `${NO_CLUSTER_YET}: node ${founder} is founding it`;
  }
  if (raft.leader !== null) return null;
  const { count, missing } = electorateOf({ raft, config, absent });
  const present = count - missing.length;
  const needed = Math.floor(count / 2) + 1;
  if (present >= needed)
    return `the metadata quorum has no leader: an election is under way among ${present} of ${count} voters`;
  return `the metadata quorum has no leader: ${needed} of ${count} voters are needed, and ${present} can be reached; waiting for ${missingNodesText(missing)}`;
}

export function electorateOf({
  raft,
  config: { peers },
  absent,
}: Pick<Seen, "raft" | "config" | "absent">): Electorate {
  const voters = raft?.log.members.voters ?? [];
  const electing: readonly { readonly id: number }[] = voters.length > 0 ? voters : peers; // before a new node has fetched the log
  return {
    count: electing.length,
    missing: absent.filter(({ id }) => electing.some((one) => one.id === id)),
    isFounded: raft !== null,
  };
}
