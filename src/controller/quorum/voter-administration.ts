/**
 * Adds and removes voters on an operator's request (KIP-853), and describes the quorum. A command is translated into a
 * sequence of membership changes, which the quorum validates. Temporary obstacles are retried until the command's
 * deadline.
 *
 *     add      non-member ──▶ learner ──caught up──▶ voter
 *     remove   leader ──transfers leadership──▶ voter ──▶ learner
 */
import { NO_UUID, type NodeId } from "../../platform/base/branded-id-types.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import type { Quorum, QuorumStatus, VoterChange, MemberStatus } from "../raft/quorum-interfaces.js";
import type { World } from "../../platform/world/world.js";
import type { VoterCommand, QuorumMember } from "../coordination/quorum-administration.js";
import {
  isNodeId,
  type ControllerResponse,
  type ControllerAddress,
} from "../coordination/broker-controller-messages.js";

const POLL_MS = 50;
/** A learner that has not responded for this long may be removed. */
export const GONE_MS = 10_000;
const UUID = /^[A-Za-z0-9_-]{22}$/;
const HOST = /^[A-Za-z0-9._:-]{1,253}$/;

export type NextStep = { readonly change: VoterChange } | { readonly error: ErrorName; readonly message: string };

/** @param introduced whether this command has already added the node as a learner */
export function nextStep(
  { clusterId, voters, learners }: QuorumStatus,
  command: VoterCommand,
  introduced: boolean,
  wallMs: number,
): NextStep {
  const { id, directoryId } = command.voter;
  const reject = (error: ErrorName, message: string): NextStep => ({ error, message });
  if (command.clusterId !== null && command.clusterId !== clusterId)
    return reject("INCONSISTENT_CLUSTER_ID", `this is cluster ${clusterId}, not ${command.clusterId}`);
  if (!isMember(id, directoryId))
    return reject(
      "INVALID_REQUEST",
      "a voter must be identified by its node id and the directory.id of its metadata directory",
    );
  const votes = voters.some((voter) => voter.id === id);
  const learner = learners.find((member) => member.id === id);
  if (command.kind === "remove-voter") {
    if (votes && voters.length === 1)
      return reject("INVALID_REQUEST", `node ${id} is the last voter: add another voter first`);
    // A removed voter becomes a learner. Repeating the command after the node has shut down removes the learner too.
    const isGone = !votes && learner?.directoryId === directoryId && wallMs - learner.lastContactMs > GONE_MS;
    return { change: { kind: isGone ? "remove-learner" : "remove-voter", id, directoryId } };
  }
  const { host, port } = command.voter;
  if (typeof host !== "string" || !HOST.test(host) || !Number.isInteger(port) || port < 1 || port > 65_535)
    return reject("INVALID_REQUEST", "invalid controller address: specify a host name or IP address, and a port");
  // For an existing voter, the quorum rejects this change once its promotion is committed.
  if (votes || learner?.directoryId === directoryId) return { change: { kind: "promote", id, directoryId } };
  // The learner was added with a wrong directory id, and has since connected with its real one.
  if (introduced)
    return reject(
      "INVALID_REQUEST",
      `node ${id} has directory id ${learner?.directoryId ?? "unknown"}, not ${directoryId}`,
    );
  return { change: { kind: "add-learner", member: { id, directoryId, host, port } } };
}

function isMember(id: unknown, directoryId: unknown): boolean {
  return isNodeId(id) && typeof directoryId === "string" && UUID.test(directoryId) && directoryId !== NO_UUID;
}

