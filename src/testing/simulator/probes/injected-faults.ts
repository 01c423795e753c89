/**
 * The faults that have taken effect on each node, according to the simulated machines. A node's report of lost records
 * or a bad disk is accepted only if a fault recorded here explains it.
 */
import type { PartitionImage } from "../../../controller/metadata/image-interfaces.js";
import type { Excuse } from "../invariant-exemptions.js";
import { getOrInsert } from "../map-helpers.js";
import type { Run } from "../run-types.js";
import type { LogProbe } from "./log-probe.js";
import type { PartitionBatches } from "./partition-batches.js";

const DESTRUCTIVE: readonly string[] = [
  "bit-flipped",
  "disk-wiped",
  "volume-replaced",
  "volume-failed",
  "sync-failed",
  "sync-lied",
];
const IO_ERRORS: readonly string[] = [...DESTRUCTIVE, "write-failed", "read-failed"];
const CRASHES: readonly string[] = ["killed", "power-lost", "write-failed", "read-failed"];
/** A disk call also takes long if the thread that awaits it does not run. */
const DELAYS: readonly string[] = ["disk-stalled", "disk-slow", "call-slow", "frozen", "busy"];
const START_DELAYS: readonly string[] = [
  ...DELAYS,
  "bytes-held",
  "bytes-slow",
  "connection-reset",
  "connection-half-open",
  "dial-refused",
  "dial-unanswered",
  "disk-full",
];

export class InjectedFaults {
  /** The nodes that have ever stored a batch of each partition. */
  readonly #holders = new Map<PartitionBatches, Set<number>>();
  /** The nodes whose recovery has truncated each partition. */
  readonly #truncated = new Map<PartitionBatches, Set<number>>();

  constructor(
    private readonly run: Run,
    private readonly logs: LogProbe,
    private readonly isNonDurable: (topic: string) => boolean,
  ) {
    logs.onAdded.on(({ replica }) => void getOrInsert(this.#holders, replica.facts, () => new Set()).add(replica.node));
  }

  truncatedInRecovery(node: number, facts: PartitionBatches): void {
    getOrInsert(this.#truncated, facts, () => new Set()).add(node);
  }

  explainsLoss(node: number, topic: string, { topicId, index }: Pick<PartitionImage, "topicId" | "index">): boolean {
    const facts = this.logs.partitions.get(`${topicId}/${index}`);
    if (this.run.isCorrupt(node) || this.#had(node, DESTRUCTIVE)) return this.#grant("lost-records", node, true);
    // The topic was created while the node was down or starting, or just before a crash.
    if (facts === undefined || facts.committedEnd === 0 || this.#holders.get(facts)?.has(node) !== true)
      return this.#grant(
        "log-never-written",
        node,
        this.run.cluster.node(node).machine.starts > 1 || this.#had(node, START_DELAYS),
      );
    // A power loss can keep a later unsynced batch and drop an earlier one, which looks like corruption.
    if (this.#had(node, ["page-lost"]) && this.#truncated.get(facts)?.has(node) === true)
      return this.#grant("torn-write", node, true);
    // In unsynced compacted batches, recovery cannot distinguish offset gaps from corruption.
    if (facts.compacted && this.#had(node, CRASHES)) return this.#grant("compacted-tail", node, true);
    const lostCache = (facts.nonDurable || this.isNonDurable(topic)) && this.#had(node, ["power-lost"]);
    return this.#grant("lost-records", node, lostCache);
  }

  explainsOfflineDirectory(node: number): boolean {
    return this.#grant("offline-directory", node, this.run.isCorrupt(node) || this.#had(node, IO_ERRORS));
  }

  explainsHangingDisk(node: number): boolean {
    const isSlow =
      this.run.cluster.node(node).machine.disk.syncDelayMs > 0 ||
      (this.run.plan.hardware ?? []).some((one) => one.node === node && (one.syncDelayMs ?? 0) > 0);
    return this.#grant("slow-disk", node, isSlow || this.#had(node, DELAYS));
  }

  /**
   * Whether the node has ever had one of these effects. A node remembers a loss across restarts, and may detect
   * corruption much later.
   */
  #had(node: number, effects: readonly string[]): boolean {
    const { name } = this.run.cluster.node(node).machine;
    return effects.some((effect) => this.run.sim.effectsAt.has(`${name} ${effect}`));
  }

  #grant(excuse: Excuse, node: number, isExplained: boolean): boolean {
    if (isExplained) this.run.excuse?.(excuse, node);
    return isExplained;
  }
}
