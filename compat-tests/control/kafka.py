#!/usr/bin/env python3
"""Starts and stops Apache Kafka from a shell: `kafka.py start DIR N PORT key=value…` and `kafka.py stop DIR`."""

import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from command_line import main
from harness.products import Kafka

if __name__ == "__main__":
    main(Kafka())
