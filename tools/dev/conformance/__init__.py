"""`./dev conformance`: the compatibility suite on Braid, Apache Kafka and other brokers, and the published table."""
