/**
 * Resolves names with the system resolver, which alone honors the hosts file and search domains. While a name server is
 * unresponsive, each lookup blocks one of the process's few lookup threads. Concurrent calls for a name therefore share
 * one lookup, and previously slow names have a concurrency limit. Every connection resolves the name again, but the
 * last result is kept as a fallback (connect-cached-address.ts).
 */
import * as dns from "node:dns";
import type { LookupAddress } from "node:dns";
import type * as net from "node:net";
import { BroadcastChannel } from "node:worker_threads";
import { errorCode } from "../../base/cross-realm-type-checks.js";
import { Semaphore } from "../../base/semaphore.js";
import { DnsCache } from "../../world/dns-cache.js";
import { NetworkFault, NoSuchName } from "../../world/network.js";
import { queryNameFor, readNameSettings } from "./dns-search-domain-bypass.js";
import { clearTimeout, realNowMs, setTimeout } from "../real-timers.js";

export type LookUp = (name: string) => Promise<readonly dns.LookupAddress[]>;

/** This is shorter than any connection timeout, so that the error names the lookup. */
export const NAME_MAX_MS = 2_500;
const SLOW_MS = 1_000;
/**
 * The limit per thread. Two threads of a process open connections, and libuv gives lookups half of its 32 pool threads.
 * That leaves ten for responsive names, and takes none from disk I/O.
 */
const SLOW_AT_ONCE = 3;

export class NameResolver {
  readonly #asked = new Map<string, Promise<readonly dns.LookupAddress[]>>();
  readonly #slow = new Set<string>();
  readonly #slowLookups = new Semaphore(SLOW_AT_ONCE);

  constructor(
    readonly lookUp: LookUp = lookUpBySystem,
    readonly known: Pick<DnsCache<dns.LookupAddress>, "of" | "note"> = new DnsCache(),
  ) {}

  /** @throws NetworkFault "unresolved" */
  resolve(name: string, withinMs = NAME_MAX_MS): Promise<readonly dns.LookupAddress[]> {
    let asked = this.#asked.get(name);
    if (asked === undefined) {
      const ask = () => this.#ask(name);
      asked = (this.#slow.has(name) ? this.#slowLookups.run(ask) : ask()).finally(() => this.#asked.delete(name));
      this.#asked.set(name, asked);
    }
    const lookup = asked;
    return new Promise((resolve, reject) => {
      const fail = (why: string, cause?: unknown) =>
        reject(
          errorCode(cause) === "ENOTFOUND"
            ? new NoSuchName(`the name ${name} ${why}`, { cause })
            : new NetworkFault("unresolved", `the name ${name} ${why}`, { cause }),
        );
      const late = setTimeout(() => fail(`was not resolved within ${withinMs} ms`), withinMs);
      lookup
        .then(
          (addresses) => (addresses.length === 0 ? fail("has no address") : resolve(addresses)),
          (error: unknown) => fail("cannot be resolved", error),
        )
        .finally(() => clearTimeout(late));
    });
  }

  /** The lookup in the form that Node's sockets take. */
  readonly forSockets: net.LookupFunction = (name, options, callback) => {
    this.resolve(name).then(
      (addresses) => lookupFor(addresses)(name, options, callback),
      (error: NodeJS.ErrnoException) => callback(error, ""),
    );
  };

  async #ask(name: string): Promise<readonly dns.LookupAddress[]> {
    const beganMs = realNowMs();
    try {
      const found = await this.lookUp(name);
      this.known.note(name, found);
      return found;
    } catch (error) {
      if (errorCode(error) === "ENOTFOUND") this.known.note(name, []);
      throw error;
    } finally {
      if (realNowMs() - beganMs < SLOW_MS) this.#slow.delete(name);
      else this.#slow.add(name);
    }
  }
}

function lookUpBySystem(name: string): Promise<dns.LookupAddress[]> {
  return dns.promises.lookup(queryNameFor(name, readNameSettings), { all: true });
}

/** A lookup function for a socket that returns these addresses. */
export function lookupFor(addresses: readonly dns.LookupAddress[]): net.LookupFunction {
  return (_name, options, callback) => {
    const [first] = addresses;
    if (options.all === true || first === undefined) callback(null, [...addresses]);
    else callback(null, first.address, first.family);
  };
}

const CHANNEL = "kontiki-names";

interface LookupResult {
  readonly name: string;
  readonly addresses: readonly LookupAddress[];
}

/** Shares DNS results between a process's threads, because its broker and controller connect to the same nodes. */
function sharedNames(): Pick<DnsCache<LookupAddress>, "of" | "note"> {
  const known = new DnsCache<LookupAddress>();
  const channel = new BroadcastChannel(CHANNEL);
  channel.onmessage = (event) => {
    // Only this function posts to the channel.
    const { name, addresses } = (event as { readonly data: LookupResult }).data;
    known.note(name, addresses);
  };
  channel.unref();
  return {
    of: (name) => known.of(name),
    note(name, addresses) {
      known.note(name, addresses);
      channel.postMessage({ name, addresses } satisfies LookupResult);
    },
  };
}

/** Shared by this thread. */
export const nameResolver = new NameResolver(lookUpBySystem, sharedNames());
