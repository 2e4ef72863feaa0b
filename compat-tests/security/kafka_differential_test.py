"""Runs the comparisons with Kafka's Java classes in one process, so that they share one JVM."""

import sys
import unittest

from harness import fetched, kafka
from kafka_stores_test import Chains, Stores
from kafka_tokens_test import Tokens

__all__ = ["Chains", "Stores", "Tokens"]

if __name__ == "__main__":
    try:
        fetched.needs("openssl", "openssl")
        kafka.jars()
    except fetched.NotRun as why:
        print(f"not run: {why}")
        sys.exit(77)
    unittest.main()
