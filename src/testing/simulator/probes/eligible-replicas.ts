/**
 * Decides from the history of a run which replicas may lead, and whether the running ones suffice for an election
 * (docs/operate/recovery.md). It shares no code with the controller's election, and takes from the partition's state
 * only who might be awaited:
 *
 *     ISR 1, 2, 3 ── power loss ── 1 registers ── 2 registers ── 3 is fenced, and never returns
 *
 * No leader has worked since the power loss, so 1 and 2 are eligible here even if the controller has removed them.
 */
import type { MetadataImage, PartitionImage } from "../../../controller/metadata/image-interfaces.js";
import { conditionOf, isWithheld } from "../../../controller/metadata/replica-disk-condition.js";
import type { NodeId, Uuid } from "../../../platform/base/branded-id-types.js";
import { minIsrOf } from "../cluster-health-checks.js";
import type { Incarnation } from "../cluster/node.js";
import { partitionsOf } from "../find-active-controller.js";
import { getOrInsert } from "../map-helpers.js";
import type { Run } from "../run-types.js";
import type { BrokerProbe } from "./broker-probe.js";
import type { ControllerProbe, Registration } from "./controller-probe.js";
import { EventListeners } from "./event-listeners.js";
import type { InjectedFaults } from "./injected-faults.js";
import type { LogProbe } from "./log-probe.js";
import type { MetadataProbe, RowChanged } from "./metadata-probe.js";
import type { LogReplica } from "./replica-segments-probe.js";
import type { RaftProbe } from "./raft-probe.js";

interface Sources {
  readonly metadata: MetadataProbe;
  readonly logs: LogProbe;
  readonly brokers: BrokerProbe;
  readonly controllers: ControllerProbe;
  readonly raft: RaftProbe;
  readonly injected: InjectedFaults;
}

export interface Election extends RowChanged {
  readonly leader: NodeId;
  /** The replicas that were eligible until then. */
  readonly eligible: readonly NodeId[];
}

/** What may have happened to a log since it was last in the ISR of a leader, from best to worst. */
const LOG_STATES = ["checked", "crashed", "discarded", "damaged"] as const;
type LogState = (typeof LOG_STATES)[number];

interface History {
  /** The replicas that have left the ISR and the ELR, although no leader could commit without them. */
  removed: readonly NodeId[];
  partitionEpoch: number;
  /** What the brokers have reported. A replica without an entry is checked. */
  readonly reported: Map<number, LogState>;
}

/** For two heartbeat intervals and this margin, a controller may take a leader that has crashed for working. */
const HEARD_MARGIN_MS = 250;
/** With this session timeout or a longer one, it does so until the session expires. */
const PATIENT_MS = 9_000;
const ENTRIES_MAX = 5_000;

export class EligibleReplicas {
  readonly onElection = new EventListeners<Election>();
  readonly #histories = new Map<string, History>();
  readonly #requests = new Map<Uuid, { readonly process: Incarnation | null; readonly asks: Registration[] }>();
  /** Broker → the process of its committed registration. */
  readonly #processes = new Map<number, Incarnation | null>();
  readonly #heard = new Map<number, { readonly atMs: number; readonly by: Incarnation | null }>();
  /** By index and term: the brokers that did not work when the entry was first written. */
  readonly #absent = new Map<string, readonly number[]>();

