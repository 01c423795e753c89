/** Finds the client that has caused most of a share's recent growth, in constant memory. */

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

const COUNTERS_MAX = 32;
const NAME_MAX_LENGTH = 100;
/** A client with less is one of many, and naming it would mislead. */
const FRACTION_MIN = 0.2;

interface Counter {
  client: MemoryClient;
  bytes: number;
}

export class ClientUsage {
  /** Applications that leak state usually number their clients, or give them random ids but stay on one host. */
  readonly #byApplication = new Map<string, Counter>();
  readonly #byHost = new Map<string, Counter>();
  #totalBytes = 0;

  /** @param horizonBytes growth that lies further back than this fades */
  add({ principal, clientId, host }: MemoryClient, bytes: number, horizonBytes: number): void {
    if (bytes <= 0) return;
    const client = {
      principal: principal.slice(0, NAME_MAX_LENGTH),
      clientId: clientId.slice(0, NAME_MAX_LENGTH),
      host,
    };
    const pattern = clientIdPattern(clientId);
    count(this.#byApplication, `${client.principal} ${pattern}`, client, pattern, bytes);
    count(this.#byHost, `${client.principal} ${host}`, client, "*", bytes);
    this.#totalBytes += bytes;
    if (this.#totalBytes <= 2 * horizonBytes) return;
    this.#totalBytes /= 2;
    for (const counter of [...this.#byApplication.values(), ...this.#byHost.values()]) counter.bytes /= 2;
  }

  top(): TopClient | null {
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

/** The client id without the numbers and random ids that differ between the instances of an application. */
export function clientIdPattern(clientId: string): string {
  return clientId.slice(0, NAME_MAX_LENGTH).replace(/[0-9a-f]{8}-[0-9a-f-]{27}|[0-9a-f]{8,}|\d+/gi, "*");
}

/** The Misra-Gries summary: a counter is never too high, and too low by at most a 33rd of the total. */
function count(counters: Map<string, Counter>, key: string, client: MemoryClient, pattern: string, bytes: number) {
  const counter = counters.get(key) ?? { client, bytes: 0 };
  counters.set(key, counter);
  counter.bytes += bytes;
  if (counter.client.clientId !== client.clientId) counter.client = { ...counter.client, clientId: pattern };
  if (counter.client.host !== client.host) counter.client = { ...counter.client, host: "*" };
  if (counters.size <= COUNTERS_MAX) return;
  const least = Math.min(...Array.from(counters.values(), (one) => one.bytes));
  for (const [other, one] of counters) if ((one.bytes -= least) <= 0) counters.delete(other);
}
