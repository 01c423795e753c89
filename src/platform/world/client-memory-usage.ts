/** Estimates each client's use of a memory share from its fraction of the recent growth, in constant memory. */

/** The client on whose behalf memory is taken. */
export interface MemoryClient {
  readonly principal: string;
  readonly clientId: string;
  readonly host: string;
}

export interface TopClient {
  /** `*` stands for the parts that differ between the instances of an application. */
  readonly client: MemoryClient;
  /** A lower bound for its part of the growth. */
  readonly fraction: number;
}

const COUNTERS_MAX = 256;
const NAME_MAX_LENGTH = 100;
/** A client below this fraction is one of many, so reporting it would be misleading. */
const FRACTION_MIN = 0.2;
/** How much a client is charged for its application on other hosts, or for other applications on its host. */
const RELATED_WEIGHT = 1 / 8;
/**
 * Loaded state has no known owner. It is divided like the recent growth, once that amounts to this fraction of it.
 * Otherwise every restart would let a client that leaks state begin again as a small one.
 */
const REPRESENTATIVE = 1 / 16;

interface Counter {
  client: MemoryClient;
  bytes: number;
}

export class ClientMemoryUsage {
  /** Applications that leak state usually number their clients, or give them random ids but stay on one host. */
  readonly #byApplication = new Map<string, Counter>();
  readonly #byHost = new Map<string, Counter>();
  #totalBytes = 0;

  /** @param horizonBytes how much recent growth to consider; older growth decays */
  add(sender: MemoryClient, bytes: number, horizonBytes: number): void {
    if (bytes <= 0) return;
    const { client, pattern, application, host } = namesOf(sender);
    count(this.#byApplication, application, client, pattern, bytes);
    count(this.#byHost, host, client, "*", bytes);
    this.#totalBytes += bytes;
    if (this.#totalBytes <= 2 * horizonBytes) return;
    const factor = horizonBytes / this.#totalBytes;
    this.#totalBytes = horizonBytes;
    for (const counter of [...this.#byApplication.values(), ...this.#byHost.values()]) counter.bytes *= factor;
  }

  /**
   * The client's part of `usedBytes`. It is mainly the smaller of its application's and its host's, because unrelated
   * applications share hosts and default client ids.
   */
  fractionOf(client: MemoryClient, usedBytes: number): number {
    const { application, host } = namesOf(client);
    const counts = [this.#byApplication.get(application)?.bytes ?? 0, this.#byHost.get(host)?.bytes ?? 0];
    const bytes = (1 - RELATED_WEIGHT) * Math.min(...counts) + RELATED_WEIGHT * Math.max(...counts);
    return bytes / Math.max(1, this.#totalBytes, REPRESENTATIVE * usedBytes);
  }

  top(usedBytes = 0): TopClient | null {
    if (this.#totalBytes < FRACTION_MIN * REPRESENTATIVE * usedBytes) return null;
    const [application, host] = [this.#largest(this.#byApplication), this.#largest(this.#byHost)];
    // An application is the more useful name, unless most of the growth came from another host.
    const isElsewhere = host !== null && ![host.client.host, "*"].includes(application?.client.host ?? "");
    return isElsewhere && host.fraction > (application?.fraction ?? 0) ? host : application;
  }

  #largest(counters: ReadonlyMap<string, Counter>): TopClient | null {
    const [largest] = [...counters.values()].sort((a, b) => b.bytes - a.bytes);
    if (largest === undefined || largest.bytes < FRACTION_MIN * this.#totalBytes) return null;
    return { client: largest.client, fraction: largest.bytes / this.#totalBytes };
  }
}

function namesOf({ principal, clientId, host }: MemoryClient) {
  const client = { principal: principal.slice(0, NAME_MAX_LENGTH), clientId: clientId.slice(0, NAME_MAX_LENGTH), host };
  const pattern = clientIdPattern(clientId);
  // Share groups and schema subjects stand in for a client, and have no host.
  return {
    client,
    pattern,
    application: `${client.principal} ${pattern}`,
    host: `${client.principal} ${host || pattern}`,
  };
}

/** The client id without the numbers and random ids that differ between the instances of an application. */
function clientIdPattern(clientId: string): string {
  return clientId.slice(0, NAME_MAX_LENGTH).replace(/[0-9a-f]{8}-[0-9a-f-]{27}|[0-9a-f]{8,}|\d+/gi, "*");
}

/** The Misra-Gries summary: a counter is never too high, and too low by at most a 257th of the total. */
function count(counters: Map<string, Counter>, key: string, client: MemoryClient, pattern: string, bytes: number) {
  const counter = counters.get(key) ?? { client, bytes: 0 };
  counters.set(key, counter);
  counter.bytes += bytes;
  if (counter.client.clientId !== client.clientId) counter.client = { ...counter.client, clientId: pattern };
  if (counter.client.host !== client.host) counter.client = { ...counter.client, host: "*" };
  if (counters.size <= COUNTERS_MAX) return;
  const min = Math.min(...Array.from(counters.values(), (one) => one.bytes));
  for (const [other, one] of counters) if ((one.bytes -= min) <= 0) counters.delete(other);
}
