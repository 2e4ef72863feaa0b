"""A transactional producer of either protocol version and a read_committed reader, request by request, for one broker or a cluster."""

import collections
import contextlib
import time

from braid_compat.client.connection import Unanswered
from braid_compat.client.routing import GROUP_KEY, HOME, TRANSACTION_KEY, Undecodable
from braid_compat.protocol.batch_encoding import varint
from braid_compat.protocol.records import CONTROL, TRANSACTIONAL, Record, decode_batch, encode_batch, split_batches
from harness.schema_client import first_error, routing_client

GROUP, TRANSACTION = GROUP_KEY, TRANSACTION_KEY
TIMED_OUT = 7
OUT_OF_ORDER, OLD_EPOCH, INVALID_STATE, UNKNOWN_MAPPING, CONCURRENT, UNSTABLE, FENCED, ABORTABLE = 45, 47, 48, 49, 51, 88, 90, 120
EMPTY_FETCHES_MAX = 25
RETRIABLE = {3, 5, 6, TIMED_OUT, 14, 15, 16, 19, 20, 56, 74, 75, 78, CONCURRENT, UNSTABLE}

# `records` are (offset, key, value). `marker` is "commit", "abort" or None.
Batch = collections.namedtuple("Batch", "base end producer epoch transactional marker records")


class Refused(Exception):
    def __init__(self, api, code):
        super().__init__(f"{api}: error {code}")
        self.code = code


def sized(text):
    return varint(-1) if text is None else varint(len(text)) + text.encode()


def parse_batches(data):
    def text(content):
        return None if content is None else content.decode("latin-1")

    for stored in split_batches(data):
        batch = decode_batch(stored, checks_crc=False)
        marker = ("commit" if batch.records[0].key[3] == 1 else "abort") if batch.attributes & CONTROL and batch.records else None
        records = [] if marker else [(each.offset, text(each.key), text(each.value)) for each in batch.records]
        yield Batch(batch.base_offset, batch.last_offset + 1, batch.producer_id, batch.producer_epoch, bool(batch.attributes & TRANSACTIONAL), marker, records)


class Fetched:
    """One partition of a Fetch response. `records` are those that a consumer delivers."""

    def __init__(self, offset, response):
        self.offset, self.high, self.stable = offset, response["high_watermark"], response["last_stable_offset"]
        self.aborted = [(each["producer_id"], each["first_offset"]) for each in response["aborted_transactions"] or ()]
        self.batches = list(parse_batches(response["records"]))
        self.end = self.batches[-1].end if self.batches else offset
        self.records, skipped, ahead = [], set(), collections.deque(self.aborted)
        for each in self.batches:
            while ahead and ahead[0][1] < each.end:
                skipped.add(ahead.popleft()[0])
            if each.marker == "abort":
                skipped.discard(each.producer)
            elif not each.transactional or each.producer not in skipped:
                self.records += [found for found in each.records if found[0] >= offset]


@contextlib.contextmanager
def _refusing(api):
    try:
        yield
    except Undecodable:
        raise
    except Unanswered as failure:
        raise Refused(api, TIMED_OUT) from failure


