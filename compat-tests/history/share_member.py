"""usage: share_member.py BOOTSTRAP_SERVERS GROUP TOPIC SEED

A share consumer of librdkafka that acknowledges at random until its standard input ends. It prints one JSON line for each delivery, with the partition,
the offset and the fields of a Hold. It needs confluent-kafka from PyPI.
"""

import json
import random
import select
import sys
import time

from confluent_kafka import AcknowledgeType, KafkaException, ShareConsumer

VERDICTS = {1: AcknowledgeType.ACCEPT, 2: AcknowledgeType.RELEASE, 3: AcknowledgeType.REJECT}  # by their numbers in the protocol


def work(consumer: ShareConsumer, chance: random.Random) -> None:
    """The client may have fetched long before poll(), so the time of the request is unknown."""
    messages = [message for message in consumer.poll(0.1) if not message.error()]
    received, verdicts = time.monotonic(), chance.choices(list(VERDICTS), (10, 9, 1), k=len(messages))
    if not messages:
        return
    sent, confirmed = time.monotonic(), set()
    for message, verdict in zip(messages, verdicts, strict=True):
        consumer.acknowledge(message, VERDICTS[verdict])
    try:
        confirmed = {partition.partition for partition, error in consumer.commit_sync(10.0).items() if error is None}
    finally:
        for message, verdict in zip(messages, verdicts, strict=True):
            hold = {"requested": 0, "received": received, "delivery_count": message.delivery_count(), "verdict": verdict, "verdict_sent": sent,
                    "confirmed": time.monotonic() if message.partition() in confirmed else None}
            print(json.dumps([message.partition(), message.offset(), hold]), flush=True)


def main(servers: str, group: str, topic: str, seed: str) -> None:
    chance = random.Random(int(seed))
    with ShareConsumer({"bootstrap.servers": servers, "group.id": group, "share.acknowledgement.mode": "explicit", "reconnect.backoff.ms": 20,
                        "reconnect.backoff.max.ms": 100, "log_level": 0}) as consumer:
        consumer.subscribe([topic])
        while not select.select([sys.stdin], [], [], 0)[0]:
            try:
                work(consumer, chance)
            except KafkaException as error:
                if error.args[0].fatal():
                    raise


if __name__ == "__main__":
    main(*sys.argv[1:])
