"""A promotion carries over the source's transactional ids, so that a Flink job can commit its last transactions again."""

import collections
import contextlib
import os
import unittest

from harness.records_on_the_wire import record_batch
from harness.secure_broker import AUTHORIZER, PLAIN_MODULE
from harness.server_process import reserve_port, wait_until
from harness.transaction_calls import FENCED, INVALID_STATE, TRANSACTION, UNKNOWN_MAPPING, Producer, Refused
from mirror_case import MirrorCase, keyed, send
from scripted_source import ScriptedSource

TOPIC, TRANSACTIONAL_ID = 2, 5
ALL, DESCRIBE = 2, 8
LOADING, DENIED, NOT_FOUND = 14, 53, 105


def transaction(session, name, topic, version, commits=True):
    """Returns what a savepoint holds of the transaction: the identity before its end."""
    producer = Producer(session, name, version)
    producer.send(topic, name)
    committable = producer.identity()
    if commits is not None:
        producer.end(commits)
        wait_until(lambda: session.describe(name)["transaction_state"].startswith("Complete"), "the markers")
    return committable


def recommit(session, committable, version=3):
    """Flink's committer finds the coordinator and sends EndTxn, without InitProducerId. Returns the error code."""
    try:
        session.call((TRANSACTION, committable["transactional_id"]), "end_txn", version, committed=True, **committable)
    except Refused as refusal:
        return refusal.code
    return 0


def notices_of(rows):
    return {(notice["kind"], notice["item"]) for row in rows for notice in row.get("notices", ()) if notice["kind"].startswith("transaction")}


def listed(session):
    return {each["transactional_id"] for each in session.call(None, "list_transactions", 0)["transaction_states"]}


class FromBraid(MirrorCase):
    def test_flink_restores_after_each_of_two_promotions(self):
        source, mirror = self.broker(), self.broker()
        theirs, ours = self.session(source.port), self.session(mirror.port)
        earlier = Producer(ours, "taken")
        theirs.create("sink")
        theirs.create("later")
        saved = {(version, commits): transaction(theirs, f"job-{version}-{int(commits)}", "sink", version, commits)
                 for version in (1, 2) for commits in (True, False)}
        self.assertEqual(saved[1, True]["producer_id"], earlier.id)
        Producer(theirs, "job-0-unused")
        taken = transaction(theirs, "taken", "sink", 1)
        transaction(theirs, "staying", "later", 1, None)
        send(theirs, "sink", keyed(("k", "idempotent"), producer=1 << 40, epoch=0, sequence=0))
        send(theirs, "sink", keyed(("k", "absurd"), producer=(1 << 63) - 1, epoch=0, sequence=0))
        mirror.kill()
        mirror.settings.update({"mirror.bootstrap.servers": source.address, "mirror.refresh.interval.ms": 3_600_000})
        mirror.start()
        self.address = mirror.address
        self.await_status("sink", lambda row: row["lag"] == 0)

        done = self.attempt("promote", "sink")
        self.assertRegex(done.stderr, "warning: transactional_id_in_use 'taken': ")
        self.assertEqual(done.returncode, 0)
        mirror.kill()
        mirror.start()
        for version in (3, 4, 5):  # a resumed producer of Kafka 4 sends version 4, or 5 if Flink knows that the transaction had protocol 2
            for key in ((1, True), (2, True), (1, False)) if version < 5 else ((2, True), (2, False)):
                self.assertEqual(recommit(ours, saved[key], version), recommit(theirs, saved[key], version), (key, version))
        self.assertEqual([recommit(ours, saved[1, True]), recommit(ours, saved[2, True], 5), recommit(ours, saved[1, False])], [0, 0, INVALID_STATE])
        self.assertEqual(ours.describe("job-2-1"), theirs.describe("job-2-1"))
        self.assertEqual((recommit(ours, taken), ours.describe("taken")["producer_id"]), (UNKNOWN_MAPPING, earlier.id))

        # Flink probes ids until one has epoch 0, and may reuse them. Restoring the savepoint again then only fences the committer.
        self.assertEqual([Producer(ours, name).epoch for name in ("job-0-unused", "job-0-new")], [1, 0])
        reused = Producer(ours, "job-1-1")
        self.assertTrue(1 << 40 < reused.id < 1 << 41, reused.id)
        for producer, commits in ((earlier, False), (reused, True)):
            producer.send("sink", producer.name + " on Braid")
            producer.end(commits)
        wait_until(lambda: ours.values("sink")[-1] == "job-1-1 on Braid", "the commit")
        self.assertEqual(recommit(ours, saved[1, True]), FENCED)

        staying = transaction(theirs, "staying", "later", 1)
        self.assertEqual(notices_of(self.command("promote", "later")), {("transactional_id_in_use", "taken")})
        self.assertEqual((recommit(ours, staying), ours.describe("job-1-1")["producer_id"]), (0, reused.id))

    def test_force_keeps_what_was_copied_before_the_source_was_lost(self):
        source = self.broker()
        theirs = self.session(source.port)
        theirs.create("sink")
        ended = transaction(theirs, "ended", "sink", 1)
        reusing = Producer(theirs, "reusing", version=1)
        reusing.send("sink", "first")
        reusing.end(True)
        hanging = transaction(theirs, "hanging", "sink", 1, None)
        mirror = self.mirror_of(source.address)
        ours = self.session(mirror.port)
        wait_until(lambda: listed(ours) == {"ended", "reusing", "hanging"}, "the copies")

        # The copy of `reusing` stays committed, in the same epoch, while its next transaction arrives.
        mirror.kill()
        mirror.settings["mirror.refresh.interval.ms"] = 3_600_000
        mirror.start()
        self.await_status("sink", lambda row: row["lag"] == 0)
        reusing.send("sink", "second")
        self.await_status("sink", lambda row: row["open_transactions"] == 2)
        unknown = Producer(theirs, "unknown").identity()
        source.kill()
        self.assertIn(("transactional_ids_outdated", None), notices_of(self.command("promote", "--all", "--force")))
        self.assertEqual([recommit(ours, each) for each in (ended, hanging, reusing.identity())], [0, FENCED, FENCED])
        self.assertGreater(Producer(ours, "new").id, unknown["producer_id"])
        self.assertEqual(ours.values("sink"), ["ended", "first"])

    def test_ids_without_the_right_are_named_by_their_producer(self):
        port = reserve_port()
        source = self.broker({**AUTHORIZER, "super.users": "User:ANONYMOUS", "sasl.enabled.mechanisms": "PLAIN",
                              "listeners": f"PLAINTEXT://127.0.0.1:{{port}},SASL_PLAINTEXT://127.0.0.1:{port}",
                              "listener.name.sasl_plaintext.plain.sasl.jaas.config": f'{PLAIN_MODULE} user_alice="hush";'})
        theirs = self.session(source.port)
        theirs.create("sink")
        rule = {"resource_pattern_type": 3, "principal": "User:alice", "host": "*", "permission_type": 3}
        theirs.call(None, "create_acls", 3, creations=[{**rule, "resource_type": TOPIC, "resource_name": "sink", "operation": ALL},
                                                       {**rule, "resource_type": TRANSACTIONAL_ID, "resource_name": "visible", "operation": DESCRIBE}])
        visible, hidden = (transaction(theirs, name, "sink", 1) for name in ("visible", "hidden"))
        login = {"mirror.security.protocol": "SASL_PLAINTEXT", "mirror.sasl.mechanism": "PLAIN",
                 "mirror.sasl.jaas.config": f'{PLAIN_MODULE} username=alice password="hush";'}
        ours = self.session(self.mirror_of(f"127.0.0.1:{port}", login).port)
        self.await_status("sink", lambda row: row["lag"] == 0)
        self.assertEqual(notices_of(self.command("promote", "sink")),
                         {("transactional_id_hidden", None), ("transactional_id_hidden", str(hidden["producer_id"]))})
        self.assertEqual(recommit(ours, visible), 0)


