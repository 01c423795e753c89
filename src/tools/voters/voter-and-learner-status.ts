/** Voters and learners of the metadata quorum: the state of each, and what an administrator can do about it. */
import { counted, thousands } from "../../platform/base/plurals.js";
import type { Quorum, QuorumReplica } from "../../client/admin/quorum.js";
import { adviserFor } from "../common/suggested-commands.js";

/** The format of `kontiki status --json` and `kontiki voters --json`. */
export interface QuorumInfo {
  readonly leader: number;
  readonly term: number;
  readonly committed: number;
  readonly members: readonly QuorumMember[];
}

export interface QuorumMember {
  readonly id: number;
  readonly directory: string;
  readonly role: "leader" | "voter" | "learner";
  readonly end: number;
  /** Entries behind the leader. */
  readonly lag: number;
  /** Null if the member has not caught up since the leader's election, or since its connection broke. */
  readonly caughtUpMsAgo: number | null;
  /** The time since the member's last request to the leader, or null if there was none since the election. */
  readonly silentMs: number | null;
  /**
   * - in-step: has all committed entries
   * - catches-up: lacks some committed entries
   * - returns: a voter with a new disk, which regains its vote automatically
   * - gone: has stopped contacting the leader
   */
  readonly state: "in-step" | "catches-up" | "returns" | "gone";
}

/** Members send several requests a second: one that is silent for longer is down, or restarting. */
const QUIET_MS = 1_000;
/** A member without contact for this long is considered down rather than restarting. */
const SILENT_MS = 5_000;
/** A member that was caught up within this time counts as in sync. */
const IN_STEP_MS = 2_000;
/** Longer than an election takes. */
const LATE_MS = 10_000;

export const entries = (count: number): string => (count === 1 ? "1 entry" : `${thousands(count)} entries`);

export function describeMembers({ leader, term, committed, voters, observers }: Quorum): QuorumInfo {
  const own = voters.find(({ id }) => id === leader);
  // All times are by the leader's clock.
  const nowMs = Math.max(
    ...(own === undefined ? [...voters, ...observers] : [own]).map(({ lastFetchMs }) => lastFetchMs ?? -1),
  );
  const agoMs = (atMs: number | null) => (atMs === null ? null : Math.max(0, nowMs - atMs));
  const member = ({ id, directory, end, lastFetchMs, lastCaughtUpMs }: QuorumReplica, votes: boolean): QuorumMember => {
    const [silentMs, caughtUpMsAgo] = [agoMs(lastFetchMs), agoMs(lastCaughtUpMs)];
    const isLeader = votes && id === leader;
    const isReturning = !votes && voters.some((voter) => voter.id === id);
    const isGone = silentMs === null || silentMs > SILENT_MS;
    const isInStep = caughtUpMsAgo !== null && caughtUpMsAgo < IN_STEP_MS;
    return {
      id,
      directory,
      role: isLeader ? "leader" : votes ? "voter" : "learner",
      end,
      lag: Math.max(0, (own?.end ?? committed) - end),
      caughtUpMsAgo,
      silentMs,
      state: isLeader ? "in-step" : isGone ? "gone" : isReturning ? "returns" : isInStep ? "in-step" : "catches-up",
    };
  };
  const members = [
    ...voters.map((voter) => member(voter, true)),
    ...observers.map((learner) => member(learner, false)),
  ];
  members.sort((a, b) => a.id - b.id || Number(a.role === "learner") - Number(b.role === "learner"));
  return { leader, term, committed, members };
}

export type MemberProgress = Pick<QuorumMember, "lag" | "caughtUpMsAgo"> & Partial<Pick<QuorumMember, "silentMs">>;

/** Whether the member is disconnected, or has been lagging for longer than an election takes. */
export function isBehind({ lag, caughtUpMsAgo, silentMs = null }: MemberProgress): boolean {
  // Older versions of DescribeQuorum report neither time.
  return caughtUpMsAgo === null ? lag > 0 || silentMs !== null : caughtUpMsAgo > LATE_MS;
}

