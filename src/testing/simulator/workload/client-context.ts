/** The state that all clients of a run share. */
import type {
  AdminOp,
  Commit,
  Entry,
  Identity,
  Transaction,
  Write,
  Writer,
} from "../oracle/client-operation-history.js";
import type { Operation, Completion, Partition } from "../oracle/client-operation-types.js";
import type { Oracle } from "../oracle/oracle.js";
import type { Acknowledgement } from "../oracle/share-history.js";
import type { SeededRandom } from "../../sim-host/seeded-random.js";
import type { CoveragePoint } from "../coverage/rare-scenario-list.js";
import type { Counts } from "../run-types.js";
import type { World } from "../../../platform/world/world.js";
import type { Versions } from "./request-building-helpers.js";

/** The clients' environment: a simulated cluster, or a cluster of real processes (test/harness/chaos). */
export interface Site {
  /** The addresses of all nodes, indexed by node id - 1. */
  readonly bootstrap: readonly { readonly host: string; readonly port: number }[];
  /** The single clock that timestamps the whole history. */
  nowMs(): number;
  readonly inFaults: boolean;
  /** Records that a coverage point was reached. */
  cover(point: CoveragePoint): void;
  /** How often the node at this address was started, so that histories distinguish its incarnations. */
  starts(host: string): number;
}

type Undated<E = Entry> = E extends Entry ? Omit<E, "atMs"> : never;

export class ClientContext {
  readonly counts: Counts = {
    requests: { ok: 0, failed: 0, unknown: 0 },
    acknowledged: { none: 0, leader: 0, all: 0 },
  };
  /** When set, clients start no new operations. */
  stopping = false;
  /** The schema ids of all clients' acknowledged registrations, in the order of acknowledgement. */
  readonly schemaIds: number[] = [];
  #writers = 0;
  #transactions = 0;

  constructor(
    readonly site: Site,
    readonly oracle: Oracle,
  ) {}

  nowMs(): number {
    return this.site.nowMs();
  }

  get nodes(): readonly number[] {
    return this.site.bootstrap.map((_, i) => i + 1);
  }

  /** Whether clients may act disruptively, for example by crashing. This is allowed only in the fault phase. */
  get mayDisrupt(): boolean {
    return !this.stopping && this.site.inFaults;
  }

  /** Adds an entry to the history, with the current time. */
  add(entry: Undated): void {
    this.oracle.add({ ...entry, atMs: this.nowMs() } as Entry);
  }

  tally(outcome: Completion): void {
    if (outcome === "ok") this.counts.requests.ok++;
    else if (outcome === "fail") this.counts.requests.failed++;
    else this.counts.requests.unknown++;
  }

  writer(client: string, options: { readonly idempotent: boolean; readonly perBatch: number }): Writer {
    return { number: ++this.#writers, client, ...options, writes: [] };
  }

  // ---- operations

  invokeWrite(
    writer: Writer,
    partition: Partition,
    options: Pick<Write, "count" | "acks" | "before" | "transaction" | "amount" | "closes" | "sources" | "keys">,
  ): Write {
    const atMs = this.nowMs();
    const write: Write = {
      writer,
      index: writer.writes.length,
      partition,
      ...options,
      invokedMs: atMs,
      attempts: 0,
      unknowns: 0,
      epoch: -1,
      sentMs: Infinity,
      outcome: "open",
      endedMs: atMs,
      why: "",
      offset: -1,
      baseOffsets: [],
      seenMs: [],
    };
    writer.writes.push(write);
    write.transaction?.writes.push(write);
    this.add({ f: "write", type: "invoke", write });
    return write;
  }

  endWrite(write: Write, outcome: Completion, why: string, offset = -1): void {
    if (!this.#end(write, outcome, why)) return;
    write.offset = offset;
    const { acknowledged } = this.counts;
    if (write.acks === 0) {
      if (write.attempts > 0) acknowledged.none += write.count;
    } else if (outcome === "ok") {
      if (write.acks === 1) acknowledged.leader += write.count;
      else acknowledged.all += write.count;
    }
    this.add({ f: "write", type: outcome, write });
  }

  /** Records an operation's outcome. @returns false if the operation had already ended */
  #end(operation: Operation, outcome: Completion, why: string): boolean {
    if (operation.outcome !== "open") return false;
    operation.outcome = outcome;
    operation.endedMs = this.nowMs();
    operation.why = why;
    return true;
  }

  transaction(client: string, identity: Identity): Transaction {
    return {
      number: ++this.#transactions,
      client,
      identity,
      writes: [],
      asked: "nothing",
      askedMs: Infinity,
      attempts: 0,
      outcome: "open",
      endedMs: Infinity,
      why: "",
    };
  }

  askEnd(transaction: Transaction, asked: "commit" | "abort"): void {
    transaction.asked = asked;
    transaction.askedMs = this.nowMs();
    this.add({ f: "transaction", type: "invoke", transaction });
  }

  endTransaction(transaction: Transaction, outcome: Completion, why: string): void {
    if (this.#end(transaction, outcome, why)) this.add({ f: "transaction", type: outcome, transaction });
  }

  invokeCommit(fields: Pick<Commit, "member" | "generation" | "partition" | "offset">): Commit {
    const atMs = this.nowMs();
    const commit: Commit = { ...fields, invokedMs: atMs, outcome: "open", endedMs: atMs, why: "" };
    this.add({ f: "commit", type: "invoke", commit });
    return commit;
  }

  endCommit(commit: Commit, outcome: Completion, why: string): void {
    if (this.#end(commit, outcome, why)) this.add({ f: "commit", type: outcome, commit });
  }

  invokeAcknowledgement(fields: Omit<Acknowledgement, keyof Operation>): Acknowledgement {
    const acknowledgement: Acknowledgement = { ...fields, outcome: "open", endedMs: this.nowMs(), why: "" };
    this.add({ f: "acknowledge", type: "invoke", acknowledgement });
    return acknowledgement;
  }

  endAcknowledgement(acknowledgement: Acknowledgement, outcome: Completion, why: string): void {
    if (this.#end(acknowledgement, outcome, why)) this.add({ f: "acknowledge", type: outcome, acknowledgement });
  }

  invokeAdmin(client: string, work: AdminOp["work"]): AdminOp {
    const atMs = this.nowMs();
    const op: AdminOp = { client, work, invokedMs: atMs, outcome: "open", endedMs: atMs, why: "" };
    this.add({ f: "admin", type: "invoke", op });
    return op;
  }

  endAdmin(op: AdminOp, outcome: Completion, why: string): void {
    if (!this.#end(op, outcome, why)) return;
    this.tally(outcome);
    this.add({ f: "admin", type: outcome, op });
  }
}

/** The environment of one client process. A restarted client gets a new instance. */
export interface ClientProcess {
  readonly context: ClientContext;
  readonly world: World;
  /** The client's name and incarnation number, as used in histories. */
  readonly name: string;
  /** The client's name without the incarnation number. */
  readonly client: string;
  readonly draws: SeededRandom;
  readonly versions: Versions;
  /** Kills the process, as with kill -9. The client is restarted later. */
  crash(): void;
}

export interface Actor {
  run(): Promise<void>;
  /** Called after the process has died. The outcomes of its in-flight operations remain unknown. */
  died?(): void;
  /**
   * Describes an unfinished operation that the run must wait for, or is null. Clients that never have such operations
   * omit it.
   */
  readonly pending?: string | null;
}
