/** The control API's state between requests: the cluster, and its faults and snapshots by id. */
import { errorMessage } from "../../../platform/base/cross-realm-type-checks.js";
import { durationMs } from "../duration.js";
import { checkOptions } from "../validate-cluster-options.js";
import { startTestCluster } from "../test-cluster.js";
import type { ActiveFault, Duration, Fault, Snapshot, TestBroker, TestCluster, TestClusterOptions } from "../types.js";

/** Beyond this limit, the oldest fault that has triggered is evicted. */
export const FAULTS_MAX = 10_000;
export const SNAPSHOTS_MAX = 100;
const WAIT_MAX_MS = 86_400_000;

export class NotFound extends Error {
  override readonly name = "NotFound";
}

export interface FaultView {
  readonly id: number;
  readonly struck: number;
  readonly fault: Fault;
}

interface KeptFault {
  readonly id: number;
  readonly fault: Fault;
  readonly active: ActiveFault;
}

export class Session {
  #cluster: TestCluster | null = null;
  /** The tail of the queue that serializes `start` and `close`. Other calls wait for it. */
  #last: Promise<unknown> = Promise.resolve();
  /** Errors from closing earlier clusters, which the next `close` reports. */
  #complaints: string[] = [];
  readonly #faults = new Map<number, KeptFault>();
  readonly #snapshots = new Map<number, Snapshot>();
  /** Ids are never reused, so a stale id from an earlier cluster is not found. */
  readonly #lastId = { fault: 0, snapshot: 0 };

  /**
   * @param usual the default cluster options, which `start` can override
   * @param onStart called when a cluster is ready
   */
  constructor(
    private readonly usual: TestClusterOptions,
    private readonly onStart: (cluster: TestCluster) => void = () => undefined,
  ) {}

  /** Replaces the running cluster. Its untriggered faults make the next `close` fail, as they do after `reset`. */
  async start(given: TestClusterOptions = {}): Promise<TestCluster> {
    checkOptions({ ...this.usual, ...given });
    const options = { ...this.usual, ...given, settings: { ...this.usual.settings, ...given.settings } };
    return this.#inTurn(async () => {
      await this.#closeCluster();
      this.#cluster = await startTestCluster(options);
      this.onStart(this.#cluster);
      return this.#cluster;
    });
  }

  /** Closes the cluster, and rejects once if any faults never triggered. Another cluster can be started afterwards. */
  close(): Promise<void> {
    return this.#inTurn(async () => {
      await this.#closeCluster();
      const complaints = this.#complaints.splice(0);
      if (complaints.length > 0) throw new Error(complaints.join("\n"));
    });
  }

  async cluster(): Promise<TestCluster> {
    await this.#last;
    if (this.#cluster === null) throw new Error("no cluster is running: start one with POST /start");
    return this.#cluster;
  }

  async broker(id: string): Promise<TestBroker> {
    const cluster = await this.cluster();
    const count = cluster.bootstrap.length;
    if (/^[1-9]$/.test(id) && Number(id) <= count) return cluster.broker(Number(id));
    throw new NotFound(`unknown broker ${id}: brokers are numbered from 1 to ${count}`);
  }

  // ---- faults

  async fail(fault: Fault): Promise<FaultView> {
    const cluster = await this.cluster();
    if (this.#faults.size >= FAULTS_MAX) {
      const oldest = [...this.#faults.values()].find(({ active }) => active.struck > 0);
      if (oldest === undefined)
        throw new Error(
          `reached the limit of ${FAULTS_MAX} faults that never triggered: start a new cluster with POST /start`,
        );
      this.#faults.delete(oldest.id);
    }
    const kept = { active: cluster.fail(fault), id: ++this.#lastId.fault, fault };
    this.#faults.set(kept.id, kept);
    return viewOf(kept);
  }

  /** Lists all faults, including those that are no longer active. */
  faults(): readonly FaultView[] {
    return [...this.#faults.values()].map(viewOf);
  }

  fault(id: string): FaultView {
    return viewOf(found(this.#faults, "fault", id));
  }

  clear(id: string): FaultView {
    found(this.#faults, "fault", id).active.clear();
    return this.fault(id);
  }

  async whenStruck(id: string, times = 1, timeout: Duration = "30s"): Promise<FaultView> {
    const kept = found(this.#faults, "fault", id);
    const ms = durationMs(timeout, "timeout");
    if (ms > WAIT_MAX_MS) throw new RangeError("timeout: must be at most one day");
    await kept.active.whenStruck(times, ms);
    return viewOf(kept);
  }

  // ---- snapshots

  async snapshot(): Promise<{ readonly id: number; readonly bytes: number }> {
    const snapshot = await (await this.cluster()).snapshot();
    if (this.#snapshots.size >= SNAPSHOTS_MAX)
      throw new Error(`reached the limit of ${SNAPSHOTS_MAX} snapshots: delete one with DELETE /snapshots/{id}`);
    const id = ++this.#lastId.snapshot;
    this.#snapshots.set(id, snapshot);
    return { id, bytes: snapshot.bytes };
  }

  snapshots(): readonly { readonly id: number; readonly bytes: number }[] {
    return [...this.#snapshots].map(([id, { bytes }]) => ({ id, bytes }));
  }

  async restore(id: string): Promise<void> {
    await (await this.cluster()).restore(found(this.#snapshots, "snapshot", id));
  }

  deleteSnapshot(id: string): void {
    found(this.#snapshots, "snapshot", id);
    this.#snapshots.delete(Number(id));
  }

  #inTurn<T>(call: () => Promise<T>): Promise<T> {
    const result = this.#last.then(call);
    this.#last = result.catch(() => undefined);
    return result;
  }

  async #closeCluster(): Promise<void> {
    await this.#cluster?.close().catch((error: unknown) => this.#complaints.push(errorMessage(error)));
    this.#cluster = null;
    this.#faults.clear();
    this.#snapshots.clear();
  }
}

const viewOf = ({ id, active, fault }: KeptFault): FaultView => ({ id, struck: active.struck, fault });

function found<T>(kept: ReadonlyMap<number, T>, kind: string, id: string): T {
  const one = /^\d+$/.test(id) ? kept.get(Number(id)) : undefined;
  if (one === undefined) throw new NotFound(`unknown ${kind} ${id}: GET /${kind}s lists the valid ids`);
  return one;
}
