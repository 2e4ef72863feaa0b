"""A conformance suite for brokers that implement the Apache Kafka protocol. It needs only the standard library of Python 3.9.

    protocol    messages and record batches as Python values
    client      connections, routing, the guard that confines a run to its own names, and the cleanup
    checks      the core and the features: scenarios that state what applications need
    strict      scenarios whose responses are compared with recordings of Apache Kafka

Each of these imports only those above it. `cli` is the command.
"""

__version__ = "0.7.0"