class Session:
    """Sends each request to its leader or coordinator, and retries like a client, also after a lost response. For one thread.

    A `route` is (topic, partition), (GROUP or TRANSACTION, id), or None for one of the given brokers."""

    def __init__(self, *ports):
        self._client = routing_client(reversed(ports))

    @property
    def retries(self):
        return self._client.retries

    def close(self):
        self._client.close()

    def port_of(self, route):
        with _refusing("metadata"):
            return self._client.cluster.address(self._client.locate(route or HOME, afresh=True))[1]

    def call(self, route, api, version, /, **fields):
        """Raises Refused if the response has an error, unless it is that to Metadata."""
        def error_in(response):
            return 0 if api == "metadata" else first_error(response)

        self._client.versions = {api: version}
        with _refusing(api):
            response = self._client.call(api, fields, route or HOME, is_transient=lambda each: error_in(each) in RETRIABLE, resend=True)
        if code := error_in(response):
            raise Refused(api, code)
        return response

    def create(self, topic, partitions=1, configs=None, replicas=1):
        settings = [{"name": name, "value": str(value)} for name, value in (configs or {}).items()]
        self.call(None, "create_topics", 4, timeout_ms=60_000,
                  topics=[{"name": topic, "num_partitions": partitions, "replication_factor": replicas, "configs": settings}])

    def fetch(self, topic, partition=0, offset=0, bytes_max=1 << 20, committed=True, wait_ms=0):
        wanted = {"topic": topic, "partitions": [{"partition": partition, "fetch_offset": offset, "partition_max_bytes": bytes_max}]}
        response = self.call((topic, partition), "fetch", 10, isolation_level=committed, max_wait_ms=wait_ms, min_bytes=1, topics=[wanted])
        return Fetched(offset, response["responses"][0]["partitions"][0])

    def fetch_all(self, topic, partition=0, **options):
        """A fetch that overlaps with compaction may return nothing before the end. It is repeated, as a consumer would."""
        offset, empty = self.offset_at(topic, partition, -2), 0
        while empty < EMPTY_FETCHES_MAX:
            fetched = self.fetch(topic, partition, offset, **options)
            if fetched.batches:
                yield fetched
                offset, empty = fetched.end, 0
            elif offset >= (fetched.stable if options.get("committed", True) else fetched.high):
                return
            else:
                empty += 1
                time.sleep(0.02)

    def values(self, topic, partition=0, **options):
        return [value for fetched in self.fetch_all(topic, partition, **options) for _, _, value in fetched.records]

    def batches(self, topic, partition=0):
        return [each for fetched in self.fetch_all(topic, partition, committed=False) for each in fetched.batches]

    def offset_at(self, topic, partition=0, timestamp=-1, committed=True):
        wanted = {"name": topic, "partitions": [{"partition_index": partition, "timestamp": timestamp}]}
        response = self.call((topic, partition), "list_offsets", 7, replica_id=-1, isolation_level=committed, topics=[wanted])
        return response["topics"][0]["partitions"][0]["offset"]

    def committed(self, group, topic, partition=0, stable=True):
        wanted = {"name": topic, "partition_indexes": [partition]}
        response = self.call((GROUP, group), "offset_fetch", 7, group_id=group, require_stable=stable, topics=[wanted])
        return response["topics"][0]["partitions"][0]["committed_offset"]

    def describe(self, name):
        return self.call((TRANSACTION, name), "describe_transactions", 0, transactional_ids=[name])["transaction_states"][0]


class Producer:
    """One instance of a transactional id. Creating it fences the earlier ones."""

    def __init__(self, session, name, version=2, timeout_ms=600_000):
        self.session, self.name, self.version, self._added = session, name, version, set()
        self._continue(session.call((TRANSACTION, name), "init_producer_id", 4, transactional_id=name, transaction_timeout_ms=timeout_ms))

    def _continue(self, response):
        self.id, self.epoch, self.sequences = response["producer_id"], response["producer_epoch"], collections.Counter()

    def identity(self):
        return {"transactional_id": self.name, "producer_id": self.id, "producer_epoch": self.epoch}

    def add(self, topic, *partitions):
        fields = self.identity() | {"topics": [{"name": topic, "partitions": partitions}]}
        self.session.call((TRANSACTION, self.name), "add_partitions_to_txn", 3, **{f"v3_and_below_{name}": value for name, value in fields.items()})
        self._added.update((topic, partition) for partition in partitions)

    def request(self, topic, partitions, value, key="k", tag=None, attributes=TRANSACTIONAL):
        """The fields of a Produce."""
        key, value = (None if text is None else text.encode() for text in (key, value))
        records = [Record(key, value, (("tag", tag.encode()),) if tag else ())]
        data = [{"index": index, "records": encode_batch(records, attributes=attributes, producer_id=self.id, producer_epoch=self.epoch,
                                                         base_sequence=self.sequences[topic, index])} for index in partitions]
        return {"transactional_id": self.name, "acks": -1, "timeout_ms": 30_000, "topic_data": [{"name": topic, "partition_data": data}]}

    def send(self, topic, value, partition=0, **options):
        if self.version == 1 and (topic, partition) not in self._added:
            self.add(topic, partition)
        self.session.call((topic, partition), "produce", 12 if self.version == 2 else 7, **self.request(topic, [partition], value, **options))
        self.sequences[topic, partition] += 1

    def send_unannounced(self, topic, value, partition=0):
        """Leaves a hanging transaction. It needs version 1, and transaction.partition.verification.enable=false."""
        self._added.add((topic, partition))
        self.send(topic, value, partition)

    def send_offset(self, group, topic, offset, partition=0):
        if self.version == 1:
            self.session.call((TRANSACTION, self.name), "add_offsets_to_txn", 3, group_id=group, **self.identity())
        offsets = {"name": topic, "partitions": [{"partition_index": partition, "committed_offset": offset}]}
        self.session.call((GROUP, group), "txn_offset_commit", 5 if self.version == 2 else 3, group_id=group, topics=[offsets], **self.identity())

    def end(self, commit):
        response = self.session.call((TRANSACTION, self.name), "end_txn", 5 if self.version == 2 else 3, committed=commit, **self.identity())
        self._added.clear()
        if self.version == 2:
            self._continue(response)
