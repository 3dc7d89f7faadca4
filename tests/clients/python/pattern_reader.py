"""Prints "read TOPIC VALUE" for each committed record of the topics that match a pattern.

usage: pattern_reader.py BOOTSTRAP USER PASSWORD PATTERN
"""

import sys

from confluent_kafka import Consumer

bootstrap, user, password, pattern = sys.argv[1:]
consumer = Consumer({
    "bootstrap.servers": bootstrap, "security.protocol": "SASL_PLAINTEXT",
    "sasl.mechanism": "SCRAM-SHA-512", "sasl.username": user, "sasl.password": password,
    "group.id": "auditors", "auto.offset.reset": "earliest", "isolation.level": "read_committed",
    "auto.commit.interval.ms": 500, "topic.metadata.refresh.interval.ms": 500,
    "metadata.max.age.ms": 900_000, "reconnect.backoff.max.ms": 500, "heartbeat.interval.ms": 500,
    "group.instance.id": "only", "session.timeout.ms": 20_000, "log_level": 0})
consumer.subscribe([f"^{pattern}"])
while True:
    if (record := consumer.poll(1)) is not None:
        print(record.error() or f"read {record.topic()} {record.value().decode()}", flush=True)
