"""A temporary Braid broker for tests, which any Kafka client can use."""

from braid_kafka.broker import Broker
from braid_kafka.fault import Fault
from braid_kafka.program import BrokerError

__all__ = ["Broker", "BrokerError", "Fault"]
