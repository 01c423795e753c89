"""confluent-kafka (librdkafka) at listeners that let nobody in who does not belong."""
import os
import re
import time
import traceback
import uuid

from confluent_kafka import Consumer, Producer

FOLDER, PASSWORD = os.environ["SECURE_FOLDER"], os.environ["SECURE_PASSWORD"]
SSL, SASL, SHORT = (os.environ[name] for name in ("SECURE_SSL", "SECURE_SASL", "SECURE_SHORT"))
AT_ONCE, PATIENCE = 5, 15  # seconds: whoever is refused learns so at once, not when the client's patience ends


def check(what, body):
    began = time.monotonic()
    try:
        body()
        print(f"ok: librdkafka: {what} ({round((time.monotonic() - began) * 1000)} ms)", flush=True)
    except Exception as error:
        traceback.print_exc()
        print(f"FAILED: librdkafka: {what}: {str(error)[:300]!r}", flush=True)


def tls(name=None, servers=SSL, authority="ca"):
    own = {} if name is None else {"ssl.certificate.location": f"{FOLDER}/{name}.crt", "ssl.key.location": f"{FOLDER}/{name}.key"}
    return {"bootstrap.servers": servers, "security.protocol": "SSL", "ssl.ca.location": f"{FOLDER}/{authority}.pem", **own}


def login(mechanism, password=PASSWORD):
    return {**tls(servers=SASL), "security.protocol": "SASL_SSL", "sasl.mechanism": mechanism, "sasl.username": "alice", "sasl.password": password}


def bearer(name):
    with open(f"{FOLDER}/{name}") as file:
        token = file.read()
    return {**tls(servers=SASL), "security.protocol": "SASL_SSL", "sasl.mechanism": "OAUTHBEARER", "oauth_cb": lambda _: (token, time.time() + 3600)}


def write(settings, topic, value):
    """Returns what the client says of its trouble until the record is written, or refused."""
    said, outcome = [], []
    producer = Producer({**settings, "error_cb": said.append})
    producer.produce(topic, value=value, on_delivery=lambda error, _: outcome.append(error))
    end = time.monotonic() + PATIENCE
    while not outcome and not said and time.monotonic() < end:
        producer.poll(0.05)
    refusal = said[0] if said else outcome[0] if outcome else "silence"
    producer.purge()
    return refusal


def writes_and_reads(settings):
    value = str(uuid.uuid4())
    refusal = write(settings, "open", value)
    if refusal is not None:
        raise AssertionError(refusal)
    consumer = Consumer({**settings, "group.id": value, "auto.offset.reset": "earliest", "fetch.wait.max.ms": 100})
    consumer.subscribe(["open"])
    end = time.monotonic() + PATIENCE
    while time.monotonic() < end:
        message = consumer.poll(0.2)
        if message is not None and message.error() is None and message.value().decode() == value:
            return consumer.close()
    raise AssertionError("its record has not come")


def refused(what, words, settings, topic="open"):
    def run():
        began = time.monotonic()
        said = str(write(settings, topic, "no"))
        if not re.search(words, said):
            raise AssertionError(f"wanted {words}, got {said}")
        if time.monotonic() - began > AT_ONCE:
            raise AssertionError(f"only after {time.monotonic() - began} s")
    check(f"{what}: told at once", run)


check("TLS with a certificate: writes and reads", lambda: writes_and_reads(tls("alice")))
for mechanism in ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"]:
    check(f"{mechanism}: writes and reads", lambda: writes_and_reads(login(mechanism)))
check("OAUTHBEARER: writes and reads", lambda: writes_and_reads(bearer("token")))
for mechanism in ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"]:
    refused(f"a wrong password by {mechanism}", "_AUTHENTICATION.*(Invalid username or password|invalid credentials)", login(mechanism, "wrong"))
refused("a token that somebody else has signed", "_AUTHENTICATION", bearer("forged-token"))
# Its certificate is not shown to a server that names other authorities, and so the server misses one.
refused("a certificate of an unknown authority", "alert (unknown ca|certificate required)", tls("stranger"))
refused("a certificate that has expired", "alert certificate expired", tls("late"))
refused("no certificate", "alert certificate required", tls())
refused("a server of an unknown authority", "_SSL.*certificate verify failed", tls("alice", authority="stranger-ca"))
refused("a topic that it may not see", "TOPIC_AUTHORIZATION_FAILED", tls("alice"), topic="closed")
time.sleep(max(0, int(os.environ["SECURE_SHORT_UNTIL"]) + 1 - time.time()))
refused("a server whose certificate has expired", "_SSL.*certificate verify failed", tls("alice", servers=SHORT))
