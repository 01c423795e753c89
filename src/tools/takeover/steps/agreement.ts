/** A plan together with what it was decided on. Every node stores it before it builds. */
import { createHash } from "node:crypto";
import { uuidFromBytes, type NodeId, type Uuid } from "../../../platform/base/ids.js";
import type { TakeoverPlan, Voter } from "../types.js";

export interface Agreement {
  /** Drawn for each decision. The directory ids are derived from it, so they show which plan a cluster came from. */
  readonly id: Uuid;
  /** Higher than that of each earlier plan that one of its nodes knew, and than the wall clock: an undo forgets plans. */
  readonly attempt: number;
  readonly founder: NodeId;
  /** Also those that are left out. */
  readonly voters: readonly Voter[];
  /** Those that take part, by id. If the survey of one has another digest now, the plan is stale. */
  readonly nodes: readonly Participant[];
  readonly plan: TakeoverPlan;
}

export interface Participant {
  readonly id: NodeId;
  readonly digest: string;
}

/** Whether it was decided on exactly these nodes, as they are now. */
export function isDecidedOn({ nodes }: Agreement, present: readonly Participant[]): boolean {
  const isPresent = ({ id, digest }: Participant) => present.some((node) => node.id === id && node.digest === digest);
  return nodes.length === present.length && nodes.every(isPresent);
}

/** @param folder its place in `log.dirs`, or the quorum's */
export function directoryIdOf(agreementId: Uuid, node: NodeId, folder: number | "quorum"): Uuid {
  const bytes = createHash("sha256").update(`${agreementId}/${node}/${folder}`).digest().subarray(0, 16);
  bytes[0] = (bytes.readUInt8(0) & 0x7f) | 0x01; // as a drawn one, it is not reserved and begins with no dash
  return uuidFromBytes(bytes);
}

/** The voter with the lowest id that is not left out. */
export function founderOf(voters: readonly Voter[], without: readonly NodeId[]): Voter | null {
  return voters.filter(({ id }) => !without.includes(id)).sort((a, b) => a.id - b.id)[0] ?? null;
}
