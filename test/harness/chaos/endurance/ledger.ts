/**
 * Checks the lines that java/Workload.java prints. The simulator's oracle keeps every operation, and excuses any loss
 * on a topic with retention. This ledger keeps a few numbers per record, and excuses only records older than the
 * retention period.
 */
import { Accounts } from "./accounts.js";
import { RETENTION_MS } from "./settings.js";

export type Violate = (rule: string, text: string) => void;

/** Topics whose acknowledged records must each reach a group. An order must also become one invoice. */
const CONSUMED = ["orders", "jobs"] as const;
const MOST_PARTITIONS = 64;
/** The ledger learns of a record slightly after the time in its timestamp. */
const CLOCK_MARGIN_MS = 5_000;

/** The arrays are indexed by record ID. */
class Topic {
  /** `offset * MOST_PARTITIONS + partition`, from the first acknowledgement or read. */
  readonly places: number[] = [];
  /** When each acknowledged record was sent. */
  readonly sentMs: number[] = [];
  readonly failed = new Set<number>();
  readonly readBy = new Map<string, boolean[]>();
  /** By partition: the read record with the highest offset. */
  readonly newest = new Map<number, { readonly id: number; readonly offset: number }>();
}

export class Ledger {
  /** How often each kind of line was seen, such as "acked orders" or "transaction committed". */
  readonly counts = new Map<string, number>();
  /** The latest size of each kind of state that brokers expire. */
  readonly census = new Map<string, number>();
  /** The state that a dump found, other than individual records. */
  readonly state = new Map<string, string>();
  readonly #topics = new Map<string, Topic>();
  readonly #accounts: Accounts;
  /** By job ID: the delivery count with which its acceptance was confirmed. */
  readonly #acceptedAt: number[] = [];
  #latenciesMs: number[] = [];
  /** `sentMs` of the tiered topic when its current replay began. */
  #beforeReplay: readonly number[] = [];

  constructor(
    readonly violate: Violate,
    readonly nowMs: () => number,
    /** Whether a fault that can isolate a running leader is active or healing. */
    readonly mayHaveStaleLeader: () => boolean = () => false,
  ) {
    this.#accounts = new Accounts(violate, nowMs);
  }

