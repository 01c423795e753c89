/** Idempotent producers, one per partition of a topic, that write continuously and record the outcome of each send. */
import { type Kafka, Partitioners, type Producer } from "kafkajs";
import { check, type Sent, type Verdict } from "../../e2e/checker.js";
import { until } from "../../e2e/cluster.js";

const MOVES_RECORDS = 30;
const READ_MS = 60_000;

export class RecordLoad {
  readonly #sent: Sent[] = [];
  #stopped = false;
  #senders: readonly Promise<void>[] = [];

  private constructor(
    readonly kafka: Kafka,
    readonly topic: string,
  ) {}

  static async start(kafka: Kafka, topic: string, partitions: number): Promise<RecordLoad> {
    const load = new RecordLoad(kafka, topic);
    const admin = kafka.admin();
    await admin.connect();
    await admin.createTopics({ topics: [{ topic, numPartitions: partitions }], waitForLeaders: true });
    await admin.disconnect();
    load.#senders = Array.from({ length: partitions }, (_, partition) => load.#send(partition));
    return load;
  }

  get acknowledged(): number {
    return this.#sent.filter((one) => one.outcome === "acknowledged").length;
  }

  /** Waits until further records have been acknowledged in every partition. */
  async moves(why: string, withinMs: number): Promise<void> {
    const before = this.#perPartition();
    await until(withinMs, `writes go on ${why}`, () =>
      this.#perPartition().every((count, i) => count >= (before[i] ?? 0) + MOVES_RECORDS),
    );
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await Promise.all(this.#senders);
  }

  /** Stops without waiting for the producers, which may keep retrying for minutes. */
  abandon(): void {
    this.stop().catch(() => undefined);
  }

  /** Reads the whole topic and checks it against the recorded outcomes. */
  async verdict(): Promise<Verdict> {
    const admin = this.kafka.admin();
    await admin.connect();
    const offsets = await admin.fetchTopicOffsets(this.topic);
    await admin.disconnect();
    const ends = new Map(offsets.map((one) => [one.partition, Number(one.high)]));
    const log = new Map<number, string[]>([...ends.keys()].map((partition) => [partition, []]));
    const next = new Map<number, number>();
    const consumer = this.kafka.consumer({ groupId: "verdict" });
    await consumer.connect();
    await consumer.subscribe({ topic: this.topic, fromBeginning: true });
    await consumer.run({
      eachMessage: ({ partition, message }) => {
        log.get(partition)?.push(String(message.value));
        next.set(partition, Number(message.offset) + 1);
        return Promise.resolve();
      },
    });
    await until(READ_MS, "everything is read", () =>
      [...ends].every(([partition, end]) => (next.get(partition) ?? 0) >= end),
    );
    await consumer.disconnect();
    return check(this.#sent, log);
  }

  #perPartition(): readonly number[] {
    return this.#senders.map(
      (_, partition) =>
        this.#sent.filter((one) => one.partition === partition && one.outcome === "acknowledged").length,
    );
  }

  /**
   * A producer that has exhausted its retries is unusable, and is replaced. Its last record may or may not be in the
   * log, and is never resent.
   */
  async #send(partition: number): Promise<void> {
    for (let life = 0; !this.#stopped; life++) {
      const producer = this.kafka.producer({
        idempotent: true,
        maxInFlightRequests: 1,
        createPartitioner: Partitioners.DefaultPartitioner,
      });
      await producer.connect();
      await this.#sendWith(producer, `p${partition}.${life}`, partition);
      await producer.disconnect();
    }
  }

  async #sendWith(producer: Producer, name: string, partition: number): Promise<void> {
    for (let sequence = 0; !this.#stopped; sequence++) {
      const value = `${name}-${sequence}`;
      const outcome = await producer.send({ topic: this.topic, acks: -1, messages: [{ value, partition }] }).then(
        () => "acknowledged" as const,
        () => "unknown" as const,
      );
      this.#sent.push({ value, producer: name, sequence, partition, outcome });
      if (outcome === "unknown") return;
    }
  }
}
