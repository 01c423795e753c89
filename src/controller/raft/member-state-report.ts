/** A member's report of its own Raft state, for quorum diagrams. It is available even without a leader. */
import type { RaftRole, Span } from "../../protocol/reports/quorum-view-types.js";
import type { RaftState } from "./core/raft-state.js";
import { idOf } from "./describe-quorum-status.js";
import { NO_MEMBERS, type Index } from "./types.js";
import type { MemberReport } from "./quorum-interfaces.js";

/** The number of log entries that fit into a diagram. */
const NEWEST_ENTRIES = 24;

interface Running {
  readonly raft: RaftState;
  readonly appliedIndex: Index;
  readonly roles: { readonly changes: readonly Span[] };
}

const FOUNDING: MemberReport = {
  state: {
    role: "founding",
    term: 0,
    votedFor: null,
    leader: null,
    last: 0,
    terms: [],
    internal: [],
    commit: 0,
    applied: 0,
  },
  members: NO_MEMBERS,
  roles: [],
};

/** @param running null before this node belongs to a cluster */
export function memberReport(running: Running | null): MemberReport {
  if (running === null) return FOUNDING;
  const { raft, appliedIndex, roles } = running;
  const { log, term, commit } = raft;
  const last = log.last.index;
  const entries = log.slice(Math.max(log.base.index, last - NEWEST_ENTRIES) + 1, last + 1);
  const state = {
    role: roleOf(raft),
    term,
    votedFor: idOf(raft.votedFor),
    leader: idOf(raft.leader),
    last,
    terms: entries.map((one) => one.term),
    internal: entries.filter((one) => one.kind !== "data").map((one) => one.index),
    commit,
    applied: appliedIndex,
  };
  return { state, members: log.members, roles: roles.changes };
}

export function roleOf({ role }: RaftState): RaftRole {
  return role.name === "prospective" ? "pre-candidate" : role.name;
}
