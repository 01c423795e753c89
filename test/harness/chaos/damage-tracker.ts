/**
 * Tracks which disks are reliable. A disk may be wiped or corrupted only while the other disks hold all data: a
 * majority of voters has every committed entry, each of the disk's partitions has another in-sync replica, and the
 * previous corruption is known to be repaired. The simulator's tracker inspects all disks. This tracker queries the
 * cluster, as an operator would before removing a disk.
 */
import type { Cluster, Health } from "./cluster.js";
import { within } from "./commands.js";

const REPAIR_MS = 120_000;
const WHOLE_MS = 30_000;
const LOOK_EVERY_MS = 500;

export class DamageTracker {
  /** The node whose disk was corrupted last, until its repair is observed. */
  #damaged: number | null = null;
  repairs = 0;

  constructor(readonly cluster: Cluster) {}

  get damaged(): number | null {
    return this.#damaged;
  }

  /** Waits until the last corruption is repaired. @returns what is still missing on timeout */
  repaired(): Promise<string | null> {
    return this.#nothingAgainst(REPAIR_MS, (health) => this.#open(health));
  }

  /** Waits until the node's disk may be corrupted safely. @returns the reason why it may not, on timeout */
  mayDamage(id: number): Promise<string | null> {
    return this.#nothingAgainst(
      WHOLE_MS,
      (health) => this.#open(health) ?? lacksWithout(health, id, this.cluster.ids.length),
    );
  }

  /** Call before corrupting the disk. */
  declare(id: number): void {
    this.#damaged = id;
  }

  async #nothingAgainst(limitMs: number, judge: (health: Health) => string | null): Promise<string | null> {
    let against: string | null = null;
    const nothing = await within(
      limitMs,
      async () => {
        const health = await this.cluster.health();
        against = health === null ? "no node tells how the cluster is" : judge(health);
        return against === null ? true : null;
      },
      LOOK_EVERY_MS,
    );
    return nothing === null ? against : null;
  }

  #open(health: Health): string | null {
    const id = this.#damaged;
    if (id === null) return null;
    const open = this.cluster.node(id).isReady ? lacksAt(health, id) : `node ${id} does not serve`;
    if (open !== null) return `not repaired yet: ${open}`;
    this.#damaged = null;
    this.repairs++;
    return null;
  }
}

/** Describes how the node is not yet fully recovered, or returns null if it is. */
function lacksAt({ quorum, brokers, unhealthy }: Health, id: number): string | null {
  const members = quorum?.members.filter((one) => one.id === id) ?? [];
  const [member] = members;
  if (quorum === null || member === undefined || members.length !== 1 || member.role === "learner")
    return `node ${id} does not vote`;
  if (member.end < quorum.committed)
    return `node ${id} has the quorum's log up to ${member.end} of ${quorum.committed}`;
  if (brokers.find((one) => one.id === id)?.state !== "up") return `broker ${id} is not up`;
  const behind = unhealthy.find(({ replicas, isr }) => replicas.includes(id) && !isr.includes(id));
  return behind === undefined ? null : `broker ${id} is not in the ISR of ${behind.topic}-${behind.partition}`;
}

/** Describes which data would be at risk without this node, or returns null if none would. */
function lacksWithout({ quorum, unhealthy }: Health, id: number, count: number): string | null {
  const whole =
    quorum?.members.filter((one) => one.id !== id && one.role !== "learner" && one.end >= quorum.committed).length ?? 0;
  if (whole <= count / 2) return `only ${whole} other voters hold what is committed`;
  const alone = unhealthy.find(({ replicas, isr }) => replicas.includes(id) && isr.every((one) => one === id));
  return alone === undefined ? null : `nobody else is in the ISR of ${alone.topic}-${alone.partition}`;
}
