/**
 * Produces records sequentially to one partition, and records each acknowledgement time. It switches leaders as soon as
 * any broker reports a new one, so measured outages reflect the cluster and not client timeouts.
 */
import { machineMs } from "../../../../platform/host/cross-process-monotonic-clock.js";
import { ProduceRequest, ProduceResponse } from "../../../../protocol/wire/messages/00-produce.js";
import { buildBatch } from "../../../../protocol/records/build-batch.js";
import type { World } from "../../../../platform/world/world.js";
import type { Acknowledged } from "./outages-and-loss.js";
import type { LeaderSearch, Leader } from "./leader-search.js";

/** A typical client request timeout. A failed leader is detected much sooner. */
const REQUEST_TIMEOUT_MS = 30_000;
/** After waiting this long for a response, or after an error, the writer starts polling for a new leader. */
const DOUBT_MS = 50;
const RETRY_MS = 10;

export interface Stream {
  readonly topic: string;
  readonly partition: number;
  /** -1 waits for all in-sync replicas, and 1 only for the leader. */
  readonly acks: -1 | 1;
  readonly everyMs: number;
}

export class SinglePartitionProducer {
  readonly acknowledged: Acknowledged[] = [];
  #leader: Leader | null = null;
  #isStopped = false;
  #ended: Promise<void> = Promise.resolve();

  constructor(
    readonly world: Pick<World, "clock">,
    readonly brokers: LeaderSearch,
    readonly stream: Stream,
    readonly nowMs: () => number = machineMs,
  ) {}

  start(): void {
    this.#ended = this.#run();
  }

  /** Stops writing. A record that is in flight may or may not be written. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#ended;
  }

  async #run(): Promise<void> {
    for (let sequence = 0; !this.#isStopped; sequence++) {
      while (!this.#isStopped && !(await this.#write(sequence)));
      await this.world.clock.sleep(this.stream.everyMs);
    }
  }

  /**
   * Retries one leader until it acknowledges the record or a newer leader is found. The writer never returns to an
   * older leader, which an isolated broker may still report.
   */
  async #write(sequence: number): Promise<boolean> {
    const { clock } = this.world;
    const { topic, partition } = this.stream;
    let isOpen = true;
    const goesOn = () => isOpen && !this.#isStopped;
    const leader = (this.#leader ??= await this.brokers.nextLeader(topic, partition, -1, goesOn));
    if (leader === null) return false;
    let doubt = (): void => undefined;
    const successor = new Promise<void>((resolve) => (doubt = resolve)).then(() =>
      this.brokers.nextLeader(topic, partition, leader.epoch, goesOn),
    );
    const timer = clock.after(DOUBT_MS, doubt);
    const insist = async (): Promise<"taken" | null> => {
      while (goesOn()) {
        if (await this.#produce(leader, sequence)) return "taken";
        doubt();
        await clock.sleep(RETRY_MS);
      }
      return null;
    };
    const outcome = await Promise.race([insist(), successor]);
    isOpen = false;
    timer.cancel();
    if (outcome === "taken") this.acknowledged.push({ sequence, atMs: this.nowMs(), by: leader.id });
    else this.#leader = outcome;
    return outcome === "taken";
  }

  async #produce({ id, topicId }: Leader, sequence: number): Promise<boolean> {
    const { topic, partition, acks } = this.stream;
    const records = buildBatch([
      { key: null, value: Buffer.from(String(sequence)), timestamp: this.world.clock.wallMs() },
    ]);
    const response = await this.brokers.link(id).ask(
      ProduceRequest,
      ProduceResponse,
      {
        acks,
        timeoutMs: REQUEST_TIMEOUT_MS,
        topicData: [{ name: topic, topicId, partitionData: [{ index: partition, records }] }],
      },
      REQUEST_TIMEOUT_MS,
    );
    return response?.responses[0]?.partitionResponses[0]?.errorCode === 0;
  }
}
