/** The copy job by kafkajs. It cannot tell what became of a commit that failed, so it ends then: the next one begins where the group's offsets are. */
import kafkajs from "kafkajs";

const { COPY_BOOTSTRAP, COPY_FROM, COPY_TO, COPY_GROUP, COPY_ID } = process.env;
const kafka = new kafkajs.Kafka({ brokers: COPY_BOOTSTRAP.split(","), logLevel: kafkajs.logLevel.WARN });
const producer = kafka.producer({
  transactionalId: COPY_ID,
  idempotent: true,
  maxInFlightRequests: 1,
  transactionTimeout: 20_000,
  createPartitioner: kafkajs.Partitioners.DefaultPartitioner,
});
const consumer = kafka.consumer({ groupId: COPY_GROUP, sessionTimeout: 6_000, maxWaitTimeInMs: 100 });

/** Where each partition goes on. When a partition's leader moves, kafkajs may hand out again what it has handed out a moment ago. */
const nextOffsets = new Map();

const fail = (error) => {
  console.error(error);
  process.exit(1);
};
process.on("unhandledRejection", fail);
await producer.connect();
await (await producer.transaction()).abort(); // whatever its predecessor left open ends before the offsets are read
await consumer.connect();
await consumer.subscribe({ topic: COPY_FROM, fromBeginning: true });
await consumer.run({
  autoCommit: false,
  eachBatch: async ({ batch: { partition, messages: received }, resolveOffset, heartbeat }) => {
    const messages = received.filter(({ offset }) => Number(offset) >= (nextOffsets.get(partition) ?? 0));
    for (let from = 0; from < messages.length; from += 40) {
      const some = messages.slice(from, from + 40);
      const last = some.at(-1).offset;
      try {
        const transaction = await producer.transaction();
        const copies = some.map(({ key, value }) => ({ key, partition, value: `copy of ${value}` }));
        await transaction.send({ topic: COPY_TO, acks: -1, messages: copies });
        const offset = String(Number(last) + 1);
        const topics = [{ topic: COPY_FROM, partitions: [{ partition, offset }] }];
        await transaction.sendOffsets({ consumerGroupId: COPY_GROUP, topics });
        await transaction.commit();
        nextOffsets.set(partition, Number(offset));
      } catch (error) {
        fail(error);
      }
      console.log(`copied ${some.length}`);
      resolveOffset(last);
      await heartbeat();
    }
  },
});