export async function changeVoters(
  world: World,
  quorum: Quorum | null,
  command: VoterCommand,
): Promise<ControllerResponse> {
  const { clock, logger } = world;
  const deadline = clock.nowMs() + command.withinMs;
  const say = (error: ErrorName, message: string | null): ControllerResponse => ({
    kind: "admin",
    reply: { error: error === "NONE" ? null : error, message, results: [] },
    position: 0n,
  });
  for (let [introduced, handedOver] = [false, false]; quorum !== null;) {
    const status = quorum.status();
    const step = nextStep(status, command, introduced, clock.wallMs());
    if ("error" in step) return say(step.error, step.message);
    const { change } = step;
    if (change.kind === "remove-voter" && !handedOver && handsOverFirst(status, change, clock.wallMs())) {
      handedOver = true;
      if (await quorum.transferLeadership()) break; // the caller is redirected to the successor before its session ends
      continue;
    }
    const changing = quorum.changeVoters(change);
    if (
      change.kind === "promote" &&
      command.kind === "add-voter" &&
      !command.whenCommitted &&
      quorum.status().voters.some((voter) => voter.id === change.id)
    ) {
      world.own(changing, "adding a voter"); // the caller waits only for the append, not for the commit
      return say("NONE", null);
    }
    const result = await changing;
    if (result.ok) {
      introduced = change.kind === "add-learner";
      if (introduced) continue;
      logger.info(
        {
          event: change.kind === "promote" ? "voter-added" : "voter-removed",
          node: command.voter.id,
          directory: command.voter.directoryId,
        },
        change.kind === "promote" ? "voter added by an administrator" : "voter removed by an administrator",
      );
      return say("NONE", null);
    }
    if (result.error === "not-leader") break;
    if (result.error === "unknown")
      return say(
        "REQUEST_TIMED_OUT",
        "the quorum leader changed before the voter change was confirmed: check the current voters, and retry if necessary",
      );
    if (result.error === "invalid" && (await quorum.readIndex()).ok) {
      // This node is still the leader and no change is in progress, so the error is based on the current voters.
      const votes = quorum.status().voters.some((voter) => voter.id === command.voter.id);
      return say(
        command.kind === "remove-voter" ? "VOTER_NOT_FOUND" : votes ? "DUPLICATE_VOTER" : "INVALID_REQUEST",
        result.message,
      );
    }
    if (clock.nowMs() >= deadline) {
      return say(
        "REQUEST_TIMED_OUT",
        `${result.message}. ${change.kind === "promote" ? "Check that the node is running with that directory id and can reach the other controllers" : "Wait until the other voters have caught up"}, then retry`,
      );
    }
    await clock.sleep(POLL_MS);
  }
  return notActive(quorum, quorum?.status().leader ?? null);
}

const IN_STEP_MS = 1_000;

/**
 * Whether the leader should transfer leadership before it is removed. A transfer takes one round trip, whereas a leader
 * that removes itself must commit the removal before an election can start. A majority of the other voters must be
 * caught up, or else the removal would be rejected.
 */
export function handsOverFirst(
  { nodeId, directoryId, leader, voters }: QuorumStatus,
  voter: { readonly id: NodeId; readonly directoryId: string },
  wallMs: number,
): boolean {
  if (
    leader !== nodeId ||
    voter.id !== nodeId ||
    voter.directoryId !== directoryId ||
    !voters.some((voter) => voter.id === nodeId)
  )
    return false;
  const others = voters.filter((voter) => voter.id !== nodeId);
  return others.filter((voter) => wallMs - voter.lastCaughtUpMs < IN_STEP_MS).length * 2 > others.length;
}

// The remaining functions describe the quorum, for operators and for brokers that search for the active controller.

export function describeQuorum(quorum: Quorum | null): ControllerResponse {
  const status = quorum?.status();
  if (status === undefined || status.leader === null) return notActive(quorum, null);
  const member = (peer: MemberStatus): QuorumMember => ({
    id: peer.id,
    directoryId: peer.directoryId,
    logEnd: BigInt(peer.reportedIndex + 1),
    lastFetchMs: peer.lastContactMs,
    // A member whose connection broke may have lost its disk since, so it must not appear to be in sync.
    lastCaughtUpMs: peer.disconnected === true ? -1 : peer.lastCaughtUpMs,
    host: peer.host,
    port: peer.port,
  });
  // Between the two changes that replace a voter's disk, the quorum would otherwise look smaller and complete.
  const replaced = status.learners.flatMap(({ id, replaces, host, port }): readonly QuorumMember[] =>
    replaces === undefined || status.voters.some((voter) => voter.id === id)
      ? []
      : [{ id, directoryId: replaces, logEnd: 0n, lastFetchMs: -1, lastCaughtUpMs: -1, host, port }],
  );
  return {
    kind: "describe-quorum",
    quorum: {
      ok: true,
      leader: status.leader,
      term: status.term,
      highWatermark: BigInt(status.commitIndex + 1),
      voters: [...status.voters.map(member), ...replaced],
      observers: status.learners.map(member),
    },
  };
}

/** Builds the redirect response of an inactive controller. @param leader null if unknown */
export function notActive(quorum: Quorum | null, leader: NodeId | null): ControllerResponse {
  const status = quorum?.status();
  const found = status?.voters.find((voter) => voter.id === leader);
  const awaits = leader === null ? (status?.awaits ?? null) : null;
  const controllers = (status?.voters ?? []).map(({ id, host, port }): ControllerAddress => ({ id, host, port }));
  return {
    kind: "not-active",
    leader,
    ...(found === undefined ? {} : { at: { host: found.host, port: found.port } }),
    ...(awaits === null ? {} : { awaits }),
    ...(controllers.length === 0 ? {} : { controllers }),
  };
}
