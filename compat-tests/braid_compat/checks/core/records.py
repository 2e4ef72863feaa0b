"""Records come back as they were written."""

from braid_compat.checks.context import Context
from braid_compat.checks.partitions import expect_records, read, some_records, write
from braid_compat.checks.scenario import Feature
from braid_compat.checks.topics import create_topic
from braid_compat.protocol.compression import CODECS
from braid_compat.results import CORE

RECORDS = Feature("records", CORE)
ZSTD_VERSIONS = {"produce": 7, "fetch": 10}


@RECORDS.scenario("every codec is accepted and readable", "A producer with this compression.type cannot write, or its records cannot be read.")
def codecs(context: Context) -> None:
    for codec in CODECS:
        partition = create_topic(context), 0
        for _ in context.every_version("produce", "fetch", lowest=ZSTD_VERSIONS if codec == "zstd" else None):
            written = write(context, partition, some_records(3), codec)
            expect_records(context, read(context, partition, written[0].offset, written[-1].offset + 1), written)
