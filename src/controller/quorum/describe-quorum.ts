/** The quorum as its members report it: to operators who ask, and to brokers that look for the active controller. */
import type { NodeId } from "../../platform/base/ids.js";
import type { QuorumMember } from "../coordination/quorum-administration.js";
import type { ControllerAddress, ControllerResponse } from "../coordination/wire.js";
import type { MemberStatus, Quorum } from "../raft/quorum.js";

export function describeQuorum(quorum: Quorum | null): ControllerResponse {
  const status = quorum?.status();
  if (status === undefined || status.leader === null) return notActive(quorum, null);
  const member = (one: MemberStatus): QuorumMember => ({
    id: one.id,
    directoryId: one.directoryId,
    logEnd: BigInt(one.reportedIndex + 1),
    lastFetchMs: one.lastContactMs,
    lastCaughtUpMs: one.lastCaughtUpMs,
    host: one.host,
    port: one.port,
  });
  return {
    kind: "describe-quorum",
    quorum: {
      ok: true,
      leader: status.leader,
      term: status.term,
      highWatermark: BigInt(status.commitIndex + 1),
      voters: status.voters.map(member),
      observers: status.learners.map(member),
    },
  };
}

/** The response of another than the active controller. @param leader null where none is known */
export function notActive(quorum: Quorum | null, leader: NodeId | null): ControllerResponse {
  const status = quorum?.status();
  const found = status?.voters.find((one) => one.id === leader);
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
