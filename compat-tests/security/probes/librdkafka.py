"""The librdkafka probe of mechanisms_test.py."""

import concurrent.futures
import contextlib
import json
import sys
import time

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition


def settings_of(case):
    settings = {"bootstrap.servers": case["address"], "security.protocol": case["protocol"], "ssl.ca.location": case["authority"]}
    if case["store"]:
        settings |= {"ssl.certificate.location": case["store"], "ssl.key.location": case["store"]}
    if case["mechanism"] == "OAUTHBEARER":
        settings |= {"sasl.mechanism": "OAUTHBEARER", "oauth_cb": lambda _: (case["secret"], time.time() + 3000)}
    elif case["mechanism"] == "GSSAPI":
        settings |= {"sasl.mechanism": "GSSAPI", "sasl.kerberos.principal": case["user"], "sasl.kerberos.keytab": case["secret"]}
    elif case["mechanism"]:
        settings |= {"sasl.mechanism": case["mechanism"], "sasl.username": case["user"], "sasl.password": case["secret"]}
    return settings


def probe(case):
    errors = []
    producer = Producer(settings_of(case) | {"message.timeout.ms": 60_000, "error_cb": errors.append})
    for _ in range(10 * case["seconds"] + 1):
        producer.produce(case["topic"], case["topic"])
        while len(producer):
            producer.poll(0.1)
            if rejections := [error.str() for error in errors if error.code() == KafkaError._AUTHENTICATION]:
                return f"error: {rejections[0]}"
        time.sleep(0.1)
    with contextlib.closing(Consumer(settings_of(case) | {"group.id": "probe", "enable.auto.commit": False})) as consumer:
        consumer.assign([TopicPartition(case["topic"], 0, 0)])
        record = consumer.poll(60)
        return record.value().decode() if record else f"error: no record; {errors}"


with concurrent.futures.ThreadPoolExecutor(16) as pool:
    for result in pool.map(probe, json.load(sys.stdin)):
        print("result:", result)
