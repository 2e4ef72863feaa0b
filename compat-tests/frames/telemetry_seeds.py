"""Writes the seeds of otlp_fuzz below the folder that is its argument."""

import pathlib
import sys

from harness.telemetry_calls import DELTA, counter, gauge, payload

SEEDS = {
    "gauges": payload(gauge("org.apache.kafka.producer.request.latency.avg", 1.5, [("node.id", "1")]), gauge("x.total", 2), resource=[("group_id", "g")]),
    "sums": payload(counter("org.apache.kafka.producer.record.error.total", 3), counter("x", 4.0, [("client_id", "a"), ("le", "b")], DELTA)),
}

if __name__ == "__main__":
    folder = pathlib.Path(sys.argv[1], "otlp_fuzz")
    folder.mkdir(parents=True, exist_ok=True)
    for name, content in SEEDS.items():
        (folder / name).write_bytes(content)
