/**
 * Connects to a host name even during a DNS outage, by trying its last known addresses and then the current ones as
 * soon as they resolve. A prompt DNS response always takes precedence, because pod addresses are reused. Otherwise the
 * first successful connection wins.
 */
import type { LookupAddress } from "node:dns";
import type { LookupFunction } from "node:net";
import { lookupFor, type NameResolver } from "./name-resolver.js";
import { sleep } from "../real-timers.js";

/** Healthy name servers respond within this time. */
export const HEAD_START_MS = 30;
/**
 * How long to wait for DNS after the last known address has failed. A lookup takes milliseconds, or seconds if a name
 * server is down.
 */
const LOOKUP_WAIT_MS = 500;

/** The resolved addresses that are not already being tried. */
export function unknownAmong(resolved: readonly LookupAddress[], known: readonly LookupAddress[]): LookupAddress[] {
  return resolved.filter(({ address }) => !known.some((one) => one.address === address));
}

/**
 * @param dial connects to the addresses of the lookup
 * @param drop closes the connection that lost the race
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
  // A prompt DNS response takes precedence, even if it reports that the name does not exist.
  if (found !== null || known.length === 0) return dial(lookupFor(await asked));
  const before = dial(lookupFor(known));
  const enough = before.then(
    () => known,
    () => sleep(LOOKUP_WAIT_MS).then(() => known),
  );
  const resolved = asked.catch(() => known);
  const fresh = Promise.race([resolved, enough]).then((found) => {
    const others = unknownAmong(found, known);
    return others.length === 0 ? before : dial(lookupFor(others));
  });
  const first = await Promise.any([before, fresh]).catch(() => fresh);
  for (const one of [before, fresh])
    one.then(
      (connected) => connected !== first && drop(connected),
      () => undefined,
    );
  return first;
}
