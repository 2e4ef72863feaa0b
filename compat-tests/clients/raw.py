"""What a test asks the broker itself, without a client: which APIs it serves, and the batches as they are stored."""

import dataclasses
import re
import urllib.request

from harness import records_on_the_wire
from harness.broker import PATIENCE_SECONDS
from harness.schema_client import call
from harness.wire import Client

DELETE_RECORDS, DESCRIBE_CONFIGS, INCREMENTAL_ALTER_CONFIGS = 21, 32, 44
CODECS = ("none", "gzip", "snappy", "lz4", "zstd")


@dataclasses.dataclass(frozen=True)
class Batch:
    base_offset: int
    records: int
    codec: str
    idempotent: bool


def served_apis(port):
    """The highest version of each API."""
    response = call(port, "api_versions", 0, {})
    assert response["error_code"] == 0, response
    return {each["api_key"]: each["max_version"] for each in response["api_keys"]}


def fetch(port, topic, partition, offset=0):
    """High watermark and bytes of one partition."""
    with Client(port) as client:
        return records_on_the_wire.fetch(client, topic, partition, offset)


def batches(port, topic, partition):
    """The first few MiB of a partition, as its clients wrote them."""
    stored = records_on_the_wire.stored_batches(fetch(port, topic, partition)[1])
    return [Batch(each.base, each.count, CODECS[each.attributes & 7], each.producer >= 0) for each in stored]


def fetches(broker, topic):
    """How often one of its partitions was looked at to answer a Fetch. The broker has an http.listener."""
    address = re.search(r"monitoring at (\S+?:\d+)", broker.log())[1]
    with urllib.request.urlopen(f"{address}/metrics", timeout=PATIENCE_SECONDS) as page:
        found = re.search(rf'^kafka_server_brokertopicmetrics_totalfetchrequests_total{{topic="{topic}"}} (\d+)', page.read().decode(), re.MULTILINE)
    return int(found[1]) if found else 0
