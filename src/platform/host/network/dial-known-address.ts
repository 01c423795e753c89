/**
 * Connects to a name even while no name server answers: to its last known addresses, and to the current ones as soon as there is an answer. An immediate answer always wins, since
 * addresses of pods are reused. After that, the first connection is taken.
 */
import type { LookupAddress } from "node:dns";
import type { LookupFunction } from "node:net";
import { lookupFor, type NameResolver } from "./name-resolver.js";
import { sleep } from "../real-timers.js";

/** Healthy name servers answer within it. */
export const HEAD_START_MS = 30;
/** How long to wait for an answer after the last known address has failed. It takes milliseconds, or seconds if a name server is down. */
const ANSWER_MS = 500;

/** Addresses of an answer that are not being connected to yet. */
export function unknownAmong(answer: readonly LookupAddress[], known: readonly LookupAddress[]): LookupAddress[] {
  return answer.filter(({ address }) => !known.some((one) => one.address === address));
}

/**
 * @param dial connects to the addresses of the lookup
 * @param drop closes a second connection
 * @throws the error of `dial` for the newest addresses
 */
export async function connectKnownFirst<Connected>(
  names: NameResolver,
  name: string,
  dial: (lookup: LookupFunction) => Promise<Connected>,
  drop: (late: Connected) => void,
): Promise<Connected> {
  if (names.known.of(name).length === 0) return dial(names.forSockets);
  const asked = names.resolve(name);
  const found = await Promise.race([asked.catch(() => null), sleep(HEAD_START_MS).then(() => null)]);
  const known = names.known.of(name);
  if (found !== null || known.length === 0) return dial(lookupFor(await asked)); // a missing name is an answer, too
  const before = dial(lookupFor(known));
  const enough = before.then(
    () => known,
    () => sleep(ANSWER_MS).then(() => known),
  );
  const answer = asked.catch(() => known);
  const anew = Promise.race([answer, enough]).then((found) => {
    const others = unknownAmong(found, known);
    return others.length === 0 ? before : dial(lookupFor(others));
  });
  const first = await Promise.any([before, anew]).catch(() => anew);
  for (const one of [before, anew])
    one.then(
      (connected) => connected !== first && drop(connected),
      () => undefined,
    );
  return first;
}
