"""The load of other-clients.mjs by librdkafka."""
import json
import os
import struct
import sys
import threading
import time

from confluent_kafka import Consumer, Producer

WARM_S, MEASURE_S = 3, 8
brokers, topic, rate = sys.argv[1], sys.argv[2], int(sys.argv[3])
producer = Producer({"bootstrap.servers": brokers})
payload = os.urandom(1024)
failures = []
times = []  # from when each record was due until the consumer has it


def delivered(error, _message):
    if error is not None:
        failures.append(error)


def flush():
    if producer.flush(60) > 0 or failures:
        sys.exit(f"records were not acknowledged: {failures[:1]}")


def full_speed(seconds):
    until, count = time.monotonic() + seconds, 0
    while time.monotonic() < until:
        try:
            for _ in range(100):
                producer.produce(topic, payload, on_delivery=delivered)
                count += 1
            producer.poll(0)
        except BufferError:
            producer.poll(0.01)
    flush()
    return {"bytes": count * len(payload)}


def consume():
    consumer = Consumer({"bootstrap.servers": brokers, "group.id": topic, "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    while True:
        message = consumer.poll(1)
        if message is not None and message.error() is None:
            times.append(1000 * (time.monotonic() - struct.unpack_from("d", message.value())[0]))


def paced(seconds):
    times.clear()
    began, count = time.monotonic(), rate * seconds
    for i in range(count):
        due = began + i / rate
        time.sleep(max(0, due - time.monotonic()))
        producer.produce(topic, struct.pack("d", due) + payload[8:], on_delivery=delivered)
        producer.poll(0)
    flush()
    until = time.monotonic() + 30
    while len(times) < count:
        if time.monotonic() > until:
            sys.exit(f"{count - len(times)} records have not reached the consumer")
        time.sleep(0.001)
    times.sort()
    return {"p50": times[count // 2], "p99": times[int(count * 0.99)]}


time.sleep(1)  # the topic is new
if rate > 0:
    threading.Thread(target=consume, daemon=True).start()
load = paced if rate > 0 else full_speed
load(WARM_S)
print("{}", flush=True)
print(json.dumps(load(MEASURE_S)), flush=True)
os._exit(0)
