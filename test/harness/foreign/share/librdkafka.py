"""librdkafka's share consumer, and its consumer with client.rack, by confluent-kafka. One line a check."""
import json

from confluent_kafka import AcknowledgeType, Consumer, ShareConsumer, TopicPartition
from confluent_kafka.admin import AlterConfigOpType, ConfigEntry, ConfigResource, ResourceType
from kit import BOOTSTRAP, WAIT, admin, check, equal, make, send, take, until

ACCEPT, RELEASE, REJECT = AcknowledgeType.ACCEPT, AcknowledgeType.RELEASE, AcknowledgeType.REJECT
EXPLICIT = {"share.acknowledgement.mode": "explicit"}


def queue(of, partitions=1, settings={}):
    """A topic and a share group of the same name, which begins at the earliest offset."""
    name = f"rd-share-{of}"
    settings = {"share.auto.offset.reset": "earliest", **settings}
    entries = [ConfigEntry(key, value, incremental_operation=AlterConfigOpType.SET) for key, value in settings.items()]
    for change in admin.incremental_alter_configs([ConfigResource(ResourceType.GROUP, name, incremental_configs=entries)]).values():
        change.result(WAIT)
    make(name, partitions)
    return name


def join(name, config={}):
    member = ShareConsumer({"bootstrap.servers": BOOTSTRAP, "group.id": name, "fetch.wait.max.ms": 100, **config})
    member.subscribe([name])
    return member


def work(member, count, verdict=None):
    """Polls and commits until so many records have come, and returns them as "value x delivery count"."""
    got = []
    def more():
        for message in member.poll(0.2):
            equal(message.error(), None)
            got.append(f"{message.value().decode()}x{message.delivery_count()}")
            if verdict is not None:
                member.acknowledge(message, verdict(message))
        equal([fault for fault in member.commit_sync(WAIT).values() if fault is not None], [])
    until(f"{count} records", lambda: len(got) >= count, more)
    return got


@check("share groups: each record of three partitions comes once, in every codec")
def _():
    name = queue("codecs", 3)
    values = {codec: [f"{codec} {i}" for i in range(100)] for codec in ["none", "gzip", "snappy", "lz4", "zstd"]}
    for codec, some in values.items():
        send(name, some, compression_type=codec)
    with join(name) as member:
        equal(sorted(work(member, 500)), sorted(f"{value}x1" for some in values.values() for value in some))


@check("share groups: released records come again up to the limit, accepted and rejected ones do not")
def _():
    name = queue("explicit", settings={"share.delivery.count.limit": "3"})
    send(name, list("0123"))
    with join(name, EXPLICIT) as member:
        equal(sorted(work(member, 6, lambda message: [ACCEPT, RELEASE, REJECT, ACCEPT][message.offset()])), ["0x1", "1x1", "1x2", "1x3", "2x1", "3x1"])
        send(name, ["4"])
        equal(work(member, 1, lambda _: ACCEPT), ["4x1"])


@check("share groups: what a closing member holds goes to the next at once")
def _():
    name = queue("close", settings={"share.record.lock.duration.ms": "60000"})
    send(name, ["held"])
    with join(name, EXPLICIT) as member:
        until("a record", lambda: len(member.poll(0.2)) > 0)
    with join(name) as member:
        equal(work(member, 1), ["heldx2"])


@check("client.rack: records come from the follower in that rack")
def _():
    make("rd-zone")
    values = [str(i) + " " * 10_000 for i in range(20)]
    send("rd-zone", values)
    placed = admin.list_topics("rd-zone", timeout=WAIT).topics["rd-zone"].partitions[0]
    follower = next(node for node in admin.describe_cluster().result(WAIT).nodes if node.id != placed.leader)
    reports = []
    reader = Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": "rd-zone", "client.rack": follower.rack, "statistics.interval.ms": 100, "stats_cb": reports.append})
    reader.assign([TopicPartition("rd-zone", 0, 0)])
    equal([message.value().decode() for message in take(reader, 20)], values)
    def senders():
        return [one["nodeid"] for report in reports[-1:] for one in json.loads(report)["brokers"].values() if one["rxbytes"] > 100_000]
    until("its statistics show the records", senders, lambda: reader.poll(0.1))
    equal(senders(), [follower.id])
    reader.close()
