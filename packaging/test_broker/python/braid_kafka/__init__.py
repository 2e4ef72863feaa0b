"""A temporary Braid broker for tests, which any Kafka client can use."""

from braid_kafka.broker import Broker, BrokerError

__all__ = ["Broker", "BrokerError"]
