"""Groups of the consumer protocol (KIP-848) by librdkafka, through confluent-kafka."""
import subprocess
import sys

from kit import Member, check, consumer, equal, make, send, take, until

TODAY = {"group_protocol": "consumer"}


def fill(topic, name, sent):
    for partition in range(4):
        values = [f"{name} {partition} {i}" for i in range(10)]
        send(topic, values, partition=partition)
        sent += values


@check("groups of today by range: a member joins, reads its share, and leaves")
def _():
    topic, group, sent = "py-today-range", "py-group-today-range", []
    make(topic, 4)
    one = Member(group, topic, group_remote_assignor="range", **TODAY)
    two = None
    try:
        until("the first holds all", lambda: len(one.held) == 4)
        fill(topic, "alone", sent)
        until("the first reads all", lambda: len(one.got) == 40)
        two = Member(group, topic, group_remote_assignor="range", **TODAY)
        until("each holds two", lambda: len(one.held) == 2 and len(two.held) == 2 and not one.held & two.held)
        equal(one.revoked, 2)
        fill(topic, "two", sent)
        until("they read all between them", lambda: len(one.got) + len(two.got) >= 80)
        two.close()
        until("the first holds all again", lambda: len(one.held) == 4)
        fill(topic, "again", sent)
        until("the first reads the rest", lambda: len(one.got) + len(two.got) >= 120)
        equal(sorted(one.got + two.got), sorted(sent))
    finally:
        one.close()
        if two is not None:
            two.close()


@check("groups of today: a member that is killed gives its partitions back when its session ends")
def _():
    make("py-today-killed", 4)
    other = None
    one = Member("py-group-today-killed", "py-today-killed", **TODAY)
    try:
        until("the first holds all", lambda: len(one.held) == 4)
        other = subprocess.Popen([sys.executable, "-c", "from kit import live; live('py-group-today-killed', 'py-today-killed')"])
        until("each holds two", lambda: len(one.held) == 2)
        other.kill()
        until("the first holds all again", lambda: len(one.held) == 4)
    finally:
        one.close()
        if other is not None:
            other.kill()
            other.wait()


@check("groups of today: a static member comes back to its partitions, and the other keeps its own")
def _():
    make("py-today-static", 4)
    one = Member("py-group-today-static", "py-today-static", group_instance_id="one", **TODAY)
    two = Member("py-group-today-static", "py-today-static", group_instance_id="two", **TODAY)
    try:
        until("each holds two", lambda: len(one.held) == 2 and len(two.held) == 2 and not one.held & two.held)
        held, revoked = set(two.held), one.revoked
        two.close()
        two = Member("py-group-today-static", "py-today-static", group_instance_id="two", **TODAY)
        until("it is back with the same", lambda: two.held == held)
        equal(one.revoked, revoked)
    finally:
        one.close()
        two.close()


@check("groups of today: the broker resolves a regular expression")
def _():
    for topic in ("py-today-re-a", "py-today-re-b", "py-today-other"):
        make(topic)
        send(topic, [topic])
    reader = consumer("py-group-today-re", **TODAY)
    reader.subscribe(["^py-today-re-.*"])
    equal(sorted(one.value().decode() for one in take(reader, 2)), ["py-today-re-a", "py-today-re-b"])
    reader.close()
