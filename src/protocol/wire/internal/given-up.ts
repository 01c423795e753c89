/**
 * The records that a share group has given up on in one partition. The numbers travel and are stored in a tagged field of ours, which Kafka and older builds skip.
 *
 * DismissGivenUp, an API of Kontiki for `kontiki dead-letters`, marks them as dealt with. It is not listed in ApiVersions, and a broker that does not know it closes the connection.
 */
import { array, defaults, int16, int32, int64, nullable, OWN_TAGS, request, response, string, struct, tagged, type Infer } from "../schema.js";

/** Every number only rises, so of two reports the higher is right, in whatever order they come. */
export interface GivenUp {
  /** With a dead letter. */
  readonly lettered: number;
  /** Without one. */
  readonly dropped: number;
  /** So many of each were put back, or dismissed. */
  readonly letteredDismissed: number;
  readonly droppedDismissed: number;
  /** The highest offset of a dropped record; -1: none. */
  readonly droppedOffset: number;
  /** Wall time of the last record of either kind. */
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

/** One, or none. */
export const givenUpField = tagged(OWN_TAGS, array(struct(each(() => int64()))));
type Wire = readonly { readonly [name in keyof GivenUp]: bigint }[];

export const givenUpToWire = (one: GivenUp | undefined): Wire => (one === undefined ? [] : [each((name) => BigInt(one[name]))]);

export const givenUpFromWire = ([one]: Wire = []): GivenUp | undefined => one && each((name) => Math.min(Number(one[name]), Number.MAX_SAFE_INTEGER));

export const mergeGivenUp = (a: GivenUp | undefined, b: GivenUp | undefined): GivenUp | undefined => (a && b ? each((name) => Math.max(a[name], b[name])) : (a ?? b));

/** Those that nobody has dealt with. */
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
    letteredDismissed: int64(), // totals and not differences: a retry changes nothing, and what is given up meanwhile stays
    droppedDismissed: int64(),
  })),
});
export type DismissGivenUpRequest = Infer<typeof DismissGivenUpRequest>;

export const DismissGivenUpResponse = response(DISMISS_GIVEN_UP, {
  throttleTimeMs: int32(),
  errorCode: int16(), // the first; the partitions before it are done
  errorMessage: defaults(null, nullable(string())),
});
