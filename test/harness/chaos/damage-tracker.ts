/**
 * Which disks can be relied on. One may be wiped or damaged only while every other holds what it should: a majority of voters has all that the quorum has
 * committed, each of its partitions has another member in sync, and the repair of the damage before was seen. The simulator's tracker knows all
 * disks; this one asks the cluster, as an operator would before taking a disk out.
 */
import type { Cluster, Health } from "./cluster.js";
import { within } from "./commands.js";

const REPAIR_MS = 120_000;
const WHOLE_MS = 30_000;
const LOOK_EVERY_MS = 500;

export class DamageTracker {
  /** The node that was damaged last, until its repair is seen. */
  #damaged: number | null = null;
  repairs = 0;

  constructor(readonly cluster: Cluster) {}

  get damaged(): number | null {
    return this.#damaged;
  }

  /** Waits until the last damage is repaired. @returns what is still lacking when the time is up */
  repaired(): Promise<string | null> {
    return this.#nothingAgainst(REPAIR_MS, (health) => this.#open(health));
  }

  /** Waits until a disk may be damaged. @returns what speaks against it when the time is up */
  mayDamage(id: number): Promise<string | null> {
    return this.#nothingAgainst(
      WHOLE_MS,
      (health) => this.#open(health) ?? lacksWithout(health, id, this.cluster.ids.length),
    );
  }

  /** To be called before the damage is done. */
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

/** What a node lacks of what it should hold. */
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

/** What would not be whole any more without this node. */
function lacksWithout({ quorum, unhealthy }: Health, id: number, count: number): string | null {
  const whole =
    quorum?.members.filter((one) => one.id !== id && one.role !== "learner" && one.end >= quorum.committed).length ?? 0;
  if (whole <= count / 2) return `only ${whole} other voters hold what is committed`;
  const alone = unhealthy.find(({ replicas, isr }) => replicas.includes(id) && isr.every((one) => one === id));
  return alone === undefined ? null : `nobody else is in the ISR of ${alone.topic}-${alone.partition}`;
}
