/** What the control API holds between requests: the cluster, and its faults and snapshots by id. */
import { errorMessage } from "../../../platform/base/realm.js";
import { durationMs } from "../duration.js";
import { checkOptions } from "../options.js";
import { startTestCluster } from "../test-cluster.js";
import type { ActiveFault, Duration, Fault, Snapshot, TestBroker, TestCluster, TestClusterOptions } from "../types.js";

/** Beyond that, the oldest that has struck is forgotten. */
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
  /** Starts and closes run one after the other, and other calls wait for them. */
  #last: Promise<unknown> = Promise.resolve();
  /** What `close` of earlier clusters has thrown, until somebody is told. */
  #complaints: string[] = [];
  readonly #faults = new Map<number, KeptFault>();
  readonly #snapshots = new Map<number, Snapshot>();
  /** No id is used twice, so that one of an earlier cluster is not found. */
  readonly #lastId = { fault: 0, snapshot: 0 };

  /** @param usual options of each cluster, unless `start` names others. @param onStart called when a cluster is ready */
  constructor(
    private readonly usual: TestClusterOptions,
    private readonly onStart: (cluster: TestCluster) => void = () => undefined,
  ) {}

  /** In place of the one that runs. Faults of that one that never struck fail the next `close`, as after `reset`. */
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

  /** Rejects once with the faults that never struck. Another cluster can be started afterwards. */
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

  /** Also those that have ended. */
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