/** Describes the lagging voters. With one more failure, the quorum may lose its majority. */
export function laggingVoters({ members }: Pick<QuorumInfo, "members">): readonly string[] {
  return members.flatMap((member) => {
    if (member.state === "returns") return [`node ${member.id} has a new disk, and does not vote yet`];
    const isReplaced = members.some(({ id, state }) => id === member.id && state === "returns");
    if (member.role !== "voter" || isReplaced || !isBehind(member)) return [];
    return [
      member.caughtUpMsAgo === null
        ? `voter ${member.id} is not replicating the metadata log`
        : `voter ${member.id} has not caught up with the quorum leader for ${counted(Math.round(member.caughtUpMsAgo / 1000), "second")}`,
    ];
  });
}

export function activityText({ role, state, lag, silentMs }: QuorumMember): string {
  switch (state) {
    case "gone":
      return silentMs === null ? "gone" : `gone for ${counted(Math.round(silentMs / 1_000), "second")}`;
    case "returns":
      return "rejoined with a different disk, becomes a voter again once it has caught up";
    case "catches-up":
      return silentMs !== null && silentMs > QUIET_MS
        ? `no contact for ${counted(Math.round(silentMs / 1_000), "second")}`
        : `catching up: ${entries(lag)} behind`;
    case "in-step":
      return role === "leader" ? "leads" : role === "voter" ? "votes" : "follows as a learner";
  }
}

/** How many more voters may fail before the quorum loses its majority. Negative if it already has. */
export function tolerableFailures(members: readonly QuorumMember[]): number {
  const voters = members.filter((member) => member.role !== "learner");
  return voters.filter((member) => member.state === "in-step").length - (Math.floor(voters.length / 2) + 1);
}

/** The state of the quorum, then a line for each member that needs attention. */
export function summarize(members: readonly QuorumMember[]): readonly string[] {
  const voters = members.filter((member) => member.role !== "learner");
  const spare = tolerableFailures(members);
  const away = voters.filter((member) => member.state !== "in-step");
  const may = spare > 0 ? `${spare} more may fail` : "if one more fails, metadata cannot change";
  return [
    away.length === 0
      ? `${counted(voters.length, "voter")} in sync: ${spare > 0 ? `${spare} may fail` : "none may fail"}`
      : `${voters.length - away.length} of ${counted(voters.length, "voter")} in sync: ${may}`,
    ...voters
      .filter(
        ({ id, state }) =>
          state === "gone" && !members.some((member) => member.id === id && member.state === "returns"),
      )
      .map(
        ({ id }) =>
          `voter ${id} is unreachable: start it again (with an empty disk if its disk is lost), or remove it with "kontiki voters remove ${id}"`,
      ),
    ...learnerNotes(members),
  ];
}

/** Why each learner has no vote, and how it gets one. */
export function learnerNotes(members: readonly QuorumMember[], { offer } = adviserFor(null)): readonly string[] {
  // A voter that has briefly run on another disk leaves such a learner behind. Removing that id would remove the voter.
  const isFormerDisk = ({ id, state }: QuorumMember) =>
    state === "gone" && members.some((member) => member.id === id && member.role !== "learner");
  return members
    .filter((member) => member.role === "learner" && !isFormerDisk(member))
    .map(({ id, directory, state, lag }) => {
      const behind = lag > 0 ? `, and is ${entries(lag)} behind` : "";
      switch (state) {
        case "returns": {
          const before = members.find((member) => member.id === id && member.role !== "learner")?.directory;
          return `node ${id} rejoined with a different disk (${directory}, previously ${before}): it is a learner and does not vote${behind}; it becomes a voter again automatically once it has caught up. If the old disk still exists, start the node with the old disk`;
        }
        case "catches-up":
          return `node ${id} is joining: it is ${entries(lag)} behind`;
        case "gone":
          return `node ${id} is not a voter and is not replicating the metadata log: start it, or remove it with ${offer(`kontiki voters remove ${id}`)} if it is permanently lost`;
        case "in-step":
          return `node ${id} replicates the metadata log as a learner: ${offer(`kontiki voters add ${id}`)} makes it a voter`;
      }
    });
}
