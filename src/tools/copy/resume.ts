/**
 * Decides where a partition's copy resumes. The target's log is the only progress state: its end is the next offset to
 * copy, provided that its last batch was copied. All earlier batches were then copied too, because a batch is appended
 * only directly after a verified batch.
 */
import type { Extent } from "./fetch-and-append-requests.js";

export interface Found {
  /** The source's offset range, up to the high watermark. */
  readonly source: Extent;
  readonly target: Extent;
  /** Whether the target's last batch is known to be copied from this source. */
  readonly endsCopied: boolean;
  /** Whether the target's batch just below the source's end offset was copied. Checked only if the target is longer. */
  readonly meetsCopied: boolean;
  /** Whether the target has any records. Checked only if it ends at or before the source's log start offset. */
  readonly hasRecords: boolean;
}

export type Resume =
  | { readonly do: "continue"; readonly from: number }
  /** The target has no records, so its log start offset is advanced to the source's. */
  | { readonly do: "begin"; readonly from: number }
  /** The target can never have the source's offsets [lostFrom, from). */
  | { readonly do: "skip"; readonly lostFrom: number; readonly from: number; readonly why: string }
  | { readonly do: "refuse"; readonly why: string };

export function resumeAt({ source, target, endsCopied, meetsCopied, hasRecords }: Found): Resume {
  const isEmpty = target.start === target.end;
  if (target.end > source.end) {
    if (endsCopied)
      return reject(`the source ends at offset ${source.end}, but was already copied up to offset ${target.end}`);
    const isSwitched = meetsCopied || source.end === 0;
    return isSwitched ? { do: "continue", from: source.end } : reject(foreign(target));
  }
  if (!isEmpty && !endsCopied) return reject(foreign(target));
  if (target.end <= source.start && !hasRecords) return { do: "begin", from: source.start };
  if (target.end < source.start) {
    const why = `the source deleted offsets ${target.end} to ${source.start - 1} before they were copied`;
    return { do: "skip", lostFrom: target.end, from: source.start, why };
  }
  if (!endsCopied) {
    const why = `the target is empty and begins at offset ${target.end}: offsets ${source.start} to ${target.end - 1} have expired there, or were never copied`;
    return { do: "skip", lostFrom: source.start, from: target.end, why };
  }
  return { do: "continue", from: target.end };
}

const reject = (why: string): Resume => ({ do: "refuse", why });

const foreign = ({ end }: Extent) =>
  `the target's offset ${end - 1} was not copied from this source: another producer writes to the target, or the source topic was recreated`;
