/**
 * Per-partition counts of the records that a share group has stopped trying to deliver. They are sent and stored in a
 * Kontiki-specific tagged field, which Kafka and older versions skip.
 *
 * DismissGivenUp, a Kontiki API for `kontiki dead-letters`, marks such records as handled. It is not listed in
 * ApiVersions, and a broker that does not support it closes the connection.
 */
import { array, defaults, int16, int32, int64, nullable, OWN_TAGS, request, response, string, struct, tagged, type Infer } from "../message.js";

/** All fields only increase, so reports can be merged in any order by taking the maximum. */
export interface GivenUp {
  /** The number of records written to the dead-letter topic. */
  readonly lettered: number;
  /** The number of records discarded without a dead letter. */
  readonly dropped: number;
  /** The number of records of each kind that were redriven or dismissed. */
  readonly letteredDismissed: number;
  readonly droppedDismissed: number;
  /** The highest offset of a dropped record; -1: none. */
  readonly droppedOffset: number;
  /** The wall-clock time at which a record was last dead-lettered or dropped. */
  readonly lastMs: number;
}

export const NONE_GIVEN_UP: GivenUp = { lettered: 0, dropped: 0, letteredDismissed: 0, droppedDismissed: 0, droppedOffset: -1, lastMs: 0 };

const each = <T>(of: (name: keyof GivenUp) => T) => ({
  lettered: of("lettered"),
  dropped: of("dropped"),
  letteredDismissed: of("letteredDismissed"),
  droppedDismissed: of("droppedDismissed"),
  droppedOffset: of("droppedOffset"),
  lastMs: of("lastMs"),
});

/** An optional `GivenUp`, encoded as an array of at most one element. */
export const givenUpField = tagged(OWN_TAGS, array(struct(each(() => int64()))));
type Wire = readonly { readonly [name in keyof GivenUp]: bigint }[];

export const givenUpToWire = (one: GivenUp | undefined): Wire => (one === undefined ? [] : [each((name) => BigInt(one[name]))]);

export const givenUpFromWire = ([one]: Wire = []): GivenUp | undefined => one && each((name) => Math.min(Number(one[name]), Number.MAX_SAFE_INTEGER));

export const mergeGivenUp = (a: GivenUp | undefined, b: GivenUp | undefined): GivenUp | undefined => (a && b ? each((name) => Math.max(a[name], b[name])) : (a ?? b));

/** Counts the records that have been neither redriven nor dismissed. */
export function openGivenUp(one: GivenUp = NONE_GIVEN_UP): { readonly lettered: number; readonly dropped: number; readonly count: number } {
  const [lettered, dropped] = [Math.max(0, one.lettered - one.letteredDismissed), Math.max(0, one.dropped - one.droppedDismissed)];
  return { lettered, dropped, count: lettered + dropped };
}

const DISMISS_GIVEN_UP = { key: 31_021, versions: [0, 0], flexibleSince: null } as const;

export const DismissGivenUpRequest = request(DISMISS_GIVEN_UP, {
  groupId: string(),
  partitions: array(struct({
    topic: string(),
    partition: int32(),
    // Totals instead of deltas, so that retries are idempotent and newer failures are not dismissed.
    letteredDismissed: int64(),
    droppedDismissed: int64(),
  })),
});
export type DismissGivenUpRequest = Infer<typeof DismissGivenUpRequest>;

export const DismissGivenUpResponse = response(DISMISS_GIVEN_UP, {
  throttleTimeMs: int32(),
  errorCode: int16(), // the first error; the preceding partitions succeeded
  errorMessage: defaults(null, nullable(string())),
});
