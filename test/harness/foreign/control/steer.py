"""Steers a test cluster by urllib, under a producer of librdkafka."""
import json
import os
from urllib.request import ProxyHandler, Request, build_opener

from confluent_kafka import Producer


def control(method, path, **body):
    request = Request(os.environ["CONTROL_URL"] + path, json.dumps(body).encode(), method=method)
    return json.load(build_opener(ProxyHandler({})).open(request))


servers = control("POST", "/start", topics={"orders": {}})["bootstrapServers"]
fault = control("POST", "/faults", api="Produce", close=True, handled=True, times=1, topic=None)
producer = Producer({"bootstrap.servers": servers, "enable.idempotence": True})
producer.produce("orders", b"once")
assert producer.flush(30) == 0
struck = control("POST", f"/faults/{fault['id']}/wait")["struck"]
before = control("GET", "/topics/orders/records")
control("POST", "/advance", duration="8d")
print(struck, len(before), len(control("GET", "/topics/orders/records")))
