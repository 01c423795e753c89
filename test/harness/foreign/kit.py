"""What the checks by confluent-kafka (librdkafka) share. A check is one line."""
import os
import threading
import time
import traceback

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer
from confluent_kafka.admin import AdminClient, NewTopic

BOOTSTRAP = os.environ["KONTIKI_BOOTSTRAP"]
WAIT = 30  # seconds, for anything that the cluster has to bring about
admin = AdminClient({"bootstrap.servers": BOOTSTRAP})


def check(what):
    """Runs a function at once and prints how it went; the next check runs in any case."""
    def run(body):
        began = time.monotonic()
        try:
            body()
            print(f"ok: librdkafka: {what} ({round((time.monotonic() - began) * 1000)} ms)", flush=True)
        except Exception as error:
            traceback.print_exc()
            print(f"FAILED: librdkafka: {what}: {str(error)[:300]!r}", flush=True)
    return run


def equal(got, want):
    if got != want:
        raise AssertionError(f"wanted {str(want)[:120]}, got {str(got)[:120]}")


def until(what, holds, step=lambda: time.sleep(0.05)):
    end = time.monotonic() + WAIT
    while not holds():
        if time.monotonic() > end:
            raise AssertionError(f"not within {WAIT} s: {what}")
        step()


def make(topic, partitions=1, config=None):
    admin.create_topics([NewTopic(topic, num_partitions=partitions, config=config or {})])[topic].result(WAIT)


def send(topic, values, partition=-1, **config):
    """Produces and waits for every report; returns offsets by value."""
    producer = Producer({"bootstrap.servers": BOOTSTRAP, **{name.replace("_", "."): value for name, value in config.items()}})
    offsets, faults = {}, []
    def told(error, message):
        if error is not None:
            faults.append(error)
        else:
            offsets[message.value().decode()] = message.offset()
    for value in values:
        producer.produce(topic, value=value, key=f"key of {value}", headers=[("h", value.encode()), ("empty", None)], partition=partition, on_delivery=told)
        producer.poll(0)
    equal(producer.flush(WAIT), 0)
    equal(faults, [])
    return offsets


def consumer(group, **config):
    return Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": group, "auto.offset.reset": "earliest", "fetch.wait.max.ms": 200, **{name.replace("_", "."): value for name, value in config.items()}})


def take(reader, count):
    got = []
    def more():
        message = reader.poll(0.5)
        if message is None:
            return
        if message.error():
            if message.error().code() == KafkaError.UNKNOWN_TOPIC_OR_PART or message.error().retriable():
                return
            raise KafkaException(message.error())
        got.append(message)
    until(f"{count} records", lambda: len(got) >= count, more)
    return got


class Member:
    """A consumer on a thread of its own; tells what it holds and what it was handed."""

    def __init__(self, group, topic, **config):
        self.got, self.revoked, self.assigned, self.fault = [], 0, 0, None
        self.held = set()
        today = config.get("group_protocol") == "consumer"  # its timeouts are the brokers'
        self.cooperative = today or config.get("partition_assignment_strategy") == "cooperative-sticky"
        self.reader = consumer(group, **({} if today else {"session_timeout_ms": 6000, "heartbeat_interval_ms": 200}), **config)
        self.reader.subscribe([topic], on_assign=self.take, on_revoke=self.give, on_lost=self.give)
        self.stop = threading.Event()
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def take(self, _, partitions):
        self.assigned += 1
        new = {one.partition for one in partitions}
        self.held = self.held | new if self.cooperative else new

    def give(self, _, partitions):
        self.revoked += len(partitions)
        self.held = self.held - {one.partition for one in partitions}

    def run(self):
        try:
            while not self.stop.is_set():
                message = self.reader.poll(0.1)
                if message is not None and not message.error():
                    self.got.append(message.value().decode())
            self.reader.close()
        except Exception as error:
            self.fault = error

    def close(self):
        self.stop.set()
        self.thread.join(WAIT)
        if self.fault is not None:
            raise self.fault


def live(group, topic):
    """A member of today in a process of its own, until it is killed."""
    reader = consumer(group, group_protocol="consumer")
    reader.subscribe([topic])
    while True:
        reader.poll(0.1)
