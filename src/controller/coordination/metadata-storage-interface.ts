/**
 * The storage to which the controller commits metadata records: the Raft log
 * (controller/quorum/metadata-state-machine.ts), or znodes (zookeeper/coordination/znode-log.ts).
 */
import type { NodeId } from "../../platform/base/branded-id-types.js";
import type { ClusterImage } from "../metadata/image-implementation.js";
import type { Decision } from "./decide/context.js";

export interface DecisionLog {
  /** The committed metadata. */
  readonly image: ClusterImage;
  /** The image including uncommitted records, on which decisions are based. Null unless this controller is active. */
  readonly newest: ClusterImage | null;
  readonly standing: { readonly leader: NodeId | null };
  /**
   * Runs `decision` on the newest image and appends its records. Resolves once they and all earlier records are
   * committed, or once the commit can no longer be confirmed.
   */
  decide<Reply>(decision: (image: ClusterImage) => Decision<Reply>): Promise<Outcome<Reply>>;
}

export type Outcome<Reply> =
  | { readonly ok: true; readonly reply: Reply; readonly position: bigint }
  /** `message` replaces the explanation that the active controller has changed. */
  | { readonly ok: false; readonly leader: NodeId | null; readonly unknown: boolean; readonly message?: string };
