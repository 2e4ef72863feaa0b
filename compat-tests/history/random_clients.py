"""The writers and readers of random topics. They tell the model what was acknowledged, and let it judge what they get."""

import contextlib
import itertools
import random

from braid_compat.strict.odd_batches import TRANSACTIONAL
from harness import share_calls
from harness.transaction_calls import ABORTABLE, FENCED, GROUP, INVALID_STATE, OLD_EPOCH, Producer, Refused, Session, parse_batches
from random_site import EARLIEST, VIEW_TAG, Copied, Site, Topic, ask, now_ms, patiently, tolerating
from record_model import Record, Served

READERS = ("read_committed", "group", "share group", "copier")
KEYS = 8
SHORT_TIMEOUT_MS = 5000
OFFSET_OUT_OF_RANGE = 1
TIMED_OUT = (OLD_EPOCH, INVALID_STATE, FENCED, ABORTABLE)

_values = itertools.count()


def group_of(topic: Topic, reader: str) -> str:
    return f"{topic.name}-{reader.replace(' ', '-')}"


class Clients:
    def __init__(self, site: Site, chance: random.Random) -> None:
        self._site, self._chance = site, chance
        self._producers: dict[str, Producer] = {}
        self._lingering: tuple[Producer, list[Record]] | None = None

    def restart(self) -> None:
        """After a recovery. It fences the transaction that a snapshot may have open."""
        self._producers.clear()
        Producer(self._site.session, f"{self._site.name}-lingering")

    def _producer(self, session: Session, role: str) -> Producer:
        name = f"{self._site.name}-{role}{'-at-source' if session is self._site.source else ''}"
        if name not in self._producers:
            self._producers[name] = Producer(session, name)
        return self._producers[name]

    def _send(self, producer: Producer, topic: Topic, index: int, is_transactional: bool, is_scheduled: bool = False) -> Record:
        name, value, partition = topic.schedule if is_scheduled else topic.name, f"v{next(_values)}", topic.model.partitions[index]
        record = Record(partition.end, value if is_scheduled else f"k{self._chance.randrange(KEYS)}", value, now_ms(),
                        self._chance.choice((VIEW_TAG, "blue")), "open" if is_transactional else "committed", is_scheduled)
        fields = producer.request(name, [index], value, record.key, record.tag, TRANSACTIONAL if is_transactional else 0)
        response = producer.session.call((name, index), "produce", 12, **fields | ({} if is_transactional else {"transactional_id": None}))
        producer.sequences[name, index] += 1
        if not is_scheduled:
            record.offset = response["responses"][0]["partition_responses"][0]["base_offset"]
        partition.add(record)
        self._site.note(f"  {name}-{index}@{record.offset} {record.key}={value} {record.outcome}")
        return record

    def _end(self, producer: Producer, records: list[Record], commits: bool) -> None:
        for record in records:
            record.outcome = "aborted"
        producer.end(commits)
        self._site.note(f"  {'committed' if commits else 'aborted'} {[each.value for each in records]}")
        for record in records if commits else ():
            record.outcome = "committed"

    def write(self, topic: Topic) -> None:
        is_transactional, commits = self._chance.random() < 0.4, self._chance.random() < 0.7
        is_scheduled = "scheduled" in topic.kinds and self._chance.random() < 0.5
        producer = self._producer(self._site.owner(topic), "transactions" if is_transactional else "plain")
        records = [self._send(producer, topic, 0 if is_scheduled else self._chance.choice(topic.indexes), is_transactional, is_scheduled)
                   for _ in range(self._chance.randint(1, 6))]
        if is_transactional:
            self._end(producer, records, commits)

    def begin_transaction(self, topic: Topic) -> None:
        """It stays open during the next operations. It may time out only on a single broker, where a refused commit has one meaning."""
        self.end_transaction()
        if "mirrored" not in topic.kinds:
            producer = Producer(self._site.session, f"{self._site.name}-lingering", timeout_ms=600_000 if len(self._site.brokers) > 1 else SHORT_TIMEOUT_MS)
            with tolerating(*TIMED_OUT):
                self._lingering = producer, [self._send(producer, topic, self._chance.choice(topic.indexes), True)]

    def end_transaction(self) -> None:
        lingering, self._lingering, commits = self._lingering, None, self._chance.random() < 0.8
        if lingering:
            with tolerating(*(TIMED_OUT if len(self._site.brokers) == 1 else ())):
                self._end(*lingering, commits)

    def read(self, topic: Topic) -> None:
        reader, index, fraction = self._chance.choice(topic.readers), self._chance.choice(topic.indexes), self._chance.random()
        self._site.note(f"  {reader} on partition {index}")
        patiently(lambda: self._site.replicas(topic, index) or self._site.raise_if_overtaken(topic), f"{topic.name}-{index} to exist")
        if reader == "read_committed":
            node_id = self._chance.choice(self._site.replicas(topic, index) or list(self._site.brokers))
            self._site.read(topic, index, node_id, int(fraction * topic.model.partitions[index].end))
        elif reader == "share group":
            self._read_shared(topic, index)
        else:
            with tolerating(OFFSET_OUT_OF_RANGE):  # retention has overtaken the reader, and its next read judges that
                self._read_in_group(topic, index, reader)

    def _judge_position(self, topic: Topic, index: int, group: str, position: int) -> None:
        topic.model.advance(now_ms())
        topic.require(f"{group} at offset {position} of partition {index}", topic.model.partitions[index].missing(topic.delivered[group], range(position)))

    def _read_in_group(self, topic: Topic, index: int, reader: str) -> None:
        session, group = self._site.session, group_of(topic, reader)
        if (expected := topic.committed.get((group, index))) is not None:  # a deposed coordinator may still respond
            patiently(lambda: session.committed(group, topic.name, index) == expected, f"{group} to have offset {expected} in partition {index}")
        position = max(session.committed(group, topic.name, index), self._site.offset(topic, index, EARLIEST))
        self._judge_position(topic, index, group, position)
        fetched = session.fetch(topic.name, index, position)
        topic.judge(f"{group} in partition {index}", index, fetched.records, range(position, fetched.end))
        topic.delivered[group].update(value for _, _, value in fetched.records)
        outputs = [each for each in self._site.topics if "mirrored" not in each.kinds]
        if reader == "copier" and fetched.records and outputs:
            producer, output = self._producer(session, "transactions"), self._chance.choice(outputs)
            record = self._send(producer, output, output_index := self._chance.choice(output.indexes), True)
            producer.send_offset(group, topic.name, fetched.end, index)
            self._end(producer, [record], True)
            if "tiered" in output.kinds:
                output.copies.append(Copied(topic.name, index, topic.model.partitions[index].records[fetched.records[-1][2]], output_index, record))
        else:
            offsets = {"name": topic.name, "partitions": [{"partition_index": index, "committed_offset": fetched.end}]}
            session.call((GROUP, group), "offset_commit", 8, group_id=group, topics=[offsets])
        topic.committed[group, index] = fetched.end

    def configure_share_group(self, topic: Topic) -> None:
        """Waits for every broker, because a leader without the setting would start the group at the log's end."""
        group, key = group_of(topic, "share group"), "share.auto.offset.reset"
        wanted = {"resource_type": share_calls.GROUP_RESOURCE, "resource_name": group, "configuration_keys": [key]}
        if "share group" in topic.readers:
            share_calls.configure_group(self._site.session, group, {key: "earliest"})
            patiently(lambda: all("earliest" in str(ask(each.port, "describe_configs", 1, resources=[wanted])) for each in self._site.brokers.values()), key)

    def _read_shared(self, topic: Topic, index: int) -> None:
        """A member joins, accepts what it gets, and leaves. It also gets uncommitted records, as share groups do by default."""
        session, group, partition = self._site.session, group_of(topic, "share group"), topic.model.partitions[index]
        served: list[Served] = []
        topic.model.advance(now_ms())
        wait_ms = 5000 if partition.awaited(topic.delivered[group]) else 50  # a first session gets nothing until the coordinator has responded
        with contextlib.suppress(OSError, AssertionError, Refused):  # a fault; drain_share_group() requires progress
            member = share_calls.ShareSession(session.port_of((topic.name, index)), group, share_calls.topic_id(session, topic.name), index)
            with member.client:
                share_calls.heartbeat(session, group, member.member_id, 0, [topic.name])
                error = 0
                while not error and (acquired := share_calls.delivery_counts(response := member.fetch(wait_ms=50 if served else wait_ms))):
                    served += [each for batch in parse_batches(response["records"]) for each in batch.records if each[0] in acquired]
                    error = member.acknowledge(*((offset, offset, share_calls.ACCEPT) for offset in sorted(acquired)))
                self._site.note(f"  {group} got {served} from partition {index}; errors: {response['top_error']}, {response['error_code']}, {error}")
                member.close()
            share_calls.heartbeat(session, group, member.member_id, share_calls.CLOSE_EPOCH)
        topic.delivered[group].update(value for _, _, value in served)
        topic.require(group, partition.wrong([each for each in served if each[2] in partition.records and partition.records[each[2]].outcome == "committed"]))

    def drain_share_group(self, topic: Topic) -> None:
        group = group_of(topic, "share group")
        for index in topic.indexes if "share group" in topic.readers else ():
            def has_all(index: int = index) -> bool:
                self._read_shared(topic, index)
                topic.model.advance(now_ms())
                awaited = topic.model.partitions[index].awaited(topic.delivered[group])
                self._site.note(f"  it awaits {[each.offset for each in awaited]}")
                return not awaited

            patiently(has_all, f"{group} to get all records of partition {index}")
