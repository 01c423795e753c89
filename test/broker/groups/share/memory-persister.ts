/**
 * Fakes the share coordinators for a group coordinator: state in a map, fenced by state epoch. A test can fail or delay
 * calls.
 */
import type {
  InitialState,
  Persisted,
  Persister,
  SharePartitionKey,
  StateSummary,
} from "../../../../src/broker/share/persister.js";

const DONE = { ok: true, value: null } as const;
const FENCED = { ok: false, error: "FENCED_STATE_EPOCH", message: "fenced" } as const;
const NONE: StateSummary = { stateEpoch: 0, leaderEpoch: 0, startOffset: -1, deliveryCompleteCount: -1 };

export class MemoryPersister implements Pick<Persister, "initialize" | "delete" | "readSummary"> {
  readonly states = new Map<string, StateSummary>();
  /** Selects the calls that fail without changing state. */
  fails: (key: SharePartitionKey) => boolean = () => false;
  /** While this is not null, calls are queued here until the test runs them. */
  held: (() => void)[] | null = null;
  calls = 0;

  static nameOf({ groupId, topicId, partition }: SharePartitionKey): string {
    return `${groupId} ${topicId} ${partition}`;
  }

  async initialize(key: SharePartitionKey, { stateEpoch, startOffset }: InitialState): Promise<Persisted> {
    return await this.#call(key, (name) => {
      const stored = this.states.get(name)?.stateEpoch ?? -1;
      if (stateEpoch < stored) return FENCED;
      const deliveryCompleteCount = startOffset < 0 ? -1 : 0;
      if (stateEpoch > stored)
        this.states.set(name, { stateEpoch, leaderEpoch: 0, startOffset, deliveryCompleteCount });
      return DONE;
    });
  }

  async delete(key: SharePartitionKey, stateEpoch: number): Promise<Persisted> {
    return await this.#call(key, (name) => {
      if (stateEpoch < (this.states.get(name)?.stateEpoch ?? -1)) return FENCED;
      this.states.delete(name);
      return DONE;
    });
  }

  async readSummary(key: SharePartitionKey): Promise<Persisted<StateSummary>> {
    return await this.#call(key, (name) => ({ ok: true, value: this.states.get(name) ?? NONE }));
  }

  /** Runs the queued calls and stops queueing. */
  release(): void {
    for (const run of this.held ?? []) run();
    this.held = null;
  }

  async #call<Value>(key: SharePartitionKey, run: (name: string) => Persisted<Value>): Promise<Persisted<Value>> {
    this.calls++;
    const { held } = this;
    if (held !== null) await new Promise<void>((resolve) => held.push(resolve));
    if (this.fails(key)) return { ok: false, error: "COORDINATOR_NOT_AVAILABLE", message: "no answer" };
    return run(MemoryPersister.nameOf(key));
  }
}
