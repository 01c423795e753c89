"""confluent-kafka-python with its own serializers. It posts Protobuf as a descriptor. See main.mjs."""
import json
import sys
import traceback
from pathlib import Path

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.error import SchemaRegistryError
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

job = json.load(sys.stdin)


def new_client():
    return SchemaRegistryClient({"url": job["registry"]})


def text_of(file):
    return Path(job["files"], file).read_text()


def class_of(file, message):
    """What protoc would generate."""
    pool = descriptor_pool.DescriptorPool()
    for one in descriptor_pb2.FileDescriptorSet.FromString(Path(job["descriptors"], f"{file}.binpb").read_bytes()).file:
        pool.Add(one)
    return message_factory.GetMessageClass(pool.FindMessageTypeByName(message))


def serialize(write, context):
    client, kind = new_client(), write["type"]
    conf = {"schema.id.serializer": header_schema_id_serializer} if write.get("inHeader") else {}
    if kind == "PROTOBUF":
        message = class_of(write["file"], write["message"])
        return ProtobufSerializer(message, client, conf)(json_format.ParseDict(write["value"], message()), context)
    references = [SchemaReference(**one) for one in write["references"]]
    for one in references:
        client.register_schema(one.subject, Schema(text_of(one.subject), kind))
    schema = Schema(text_of(write["file"]), kind, references)
    serializer = AvroSerializer(client, schema, conf=conf) if kind == "AVRO" else JSONSerializer(schema, client, conf=conf)
    return serializer(write["value"], context)


def deserialize(read, record):
    client, context = new_client(), SerializationContext(read["topic"], MessageField.VALUE, record.headers())
    if read["type"] == "AVRO":
        return AvroDeserializer(client)(record.value(), context)
    if read["type"] == "JSON":
        return JSONDeserializer(None, schema_registry_client=client)(record.value(), context)
    deserializer = ProtobufDeserializer(class_of(read["file"], read["message"]), {}, client)
    return json_format.MessageToDict(deserializer(record.value(), context))


def attempt(work, *arguments):
    try:
        return work(*arguments)
    except SchemaRegistryError as error:
        return error.http_status_code
    except Exception:
        return traceback.format_exc()[-600:]


def produce(write):
    context = SerializationContext(write["topic"], MessageField.VALUE, [])
    producer.produce(write["topic"], serialize(write, context), headers=context.headers)
    return "written" if producer.flush(20) == 0 else "not acknowledged"


def consume(read):
    consumer.assign([TopicPartition(read["topic"], 0, OFFSET_BEGINNING)])
    return [attempt(deserialize, read, record) for record in consumer.consume(read["count"], 20)]


producer = Producer({"bootstrap.servers": job["brokers"]})
consumer = Consumer(
    {"bootstrap.servers": job["brokers"], "group.id": "python", "enable.auto.commit": False, "fetch.wait.max.ms": 10}
)
print(json.dumps([attempt(produce, one) for one in job["writes"]] + [consume(one) for one in job["reads"]]))
consumer.close()
