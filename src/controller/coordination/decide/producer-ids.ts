/** Allocates producer ids to brokers in blocks, so that producers do not wait for the controller (KIP-730). */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import type { Decision } from "./context.js";

const BLOCK_IDS = 1000;

export interface ProducerIdBlock {
  readonly first: bigint;
  readonly count: number;
}

export function decideProducerIds(image: ClusterImage, broker: NodeId): Decision<ProducerIdBlock> {
  const first = image.nextProducerId;
  return {
    records: [{ kind: "producer-ids", next: first + BigInt(BLOCK_IDS), broker }],
    reply: { first, count: BLOCK_IDS },
  };
}
