/**
 * Repairs this broker's replicas from other replicas, and serves their repairs.
 *
 *   a read or the scrub marks an offset ──▶ ReplicaRepair ──▶ RepairSources ──FetchForRepair──▶ serveRepair
 *
 * A replica that finds corruption while running stays in the ISR, and keeps leading or fetching during its repair.
 */
import type { PartitionImage } from "../../../controller/metadata/image-interfaces.js";
import { Semaphore } from "../../../platform/base/semaphore.js";
import type { World } from "../../../platform/world/world.js";
import type { LocalReplicas } from "../local-replicas.js";
import type { ReplicaManagerParts } from "../replica-manager-dependencies.js";
import { keyOf, type Replica } from "../replica.js";
import type { RepairQuery, RepairReply } from "./repair-messages.js";
import { hasSource } from "./repair-sources.js";
import { ReplicaRepair, type RepairCounts } from "./replica-repair.js";
import { serveRepair } from "./serve-repair.js";
import { skipMissingFiles } from "./skip-missing-files.js";

const SCANS_MAX = 4;
const TRANSFERS_MAX = 2;

export class ReplicaRepairs {
  /** Since startup. */
  readonly counts: RepairCounts = { repaired: 0, repairedBytes: 0, failed: 0 };
  readonly #running = new Map<Replica, { readonly repair: ReplicaRepair; readonly done: Promise<unknown> }>();
  readonly #limits = { scans: new Semaphore(SCANS_MAX), transfers: new Semaphore(TRANSFERS_MAX) };
  #closed = false;

  constructor(
    readonly world: World,
    readonly parts: ReplicaManagerParts,
    readonly replicas: Pick<LocalReplicas, "get">,
  ) {}

  onOpened(replica: Replica): void {
    replica.log.repair.onCorrupt = () => {
      const partition = this.parts.coordination.image.topicById(replica.topicId)?.partition(replica.partition);
      replica.log.repair.isExpected = hasSource(replica, partition?.replicas ?? []);
      replica.onRepairProgress();
      this.#wake(replica);
    };
  }

  /** Called before the replica's role or ISR changes. */
  onAssigned(replica: Replica, partition: PartitionImage): void {
    const { repair } = replica.log;
    repair.isExpected = hasSource(replica, partition.replicas);
    if (!replica.log.isCorrupt && !repair.lacksProducers) return;
    const to = partition.replicas.length > 1 ? null : repair.missingOldestEnd;
    if (to !== null) this.world.own(skipMissingFiles(this.world, replica, to, partition), "skipping missing files");
    this.#wake(replica);
    this.#running.get(replica)?.repair.onAssigned(partition);
  }

  async serve(query: RepairQuery): Promise<RepairReply | null> {
    const replica = this.replicas.get(keyOf(query.topicId, query.partition));
    if (replica === undefined) return null;
    return this.parts.directories.attend(replica.log, serveRepair(this.world, replica, query));
  }

  async close(): Promise<void> {
    this.#closed = true;
    const running = [...this.#running.values()];
    for (const { repair } of running) repair.stop();
    for (const { done } of running) await done;
  }

  #wake(replica: Replica): void {
    const known = this.#running.get(replica);
    if (known !== undefined || this.#closed) return known?.repair.wake();
    const repair = new ReplicaRepair(this.world, replica, { ...this.parts, ...this.#limits, counts: this.counts });
    const done = this.parts.directories.attend(replica.log, repair.run()).then((result) => {
      this.#running.delete(replica);
      if (result === null)
        repair.stop(); // the disk has failed
      else if (!replica.log.isClosed && replica.log.repair.isNeeded) this.#wake(replica);
    });
    this.#running.set(replica, { repair, done });
    this.world.own(done, "repairing a replica");
  }
}
