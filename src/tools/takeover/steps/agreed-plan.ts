/** A plan together with the inputs that it was computed from. Every node stores it before building. */
import { createHash } from "node:crypto";
import { uuidFromBytes, type NodeId, type Uuid } from "../../../platform/base/branded-id-types.js";
import type { TakeoverPlan, Voter } from "../types.js";

export interface Agreement {
  /** Random for each plan. Directory ids are derived from it, so they identify the plan that created a cluster. */
  readonly id: Uuid;
  /**
   * Higher than in any earlier plan that a participant knows. Also above the wall-clock time, because a rollback
   * deletes plans.
   */
  readonly attempt: number;
  readonly founder: NodeId;
  /** Includes excluded voters. */
  readonly voters: readonly Voter[];
  /** The participants, sorted by id. The plan is stale if the digest of any node's scan has changed. */
  readonly nodes: readonly Participant[];
  readonly plan: TakeoverPlan;
}

export interface Participant {
  readonly id: NodeId;
  readonly digest: string;
}

/** Whether the plan was computed from exactly these nodes in their current state. */
export function isDecidedOn({ nodes }: Agreement, present: readonly Participant[]): boolean {
  const isPresent = ({ id, digest }: Participant) => present.some((node) => node.id === id && node.digest === digest);
  return nodes.length === present.length && nodes.every(isPresent);
}

/** @param directory the directory's index in `log.dirs`, or "quorum" */
export function directoryIdOf(agreementId: Uuid, node: NodeId, directory: number | "quorum"): Uuid {
  const bytes = createHash("sha256").update(`${agreementId}/${node}/${directory}`).digest().subarray(0, 16);
  bytes[0] = (bytes.readUInt8(0) & 0x7f) | 0x01; // like a random id: not reserved, and no leading dash
  return uuidFromBytes(bytes);
}

/** The voter with the lowest id that is not left out. */
export function founderOf(voters: readonly Voter[], without: readonly NodeId[]): Voter | null {
  return voters.filter(({ id }) => !without.includes(id)).sort((a, b) => a.id - b.id)[0] ?? null;
}
