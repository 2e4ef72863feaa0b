"""librdkafka under a light, steady load, until it is killed. It prints a line for each success, as clients/java/clients/Steady.java does.

usage: confluent_steady.py BOOTSTRAP GROUP TRANSACTIONAL_ID,... [KEY=VALUE ...]
       confluent_steady.py BOOTSTRAP --dump TRANSACTIONAL_ID,...      ends their transactions, and prints all committed records
       confluent_steady.py BOOTSTRAP --keyless TOPIC                  prints when each record without a key is sent and delivered
       confluent_steady.py BOOTSTRAP --first TOPIC                    fails unless partition 0 has a record
"""

import itertools
import os
import sys
import threading
import time

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Message, Producer, TopicPartition  # type: ignore

PARTITIONS = range(3)
WRITE_PAUSE_SECONDS, TRANSACTION_PAUSE_SECONDS = 0.2, 0.4
DUMP_SECONDS = 120

Settings = dict[str, str]


def report(*words: object) -> None:
    os.write(1, f"{' '.join(map(str, words))}\n".encode())


def write(settings: Settings) -> None:
    """Each partition has at most one record outstanding."""
    producer = Producer(settings)
    busy: set[int] = set()

    def delivered(error: KafkaError | None, message: Message) -> None:
        partition, value = int(message.partition() or 0), (message.value() or b"").decode()
        busy.remove(partition)
        if error is None:
            report("writes", partition, value)
        else:
            print(error, file=sys.stderr)

    for number in itertools.count():
        for partition in set(PARTITIONS) - busy:
            busy.add(partition)
            producer.produce("writes", f"librdkafka-{number}", partition=partition, on_delivery=delivered)
        time.sleep(WRITE_PAUSE_SECONDS)
        producer.poll(0)


def read(settings: Settings) -> None:
    consumer = Consumer(settings)
    consumer.subscribe(["writes"])
    while True:
        message = consumer.poll(1)
        if message is not None and message.error() is None:
            report("reads", message.partition(), message.offset())


def transact(settings: Settings, index: int) -> None:
    """Aborts after an error, and replaces the producer if that fails too."""
    numbers = itertools.count()
    while True:
        producer = Producer(settings)
        try:
            producer.init_transactions()
            while True:
                value = f"{settings['transactional.id']}-{next(numbers)}"
                producer.begin_transaction()
                try:
                    for partition in PARTITIONS:
                        producer.produce("transactions", value, partition=partition)
                    producer.commit_transaction()
                    report("transactions", index, value)
                except KafkaException as error:
                    print(error, file=sys.stderr)
                    producer.abort_transaction()
                time.sleep(TRANSACTION_PAUSE_SECONDS)
        except KafkaException as error:
            print(error, file=sys.stderr)
            time.sleep(TRANSACTION_PAUSE_SECONDS)


def dump(settings: Settings, transactional_ids: list[str]) -> None:
    def fence(transactional_id: str) -> None:
        Producer({**settings, "transactional.id": transactional_id}).init_transactions(DUMP_SECONDS)

    threads = [threading.Thread(target=fence, args=[each]) for each in transactional_ids]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    consumer = Consumer({**settings, "group.id": "dump", "enable.auto.commit": "false", "enable.partition.eof": "true"})
    unread = set(itertools.product(("writes", "transactions"), PARTITIONS))
    consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for topic, partition in unread])
    while unread:
        message = consumer.poll(DUMP_SECONDS)
        if message is None:
            sys.exit(f"cannot read {unread}")
        if (error := message.error()) is None:
            report(message.topic(), message.partition(), (message.value() or b"").decode())
        elif error.code() == KafkaError._PARTITION_EOF:
            unread -= {(message.topic(), message.partition())}
    consumer.close()


def write_without_keys(settings: Settings, topic: str) -> None:
    def delivered(error: KafkaError | None, message: Message) -> None:
        if error is None:
            report("delivered", (message.value() or b"").decode(), message.partition())

    producer = Producer(settings)
    for number in itertools.count():
        report("sent", number, "-")
        producer.produce(topic, str(number), on_delivery=delivered)
        time.sleep(WRITE_PAUSE_SECONDS / 10)
        producer.poll(0)


def read_first(settings: Settings, topic: str) -> None:
    consumer = Consumer({**settings, "group.id": "first", "enable.auto.commit": "false"})
    consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
    message = consumer.poll(DUMP_SECONDS / 4)
    sys.exit(message is None or message.error() is not None)


def main(bootstrap: str, group: str, transactional_ids: str, *overrides: str) -> None:
    settings = {"bootstrap.servers": bootstrap, **dict(each.split("=", 1) for each in overrides)}
    if group == "--dump":
        return dump(settings, transactional_ids.split(","))
    if group in ("--keyless", "--first"):
        return (write_without_keys if group == "--keyless" else read_first)(settings, transactional_ids)
    for index, transactional_id in enumerate(transactional_ids.split(",")):
        threading.Thread(target=transact, args=[{**settings, "transactional.id": transactional_id}, index], daemon=True).start()
    threading.Thread(target=read, args=[{**settings, "group.id": group}], daemon=True).start()
    write(settings)


if __name__ == "__main__":
    main(*sys.argv[1:])