  constructor(
    private readonly run: Run,
    private readonly probes: Sources,
  ) {
    const { metadata, brokers, controllers, raft } = probes;
    const { cluster, sim } = run;
    controllers.onRegister.on(({ from, ask }) => {
      const process = cluster.node(from).current;
      getOrInsert(this.#requests, ask.incarnation, () => ({ process, asks: [] })).asks.push(ask);
    });
    controllers.onHeard.on(({ from, to }) => {
      this.#heard.set(to, { atMs: sim.nowMs, by: cluster.node(from).current });
    });
    raft.onEntry.on(({ fact: { index, term } }) => {
      getOrInsert(this.#absent, `${index} ${term}`, () =>
        cluster.nodes.flatMap(({ id }) => (this.#works(id) ? [] : id)),
      );
      if (this.#absent.size > ENTRIES_MAX) this.#absent.delete(this.#absent.keys().next().value ?? "");
    });
    metadata.onRecord.on(({ record, image }) => {
      if (record.kind === "broker-registered") this.#registered(record.id, record.incarnation, image);
    });
    metadata.onRow.on((row) => this.#changed(row));
    brokers.onMark.on(({ replica: { facts }, row, image }) => {
      const history = this.#histories.get(facts.key);
      if (history === undefined || history.removed.length === 0 || row.partitionEpoch < history.partitionEpoch) return;
      const p = image.topicById(facts.topicId)?.partition(facts.partition) ?? null;
      if (p !== null && row.isr.length >= minIsrOf(cluster, image, facts.topic, p)) history.removed = [];
    });
  }

  /** The replicas that had every committed record before their own fault, or that the controller takes for such. */
  of(p: PartitionImage): readonly NodeId[] {
    const marked = [...p.lastKnownElr, ...(p.unchecked?.replicas ?? [])];
    return p.replicas.filter((id) => this.#isListed(p, id) || marked.includes(id));
  }

  /**
   * @param runs whether a broker runs, and can reach the controller
   * @returns why the running replicas suffice to elect a leader, or null if the partition may wait
   */
  reasonToElect(p: PartitionImage, runs: (id: NodeId) => boolean): string | null {
    const facts = this.probes.logs.partitions.get(keyOf(p));
    const eligible = this.of(p);
    const logs = eligible.flatMap((id) => {
      const log = facts !== undefined && runs(id) && this.#hasLog(p, id) ? this.probes.logs.replicaOf(id, facts) : null;
      return log === null ? [] : { id, log, end: log.end, state: this.#stateOf(p, log.facts.topic, id) };
    });
    const checked = logs.find(({ state }) => state === "checked");
    if (checked !== undefined) return `broker ${checked.id} is eligible and has not crashed`;
    const intact = logs.filter(({ state }) => state === "crashed");
    const hasFailedDisk = (id: NodeId) => runs(id) && conditionOf(p, id) === "offline" && !isWithheld(p, id);
    const hasReported = (id: NodeId) => logs.some((log) => log.id === id) || (intact.length > 0 && hasFailedDisk(id));
    // If every eligible log is known to lack records, any other replica may have more.
    const awaited = logs.every(({ state }) => state === "damaged") ? p.replicas.filter((id) => !runs(id)) : [];
    if (logs.length > 0 && eligible.every(hasReported) && awaited.length === 0)
      return `all eligible replicas run: ${eligible.join(", ")}`;
    for (const a of intact)
      for (const b of logs)
        if (
          b !== a &&
          !hasDiverged(a.log, b.log) &&
          (b.state === "crashed" || (b.end < a.end && !this.#isHit(p, b.id)))
        )
          return `the logs of the eligible brokers ${a.id} and ${b.id} confirm each other`;
    return null;
  }

  #isListed(p: PartitionImage, id: NodeId): boolean {
    return p.isr.includes(id) || p.elr.includes(id) || this.#historyOf(p).removed.includes(id);
  }

  /** After a disk was replaced, the log that the broker has now may not be the one that made it eligible. */
  #hasLog(p: PartitionImage, id: NodeId): boolean {
    const { logDirs, offlineLogDirs } = this.run.cluster.node(id);
    const mayBeAnother = this.run.isCorrupt(id) && (logDirs.length > 1 || p.lastKnownElr.includes(id));
    return conditionOf(p, id) !== "offline" && offlineLogDirs.length === 0 && !mayBeAnother;
  }

  /** The probes cannot tell where such a log ends for its broker. */
  #isHit({ topicId, index }: PartitionImage, id: NodeId): boolean {
    return this.run.isCorrupt(id) || (this.run.damaged?.of(id, topicId, index) ?? null) !== null;
  }

  #stateOf(p: PartitionImage, topic: string, id: NodeId): LogState {
    if (!this.#isListed(p, id) || this.#isHit(p, id)) return "damaged";
    const reported = this.#historyOf(p).reported.get(id) ?? "checked";
    // A report that no fault explains must not cost an outage.
    return reported === "discarded" && !this.probes.injected.mayHaveDiscarded(id, topic, p) ? "crashed" : reported;
  }

  #works(id: number): boolean {
    if (this.#processes.get(id)?.process.ended !== true) return true;
    const heard = this.#heard.get(id);
    const { settings } = this.run.cluster.node(id).config;
    const sessionMs = settings.number("broker.session.timeout.ms");
    const beatsMs = 2 * settings.number("broker.heartbeat.interval.ms");
    const withinMs = HEARD_MARGIN_MS + (sessionMs >= PATIENT_MS ? sessionMs : beatsMs);
    return heard?.by?.process.ended === false && this.run.sim.nowMs - heard.atMs <= withinMs;
  }

  #changed(row: RowChanged): void {
    const { topic, before, change, members, image, position } = row;
    const { leader, isr, elr } = change;
    const history = this.#historyOf(before);
    if (leader !== null && leader !== before.leader)
      this.onElection.emit({ ...row, leader, eligible: this.of(before) });
    // With ZooKeeper, the time of a decision is unknown, so every leader counts as working.
    const absent = this.#absent.get(`${position} ${this.probes.raft.committed[position]?.term}`) ?? [];
    const canCommit =
      leader !== null && !absent.includes(leader) && isr.length >= minIsrOf(this.run.cluster, image, topic, members);
    const isRemoved = (id: NodeId) => this.#isListed(before, id) && !isr.includes(id) && !elr.includes(id);
    const isReset = canCommit || change.unclean || members.replicas !== before.replicas;
    const removed = isReset ? [] : members.replicas.filter(isRemoved);
    if (removed.some((id) => !history.removed.includes(id))) history.partitionEpoch = change.partitionEpoch;
    history.removed = removed;
    if (leader !== null) for (const id of isr) history.reported.delete(id);
  }

  #registered(id: NodeId, incarnation: Uuid, image: MetadataImage): void {
    const { process = null, asks = [] } = this.#requests.get(incarnation) ?? {};
    const old = image.broker(id);
    const isOlderCopy = ({ previousBrokerEpoch }: Registration) =>
      old !== null &&
      process !== this.#processes.get(id) &&
      previousBrokerEpoch > 0n &&
      previousBrokerEpoch < old.epoch;
    const hasNewDisk = asks.some(({ directories }) => directories.join() !== old?.directories.join());
    for (const [p] of partitionsOf(image)) {
      if (!p.replicas.includes(id)) continue;
      const isOwn = (one: { topicId: Uuid; partition: number }) =>
        one.topicId === p.topicId && one.partition === p.index;
      const stateIn = ({ lost, crash }: Registration): LogState => {
        if (lost.some(isOwn)) return "damaged";
        if (crash == null) return "checked";
        return crash.discarded === "all" || crash.discarded.some(isOwn) ? "discarded" : "crashed";
      };
      const history = this.#historyOf(p);
      const states = [history.reported.get(id), ...asks.map((ask) => (isOlderCopy(ask) ? "damaged" : stateIn(ask)))];
      const worst = LOG_STATES.findLast((state) => states.includes(state)) ?? "checked";
      history.reported.set(id, worst);
      if (hasNewDisk || worst === "damaged") history.removed = history.removed.filter((other) => other !== id);
    }
    this.#processes.set(id, process);
  }

  #historyOf(p: PartitionImage): History {
    return getOrInsert(this.#histories, keyOf(p), () => ({ removed: [], partitionEpoch: 0, reported: new Map() }));
  }
}

/** Whether the logs have different batches at the end of the shorter one. Either could then be an old copy. */
function hasDiverged(a: LogReplica, b: LogReplica): boolean {
  const [last, longer] = a.end < b.end ? [a.lastWritten, b] : [b.lastWritten, a];
  return last !== null && last.base >= longer.start && !longer.holds(last);
}

function keyOf({ topicId, index }: PartitionImage): string {
  return `${topicId}/${index}`;
}
