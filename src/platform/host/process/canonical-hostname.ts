/** The machine's canonical host name, as Java reports it to Kafka. */
import { lookup, lookupService } from "node:dns/promises";
import { hostname } from "node:os";
import { isIP } from "node:net";
import { clearTimeout, setTimeout } from "../real-timers.js";

/** A dead name server must not delay the start. */
const LOOKUP_TIMEOUT_MS = 2_000;

export async function machineName(): Promise<string> {
  const own = hostname();
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<string>((resolve) => (timer = setTimeout(() => resolve(own), LOOKUP_TIMEOUT_MS)));
  try {
    return await Promise.race([canonical(own), late]);
  } catch {
    return own; // not in DNS, so use the plain host name
  } finally {
    clearTimeout(timer);
  }
}

async function canonical(own: string): Promise<string> {
  const { address } = await lookup(own);
  const { hostname: name } = await lookupService(address, 0);
  return ONLY_HERE.test(name) || isIP(name) !== 0 ? own : name;
}

/** Loopback host names in Linux distributions: localhost.localdomain, localhost6, ip6-localhost. */
const ONLY_HERE = /^(ip6-)?localhost(\d|\.|$)/;
