"""The copy job by librdkafka, through confluent-kafka."""
import os
import sys
import threading

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

bootstrap = os.environ["COPY_BOOTSTRAP"]
producer = Producer({"bootstrap.servers": bootstrap, "transactional.id": os.environ["COPY_ID"], "transaction.timeout.ms": 20_000})
consumer = Consumer({
    "bootstrap.servers": bootstrap, "group.id": os.environ["COPY_GROUP"], "auto.offset.reset": "earliest", "enable.auto.commit": False,
    "isolation.level": "read_committed", "session.timeout.ms": 6_000, "fetch.wait.max.ms": 100,
})


def again(step):
    """Repeats a step for as long as librdkafka says that this is the way on."""
    while True:
        try:
            return step()
        except KafkaException as error:
            if not error.args[0].retriable():
                raise
            print(f"again: {error}", file=sys.stderr, flush=True)


def or_end(seconds, step):
    """
    Ends the job if a step hangs, and whoever runs it starts it again. Sending offsets knows no end once the group's coordinator has left the metadata, whatever timeout it is
    given (confluentinc/librdkafka#5456, #5511).
    """
    timer = threading.Timer(seconds, lambda: os._exit(75))
    timer.daemon = True
    timer.start()
    try:
        return step()
    finally:
        timer.cancel()


def rewind():
    for at in consumer.committed(consumer.assignment(), timeout=30):
        consumer.seek(TopicPartition(at.topic, at.partition, at.offset if at.offset >= 0 else 0))


def some(most):
    """What is there, and waits a little for the first."""
    records = []
    while len(records) < most and (one := consumer.poll(0 if records else 0.2)) is not None:
        if one.error():
            print(f"poll: {one.error()}", file=sys.stderr, flush=True)
        else:
            records.append(one)
    return records


again(lambda: producer.init_transactions(30))
consumer.subscribe([os.environ["COPY_FROM"]])
while True:
    records = some(40)
    if not records:
        continue
    producer.begin_transaction()
    try:
        ends = {}
        for one in records:
            producer.produce(os.environ["COPY_TO"], value=b"copy of " + one.value(), key=one.key(), partition=one.partition())
            ends[one.partition()] = one.offset() + 1
        offsets = [TopicPartition(os.environ["COPY_FROM"], partition, end) for partition, end in ends.items()]
        group = consumer.consumer_group_metadata()
        or_end(15, lambda: again(lambda: producer.send_offsets_to_transaction(offsets, group, 10)))
        again(lambda: producer.commit_transaction(30))
        print(f"copied {len(records)}", flush=True)
    except KafkaException as error:
        if not error.args[0].txn_requires_abort():
            raise
        print(f"aborts: {error}", file=sys.stderr, flush=True)
        again(lambda: producer.abort_transaction(30))
        rewind()
