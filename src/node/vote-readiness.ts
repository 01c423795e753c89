/**
 * Tracks whether a node's controller has taken its place in the quorum since startup. Operators replace the next disk
 * once a node is ready, and two new disks without a vote would destroy a quorum of three permanently.
 */
import type { QuorumAdministration } from "../controller/coordination/quorum-administration.js";
import type { QuorumStatus } from "../controller/raft/quorum-interfaces.js";
import type { NodeId } from "../platform/base/branded-id-types.js";

/** The default of controller.quorum.fetch.timeout.ms in Kafka. */
export const BEHIND_MAX_MS = 2_000;
export const BEHIND = "this controller is behind the metadata quorum";
/** Shorter than the default probe timeout of one second. */
const DESCRIBE_MS = 500;

/** Returns why this controller does not vote yet, or null if it votes or only an operator may promote it. */
export function missingVote(status: QuorumStatus): string | null {
  const { directoryId, standing, learners, behindMs = Infinity } = status;
  if (status.awaits !== null) return status.awaits;
  // An outdated log may name this node as a voter although it has been replaced.
  if (behindMs >= BEHIND_MAX_MS) return BEHIND;
  if (status.repairing) return "this controller does not vote until its metadata log is repaired";
  if (standing === "none" || learners.some((one) => one.directoryId === directoryId && one.replaces !== undefined))
    return "this controller has a new disk, and does not vote yet";
  return status.isMembershipCommitted ? null : "a change of the voters is not committed yet";
}

export class VoteReadiness {
  /** Later lag does not count, because a broker serves clients without its local controller. */
  #isDone = false;

  /**
   * @param ask returns `missingVote` of the local controller
   * @param quorum the local broker's access to the quorum leader, or null on a controller-only node
   */
  constructor(
    readonly id: NodeId,
    readonly ask: () => Promise<string | null>,
    readonly quorum: Pick<QuorumAdministration, "describe"> | null,
  ) {}

  async awaits(): Promise<string | null> {
    if (this.#isDone) return null;
    const missing = await this.ask();
    if (missing !== null && !(await this.#isUnknownToLeader())) return missing;
    this.#isDone = true;
    return null;
  }

  /**
   * The leader ignores a new controller until its own configuration lists it. The operator may wait for this node to be
   * ready before restarting the leader with that configuration, and the quorum does not rely on this node.
   */
  async #isUnknownToLeader(): Promise<boolean> {
    const view = await this.quorum?.describe(DESCRIBE_MS);
    return view?.ok === true && ![...view.voters, ...view.observers].some(({ id }) => id === this.id);
  }
}
