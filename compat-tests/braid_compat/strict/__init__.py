"""The strict level: every response is compared with a recording of Apache Kafka."""
