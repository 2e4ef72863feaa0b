"""The topics and records of a small shop, which fill the explorer's pages."""

import json
import random

from explored_broker import NOW, ExploredBroker, batch

SHOP = {"orders": 3, "payments": 2, "clicks": 2, "shipments": 1}


def fill_shop(broker: ExploredBroker) -> None:
    for topic, count in SHOP.items():
        broker.create(topic, count, {"tag.header": "kind", "index.enable": "true"} if topic == "orders" else {})
    trade(broker, 240)


def fill_hybrid_shop(broker: ExploredBroker) -> None:
    """The older batches are in segments, and the newer ones only in the CommitLog."""
    fill_shop(broker)
    broker.relocate(*SHOP)
    trade(broker, 72)


def trade(broker: ExploredBroker, batches: int) -> None:
    dice = random.Random(1)
    for n in range(batches):
        topic = dice.choices(list(SHOP), list(SHOP.values()))[0]
        records = [(b"customer-%d" % dice.randrange(20), json.dumps({"id": n, "cents": dice.randrange(9999)}).encode(), dice.choice((b"new", b"paid")))
                   for _ in range(dice.choice((1, 2, 4, 9)))]
        broker.produce(topic, dice.randrange(SHOP[topic]), batch(records, NOW - 240_000 + 1000 * n))
