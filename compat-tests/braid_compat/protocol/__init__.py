"""Kafka's messages and record batches as Python values. Nothing here does I/O."""
