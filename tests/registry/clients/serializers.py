"""confluent-kafka's three serializers, each with a schema that refers to another.

usage: serializers.py write|read BOOTSTRAP URLS FOLDER [RECORDS]

write: for each of the topics avro, json and protobuf, one record with the id before the value and
       one with the GUID in a header.
read:  prints the first RECORDS records of each topic as JSON.
"""

import importlib
import json
import pathlib
import sys

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import (Schema, SchemaReference, SchemaRegistryClient,
                                             header_schema_id_serializer)
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import json_format
import grpc_tools
from grpc_tools import protoc

HERE = pathlib.Path(__file__).resolve().parent
BET = {"who": "Žofie", "stake": {"cents": 250}, "tags": {"sport": "ice hockey"}}
AVRO_MONEY = {"type": "record", "name": "shop.Money", "fields": [{"name": "cents", "type": "int"}]}
AVRO_BET = {"type": "record", "name": "shop.Bet", "fields": [
    {"name": "who", "type": "string"}, {"name": "stake", "type": "shop.Money"},
    {"name": "tags", "type": {"type": "map", "values": "string"}}]}
JSON_MONEY = {"type": "object", "properties": {"cents": {"type": "integer"}}}
JSON_BET = {"title": "Bet", "type": "object", "required": ["who"],
            "properties": {"who": {"type": "string"}, "stake": {"$ref": "money.json"}}}


def compiled_bet(folder):
    known = pathlib.Path(grpc_tools.__file__).parent / "_proto"
    assert protoc.main(["protoc", f"-I{HERE}", f"-I{known}", f"--python_out={folder}",
                        "money.proto", "bet.proto"]) == 0
    sys.path.insert(0, folder)
    return importlib.import_module("bet_pb2").Bet


def with_money(registry, kind, name, money, bet):
    subject = f"money/{kind}"
    registry.register_schema(subject, Schema(json.dumps(money), kind))
    return Schema(json.dumps(bet), kind, [SchemaReference(name, subject, 1)])


def write(bootstrap, registry, bet_type):
    avro = with_money(registry, "AVRO", "shop.Money", AVRO_MONEY, AVRO_BET)
    plain = with_money(registry, "JSON", "money.json", JSON_MONEY, JSON_BET)
    producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True})
    errors = []
    for settings in {}, {"schema.id.serializer": header_schema_id_serializer}:
        keys = AvroSerializer(registry, '"string"', conf=dict(settings))
        for topic, serializer, bet in (
                ("avro", AvroSerializer(registry, avro, conf=dict(settings)), BET),
                ("json", JSONSerializer(plain, registry, conf=dict(settings)), BET),
                ("protobuf", ProtobufSerializer(bet_type, registry, dict(settings)),
                 json_format.ParseDict(BET, bet_type()))):
            # Its deserializers refuse fewer than six bytes, also behind a header.
            headers = []
            key = keys("a long key", SerializationContext(topic, MessageField.KEY, headers))
            value = serializer(bet, SerializationContext(topic, MessageField.VALUE, headers))
            assert bool(headers) == bool(settings), headers
            producer.produce(topic, value, key, headers=headers,
                             on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(120) == 0 and errors == [None] * 6, errors


def read(bootstrap, registry, bet_type, count):
    keys, protobuf = AvroDeserializer(registry), ProtobufDeserializer(bet_type, {}, registry)
    readers = {"avro": AvroDeserializer(registry),
               "json": JSONDeserializer(None, schema_registry_client=registry),
               "protobuf": lambda *given: json_format.MessageToDict(protobuf(*given))}
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "unused",
                         "enable.auto.commit": False, "fetch.wait.max.ms": 10})
    consumer.assign([TopicPartition(topic, 0, 0) for topic in readers])
    found = {topic: [] for topic in readers}
    for _ in range(count * len(readers)):
        record = consumer.poll(120)
        assert record is not None and record.error() is None, (found, record and record.error())
        topic, headers = record.topic(), record.headers()
        found[topic].append([
            keys(record.key(), SerializationContext(topic, MessageField.KEY, headers)),
            readers[topic](record.value(),
                           SerializationContext(topic, MessageField.VALUE, headers))])
    consumer.close()
    print(json.dumps(found))


def main():
    task, bootstrap, urls, folder, *rest = sys.argv[1:]
    registry = SchemaRegistryClient({"url": urls, "retries.wait.ms": 10})
    {"write": write, "read": read}[task](bootstrap, registry, compiled_bet(folder), *map(int, rest))


if __name__ == "__main__":
    main()
