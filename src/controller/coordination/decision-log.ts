/** Where decisions are committed: the log of our own quorum (controller/quorum/machine.ts), or the nodes of ZooKeeper (zookeeper/coordination/znode-log.ts). */
import type { NodeId } from "../../platform/base/ids.js";
import type { ClusterImage } from "../metadata/cluster-image.js";
import type { Decision } from "./decide/context.js";

export interface DecisionLog {
  /** Committed. */
  readonly image: ClusterImage;
  /** With what is decided and not committed yet: the image to decide on. Null while this controller is not the active one. */
  readonly newest: ClusterImage | null;
  readonly standing: { readonly leader: NodeId | null };
  /** Decides on the newest image; resolves when that, and all that was decided before, is committed, or cannot be known to be. */
  decide<Reply>(decision: (image: ClusterImage) => Decision<Reply>): Promise<Outcome<Reply>>;
}

export type Outcome<Reply> =
  | { readonly ok: true; readonly reply: Reply; readonly position: bigint }
  | { readonly ok: false; readonly leader: NodeId | null; readonly unknown: boolean };
