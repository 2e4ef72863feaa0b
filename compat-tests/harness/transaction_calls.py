"""A transactional producer of either protocol version and a read_committed reader, request by request, for one broker or a cluster."""

import collections
import io
import struct
import time

from braid_compat.strict.odd_batches import CONTROL, TRANSACTIONAL, batch, record
from harness.broker import PATIENCE_SECONDS
from harness.records_on_the_wire import varint
from harness.schema_client import call, read_varint
from harness.wire import Client

GROUP, TRANSACTION = 0, 1
OUT_OF_ORDER, OLD_EPOCH, INVALID_STATE, UNKNOWN_MAPPING, CONCURRENT, UNSTABLE, FENCED, ABORTABLE = 45, 47, 48, 49, 51, 88, 90, 120
EMPTY_FETCHES_MAX = 25
RETRIABLE = {3, 5, 6, 7, 14, 15, 16, 19, 20, 56, 74, 75, 78, CONCURRENT, UNSTABLE}

# `records` are (offset, key, value). `marker` is "commit", "abort" or None.
Batch = collections.namedtuple("Batch", "base end producer epoch transactional marker records")


class Refused(Exception):
    def __init__(self, api, code):
        super().__init__(f"{api}: error {code}")
        self.code = code


def first_error(response):
    """The first error code anywhere in a response, or 0."""
    items = response.items() if isinstance(response, dict) else (("", each) for each in response) if isinstance(response, list) else ()
    return next(filter(None, (value if name.endswith("error_code") else first_error(value) for name, value in items)), 0)


def sized(text):
    return varint(-1) if text is None else varint(len(text)) + text.encode()


def parse_records(data, base, count):
    source = io.BytesIO(data)

    def number():
        value = read_varint(source)
        return value >> 1 ^ -(value & 1)

    def text():
        length = number()
        return None if length < 0 else source.read(length).decode("latin-1")

    for _ in range(count):
        end = number() + source.tell()
        source.read(1)
        number()
        yield base + number(), text(), text()
        source.seek(end)


def parse_batches(data):
    """Uncompressed batches only."""
    at = 0
    while at < len(data):
        base, length, attributes, last_delta, producer, epoch, count = struct.unpack_from(">qi9xhi16xqh4xi", data, at)
        records = list(parse_records(data[at + 61:at + 12 + length], base, count))
        marker = ("commit" if records[0][1][3] == "\1" else "abort") if attributes & CONTROL and records else None
        yield Batch(base, base + last_delta + 1, producer, epoch, bool(attributes & TRANSACTIONAL), marker, [] if marker else records)
        at += 12 + length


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


class Session:
    """Sends each request to its leader or coordinator, and retries like a client. For one thread."""

    def __init__(self, *ports):
        self._ports, self._clients, self._routes = collections.deque(ports), {}, {}
        self.retries = 0

    def close(self):
        while self._clients:
            self._clients.popitem()[1].close()

    def _send(self, port, api, version, fields):
        try:
            if port not in self._clients:
                self._clients[port] = Client(port)
            response = call(self._clients[port], api, version, fields)
        except (OSError, AssertionError) as failure:
            self.close()
            raise Refused(api, 7) from failure
        if api != "metadata" and (code := first_error(response)):
            raise Refused(api, code)
        return response

    def port_of(self, route):
        """`route` is (topic, partition), (GROUP or TRANSACTION, id), or None for any broker."""
        self._ports.rotate()
        if route is None:
            return self._ports[0]
        if isinstance(route[0], int):
            return self._send(self._ports[0], "find_coordinator", 2, {"key_type": route[0], "key": route[1]})["port"]
        metadata = self._send(self._ports[0], "metadata", 4, {"topics": [{"name": route[0]}], "allow_auto_topic_creation": False})
        leaders = [each["leader_id"] for each in metadata["topics"][0]["partitions"] if each["partition_index"] == route[1]]
        for broker in metadata["brokers"]:
            if broker["node_id"] in leaders:
                return broker["port"]
        raise Refused("metadata", 5)

    def call(self, route, api, version, /, **fields):
        deadline, pause = time.monotonic() + PATIENCE_SECONDS, 0.01
        while True:
            try:
                if route not in self._routes:
                    self._routes[route] = self.port_of(route)
                return self._send(self._routes[route], api, version, fields)
            except Refused as refusal:
                if refusal.code not in RETRIABLE or time.monotonic() > deadline:
                    raise
            self._routes.pop(route, None)
            self.retries += 1
            time.sleep(pause := min(2 * pause, 0.2))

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
        body = record(0, sized(key), sized(value), varint(1) + sized("tag") + sized(tag) if tag else varint(0))
        data = [{"index": index, "records": batch(body, 1, attributes=attributes, producer=self.id, epoch=self.epoch, sequence=self.sequences[topic, index])}
                for index in partitions]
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