  take(line: string): void {
    const [kind = "", a = "", b = "", c = "", d = "", e = ""] = line.split(" ");
    switch (kind) {
      case "acked":
        return this.#acknowledged(a, Number(b), Number(c), Number(d), Number(e) / 1_000);
      case "failed":
        this.#topic(a).failed.add(Number(b));
        return this.violate("send", `record ${b} of ${a} was not acknowledged within the delivery timeout: ${c}`);
      case "read":
        return this.#read(a, b, Number(c), Number(d), Number(e));
      case "delivered":
        if (Number(b) >= (this.#acceptedAt[Number(a)] ?? Infinity))
          this.violate("duplicate", `job ${a} was delivered again after its acceptance was confirmed`);
        return;
      case "accepted":
        this.#acceptedAt[Number(a)] = Number(b);
        return this.count("accepted jobs");
      case "put":
        return this.#accounts.sent(Number(a), b, c === "true");
      case "scan-begin":
        return this.#accounts.beginScan();
      case "entry":
        return this.#accounts.found(a, Number(b));
      case "scan-end":
        return this.#endScan();
      case "replay-begin":
        this.#beforeReplay = this.#topic("events").sentMs.slice();
        return void this.#topic("events").readBy.delete("replay");
      case "replay-end":
        return this.#endReplay();
      case "outdated-end":
        if (this.mayHaveStaleLeader()) return this.count("outdated end offsets during a fault");
        return this.violate("end-offset", `${a} ends at ${b}, but records below ${c} were acknowledged`);
      case "census":
        return void this.census.set(a, Number(b));
      case "state":
        return void this.state.set(a, b);
      case "violation":
        return this.violate(a, line);
      default:
        return this.count(line);
    }
  }

  count(name: string): void {
    this.counts.set(name, (this.counts.get(name) ?? 0) + 1);
  }

  /** Returns the produce latencies since the last call. */
  takeLatenciesMs(): number[] {
    const taken = this.#latenciesMs;
    this.#latenciesMs = [];
    return taken;
  }

  /** Describes the acknowledged records that the groups have not received; null if there are none. */
  unconsumed(): string | null {
    for (const name of CONSUMED) {
      const missing = this.#unread(name, "group", -Infinity);
      if (missing !== null) return missing;
    }
    return this.#unread("invoices", "group", -Infinity, this.#topic("orders").sentMs);
  }

  beginDump(): void {
    this.state.clear();
    for (const topic of this.#topics.values()) topic.readBy.delete("dump");
  }

  /** @param retainedSinceMs retention must not have deleted records that were sent after this time */
  checkDump(retainedSinceMs: number): void {
    const missing = [
      ...[...CONSUMED, "events", "uploads"].map((name) => this.#unread(name, "dump", retainedSinceMs)),
      this.#unread("invoices", "dump", retainedSinceMs, this.#topic("orders").sentMs),
      this.#unread("history", "dump", -Infinity),
    ];
    for (const text of missing) if (text !== null) this.violate("lost", text);
  }

  #unread(
    name: string,
    reader: string,
    sinceMs: number,
    expected: readonly number[] = this.#topic(name).sentMs,
  ): string | null {
    const isRead = this.#topic(name).readBy.get(reader) ?? [];
    const ids: number[] = [];
    expected.forEach((sentMs, id) => {
      if (sentMs > sinceMs && isRead[id] !== true) ids.push(id);
    });
    return ids.length === 0 ? null : `the ${reader} has not read ${ids.length} records of ${name}, from ID ${ids[0]}`;
  }

  #acknowledged(name: string, id: number, partition: number, offset: number, latencyMs: number): void {
    this.#place(name, id, partition, offset);
    this.#topic(name).sentMs[id] = this.nowMs() - latencyMs;
    this.count(`acked ${name}`);
    if (name === "orders") this.#latenciesMs.push(latencyMs);
    if (name === "accounts") this.#accounts.acknowledged(id, partition, offset);
  }

  #read(reader: string, name: string, id: number, partition: number, offset: number): void {
    const topic = this.#topic(name);
    this.#place(name, id, partition, offset);
    const isRead = topic.readBy.get(reader) ?? [];
    topic.readBy.set(reader, isRead);
    isRead[id] = true;
    this.count(`read ${reader} ${name}`);

    const newest = topic.newest.get(partition);
    if (newest !== undefined && offset <= newest.offset) return;
    topic.newest.set(partition, { id, offset });
    if (newest !== undefined && id < newest.id && !topic.failed.has(id))
      this.violate("reordered", `${name}-${partition} has record ${id} at offset ${offset}, after record ${newest.id}`);
  }

  #place(name: string, id: number, partition: number, offset: number): void {
    const { places } = this.#topic(name);
    const place = offset * MOST_PARTITIONS + partition;
    const known = (places[id] ??= place);
    if (known === place) return;
    const text = (one: number) => `${name}-${one % MOST_PARTITIONS} offset ${Math.floor(one / MOST_PARTITIONS)}`;
    this.violate("duplicate", `record ${id} is at ${text(known)} and at ${text(place)}`);
  }

  #endReplay(): void {
    const missing = this.#unread("events", "replay", this.nowMs() - RETENTION_MS + CLOCK_MARGIN_MS, this.#beforeReplay);
    if (missing !== null) this.violate("lost", missing);
    this.count("tiered replays");
  }

  #endScan(): void {
    const keys = this.#accounts.endScan();
    if (keys === null) return this.count("inconclusive scans");
    this.census.set("keys", keys);
    this.count("scans");
  }

  #topic(name: string): Topic {
    const topic = this.#topics.get(name) ?? new Topic();
    this.#topics.set(name, topic);
    return topic;
  }
}