class SourceWithIds(ScriptedSource):
    """`ids` maps a transactional id to the fields in which its description differs from a committed one."""

    def __init__(self, topics, ids):
        super().__init__(topics)
        self.ids, self.batch_sizes, self.failures = ids, [], collections.deque()

    def describe(self, name):
        return {"transactional_id": name, "transaction_state": "CompleteCommit", "producer_id": 7, "producer_epoch": 2, **self.ids.get(name, {})}

    def list_transactions(self, _):
        fields = ("transactional_id", "producer_id", "transaction_state")
        return {"transaction_states": [{field: each[field] for field in fields} for each in map(self.describe, self.ids)]}

    def describe_transactions(self, request):
        names = request["transactional_ids"]
        self.batch_sizes.append(len(names))
        failure = {"error_code": self.failures.pop()} if self.failures and names[0] in self.ids else {}
        return {"transaction_states": [self.describe(name) | failure for name in names]}


class FromScript(MirrorCase):
    def start(self, ids, is_old=False):
        def empty(_):
            return {"high_watermark": 0, "last_stable_offset": 0, "log_start_offset": 0}

        self.source = self.enterContext(contextlib.closing(SourceWithIds({"sink": empty}, ids)))
        if not is_old:
            self.source.versions |= {"list_transactions": 0, "describe_transactions": 0}
        self.ours = self.session(self.mirror_of(f"127.0.0.1:{self.source.port}", {"mirror.refresh.interval.ms": 3_600_000}).port)
        self.await_status("sink", lambda row: row["lag"] == 0)

    def test_a_source_before_kafka_3_is_promoted_with_a_notice(self):
        self.start({}, is_old=True)
        rows = self.command("promote", "sink")
        self.assertEqual(notices_of(rows), {("transactional_id_not_copied", None)})
        self.assertIn("Kafka 3.0", str(rows))
        self.assertEqual(send(self.ours, "sink", record_batch()), 0)

    def test_many_ids_are_batched_and_a_bad_one_affects_only_itself(self):
        count = 100_000 if os.environ.get("BRAID_FULL") else 2500
        good = {f"job-0-{number}": {"producer_id": number} for number in range(count)}
        bad = {"denied": {"error_code": DENIED}, "negative": {"producer_epoch": -5}, "strange": {"transaction_state": "Pondering"}}
        self.start({**bad, "expired": {"error_code": NOT_FOUND}, "dead": {"transaction_state": "Dead"}, **good})
        self.source.failures.append(LOADING)
        self.assertEqual(notices_of(self.command("promote", "sink")), {("transactional_id_not_copied", name) for name in bad})
        self.assertEqual(listed(self.ours), set(good))
        self.assertEqual(max(self.source.batch_sizes), 2000)
        self.assertEqual(recommit(self.ours, {"transactional_id": f"job-0-{count - 1}", "producer_id": count - 1, "producer_epoch": 2}), 0)


if __name__ == "__main__":
    unittest.main()
