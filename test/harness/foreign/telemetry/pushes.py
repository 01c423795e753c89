"""Two producers, of which a subscription matches one, until a line comes on the input."""
import select
import sys

from confluent_kafka import Producer

producers = [Producer({"bootstrap.servers": sys.argv[1], "client.id": name}) for name in ("python-producer", "unasked")]
for _ in range(1200):
    for producer in producers:
        producer.produce("python", b"record")
        producer.poll(0)
    if select.select([sys.stdin], [], [], 0.1)[0]:
        break
for producer in producers:
    producer.flush(10)
