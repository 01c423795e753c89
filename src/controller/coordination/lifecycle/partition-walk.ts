/**
 * Carries out walks over all partitions of a broker block by block: each block is decided, committed, and others have their turn before the next. A leader that is deposed
 * stops where it is, and the next one starts over: what is done already takes no records.
 */
import type { NodeId } from "../../../platform/base/ids.js";
import type { World } from "../../../platform/world/world.js";
import type { fenceBlock } from "../decide/brokers.js";
import type { DecideContext } from "../decide/context.js";
import { START, type Block, type Cursor } from "../decide/partition-change.js";
import type { DecisionLog } from "../decision-log.js";

/** How soon a block is proposed again when too much waits to be committed. */
const BUSY_MS = 20;

export interface WalkParts {
  readonly world: World;
  readonly log: DecisionLog;
  readonly context: DecideContext;
  /** Partitions that are decided at once. */
  readonly blockPartitions: number;
}

export type Moved =
  /** `position` of the last batch; null when nothing had to be done. */
  { readonly ok: true; readonly position: bigint | null } | { readonly ok: false };

/**
 * @param leads whether this controller still leads as it did when the walk began
 * @param onBlock gets the position of each block once it is committed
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
      const outcome = await log.decide(() => ({ records: block.records, reply: null })); // decided on this very image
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
