/**
 * Updates all partitions of a broker in blocks. Each block is committed before the next, which lets other work run. A
 * deposed controller stops, and its successor starts over; partitions that are already updated produce no records.
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { World } from "../../../platform/world/world.js";
import type { fenceBlock } from "../decide/broker-lifecycle-records.js";
import type { DecideContext } from "../decide/context.js";
import { START, type Block, type Cursor } from "../decide/partition-change.js";
import type { DecisionLog } from "../metadata-storage-interface.js";

/** The retry delay for a block that was rejected because too many records are uncommitted. */
const BUSY_MS = 20;

export interface WalkParts {
  readonly world: World;
  readonly log: DecisionLog;
  readonly context: DecideContext;
  /** The maximum number of partitions to update in one metadata batch. */
  readonly blockPartitions: number;
}

export type Moved =
  /** `position` is the position of the last batch, or null if no partition changed. */
  { readonly ok: true; readonly position: bigint | null } | { readonly ok: false };

/**
 * @param leads whether this controller has remained active since the update began
 * @param onBlock called with the position of each committed block
 */
export async function walkPartitions(
  { world, log, context, blockPartitions }: WalkParts,
  id: NodeId,
  leads: () => boolean,
  step: typeof fenceBlock,
  onBlock: (position: bigint) => void = () => undefined,
): Promise<Moved> {
  let position: bigint | null = null;
  for (let from: Cursor | null = START; from !== null;) {
    const image = log.newest;
    if (image === null || !leads()) return { ok: false };
    const block: Block = step(image, id, { from, limit: blockPartitions }, context);
    if (block.records.length > 0) {
      // Runs on the image from which `block` was computed.
      const outcome = await log.decide(() => ({ records: block.records, reply: null }));
      if (!outcome.ok && (outcome.unknown || !leads())) return { ok: false };
      if (!outcome.ok) {
        await world.clock.sleep(BUSY_MS);
        continue;
      }
      position = outcome.position;
      onBlock(position);
    } else if (block.next !== null) await world.clock.yield();
    from = block.next;
  }
  return { ok: true, position };
}
