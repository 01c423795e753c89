/** Recognizes a later manifest that replaces lost objects. Its end need not be higher than the row's. */
import type { TierRow } from "../../../controller/metadata/tier-table.js";
import { findLoss } from "../find-loss.js";
import { generationOf, type Manifest, type Span } from "../object-formats.js";
import type { RemoteLog } from "../remote-log.js";
import { unlessLost } from "./search-bucket.js";

/**
 * @returns the offset from which `later` has uploaded records again, or null unless the row has lost some of them
 *   below `logStart`, which the leader cannot upload itself. @throws ObjectStoreError
 */
export async function findRewrite(remote: RemoteLog, row: TierRow, logStart: number, later: Manifest) {
  const upTo = Math.min(row.end, logStart);
  if (upTo <= row.start) return null; // the first batch may begin below the start, but the leader has it
  const isLater = ({ id }: { readonly id: string }) => generationOf(id) > row.generation;
  const overlaps = ({ base, next }: Span) => next > row.start && base < upTo;
  const firstBase = async () => {
    const list = { ...later, pages: later.pages.filter(isLater) };
    for await (const segment of remote.asOf(later.row).segments(list, overlaps))
      if (isLater(segment)) return segment.base;
    return null;
  };
  const from = await unlessLost(firstBase());
  return from !== null && (await findLoss(remote, row, { from, upTo, exactUpTo: upTo })) !== null ? from : null;
}
