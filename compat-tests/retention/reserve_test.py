"""Clients of a broker whose full disk has only the space left that deletions need, and a volume that reports no size."""

import contextlib
import itertools
import json
import shutil
import time
import unittest
from collections.abc import Callable, Mapping

from authorization.access_calls import acl, acl_filter
from braid_compat.client.cleanup import quota_change, quota_filter
from harness.broker import PATIENCE_SECONDS, PROGRAM, TEST_DEFAULTS, BraidProcess, Broker, eventually, run
from harness.cluster_admin import Admin
from harness.disks import BATCH, MIB, STORAGE_ERROR, fill, small_disk, until_refused
from harness.group_calls import GroupClient, refusal
from harness.http_pages import ON, get, http_port
from harness.records_on_the_wire import delete_records, produce, record_batch
from harness.releases import released_program
from harness.schema_client import first_error
from harness.secure_broker import AUTHORIZER, SASL
from harness.server_process import HOST, reserve_port
from harness.transaction_calls import Producer, Session
from security.token_client import SECRET, TokenClient

LAST_RELEASE_WITHOUT_SHARES = "b689b7fa"  # 0.5.0
COORDINATOR_NOT_AVAILABLE, TOPIC = 15, 2


class SmallVolume(unittest.TestCase):
    def prepare(self, size_mib: int, program: str = PROGRAM, has_logins: bool = False, more: Mapping[str, object] | None = None) -> None:
        self.disk, self.port, self.commits = self.enterContext(small_disk(size_mib)), reserve_port(), 0
        settings = {**TEST_DEFAULTS, **ON, "log.dirs": self.disk / "data", "listeners": f"PLAINTEXT://{HOST}:{self.port}", "log.retention.ms": -1,
                    "group.initial.rebalance.delay.ms": 0, **(more or {})}
        if has_logins:
            self.login_port = reserve_port()
            settings |= {**AUTHORIZER, "super.users": "User:ANONYMOUS", "delegation.token.secret.key": SECRET,
                         "sasl.enabled.mechanisms": "PLAIN", "sasl.jaas.config": SASL["sasl.jaas.config"],
                         "listeners": f"PLAINTEXT://{HOST}:{self.port},SASL_PLAINTEXT://{HOST}:{self.login_port}"}
        self.broker = BraidProcess(self.enterContext(small_disk(16)) / "broker", settings)  # its log needs space
        self.addCleanup(self.broker.kill)
        self.admin = Admin(self.port)
        self.start(program)
        self.assertEqual([self.admin.create(name, 1) for name in ("kept", "large")], [0, 0])
        self.client.find_coordinator("g")

    def start(self, program: str) -> None:
        self.broker.program = program
        self.broker.start()
        self.client = self.enterContext(GroupClient(self.port))

    def commit_until_refused(self, groups: int) -> None:
        while not (error := refusal(self.client.commit, f"g{self.commits % groups}", "kept", {0: 7}, metadata="m" * 4000)):
            self.commits += 1
        self.assertEqual(error, COORDINATOR_NOT_AVAILABLE)

    def delete_and_resume(self) -> None:
        self.assertEqual(self.admin.configure(TOPIC, "large", {"retention.bytes": 1 << 41}), 0)
        self.assertEqual(delete_records(self.client, "large", 1), 1)
        self.assertEqual(self.admin.delete("large"), 0)
        eventually(lambda: produce(self.client, "kept", 0, batch=BATCH).error == 0, "records to be accepted")
        eventually(lambda: refusal(self.client.commit, "g0", "kept", {0: 8}) == 0, "commits to be accepted")
        self.assertEqual(self.client.committed("g0", "kept", [0]), {0: 8})


class Reserve(SmallVolume):
    def test_open_transactions_end_and_deletions_work_after_commits_are_refused(self) -> None:
        self.prepare(64)
        session = self.enterContext(contextlib.closing(Session(self.port)))
        producer = Producer(session, "open")
        producer.send("kept", "in a transaction")
        self.assertEqual(until_refused(self.client, "large"), STORAGE_ERROR)
        eventually(lambda: "warnings" in json.loads(get(self.broker, "/readyz")[1]), "the full disk to be noticed")
        health = run("health", "--address", f"{HOST}:{http_port(self.broker)}")
        self.assertEqual((health.returncode, health.stdout), (10, "not ready: the disk is full\n"))
        self.assertEqual(get(self.broker, "/readyz")[0], 200, "a load balancer keeps a single broker")

        def refuses_new_transactions() -> bool:
            self.commit_until_refused(groups=1 << 30)
            response = self.admin.call("init_producer_id", 4, transactional_id="new", transaction_timeout_ms=60_000)
            return bool(response["error_code"] == COORDINATOR_NOT_AVAILABLE)

        eventually(refuses_new_transactions, "the space for commits to be used up")
        self.assertGreater(self.commits, 30)
        producer.end(True)
        eventually(lambda: session.values("kept") == ["in a transaction"], "the commit marker")
        self.assertEqual(self.client.committed("g0", "kept", [0]), {0: 7})
        self.delete_and_resume()

    def test_the_indexes_of_many_partitions_do_not_take_the_reserve_at_a_restart(self) -> None:
        self.prepare(64)
        self.assertEqual(self.admin.create("many", 600), 0)
        for _ in range(2):
            self.assertEqual(len(self.admin.produce("many", range(600), record_batch(value=b"v" * 5000))), 600)
        self.assertEqual(until_refused(self.client, "large"), STORAGE_ERROR)
        self.assertEqual(self.broker.stop(), 0)
        self.start(PROGRAM)
        self.delete_and_resume()

    def test_joins_leave_the_cleaner_its_space(self) -> None:
        self.prepare(64)
        self.assertEqual(until_refused(self.client, "large"), STORAGE_ERROR)
        groups = (f"members-{number}" for number in itertools.count())

        def join() -> None:
            member, generation, _ = self.client.join(group := next(groups), "", 300_000, 30_000, metadata=b"s" * 6000)
            self.client.sync(group, generation, member, {member: b"a" * 6000})

        self.assert_cleaner_keeps_space(lambda: refusal(join))

    def set_quota(self, client: str, rate: float | None) -> int:
        entry = quota_change((("client-id", client),), {"producer_byte_rate": rate})
        return int(self.admin.call("alter_client_quotas", 1, entries=[entry])["entries"][0]["error_code"])

    def test_quota_changes_leave_the_cleaner_its_space(self) -> None:
        self.prepare(64)
        self.assertEqual(until_refused(self.client, "large"), STORAGE_ERROR)
        clients = (f"{number}-{'c' * 6000}" for number in itertools.count())

        def remove_nothing_and_add() -> int:
            self.assertEqual({self.set_quota(next(clients), None) for _ in range(20)}, {0})
            return self.set_quota(next(clients), 1e6)

        self.assert_cleaner_keeps_space(remove_nothing_and_add)

    def test_each_full_disk_takes_some_additions_and_then_only_removals(self) -> None:
        self.prepare(64)
        self.assertEqual(self.admin.create("second", 1), 0)
        for turn, topic in enumerate(("large", "second")):
            clients = (f"{turn}-{number}-{'c' * 200}" for number in itertools.count())
            self.assertEqual(until_refused(self.client, topic), STORAGE_ERROR)
            eventually(lambda: "warnings" in json.loads(get(self.broker, "/readyz")[1]), "the full disk to be noticed")
            self.commit_until_refused(groups=1)
            self.assertEqual(self.set_quota(first := next(clients), 1e6), 0, "neither commits nor the earlier full disk count")
            while not self.set_quota(next(clients), 1e6):
                pass
            self.assertEqual(self.set_quota(first, None), 0)
            self.assertEqual(self.admin.call("describe_client_quotas", 1, **quota_filter((("client-id", first),)))["entries"], [])
            self.assertEqual(self.admin.delete(topic), 0)
            eventually(lambda: "warnings" not in json.loads(get(self.broker, "/readyz")[1]), "the space to be noticed")

    def test_a_used_up_allowance_refuses_configured_topics_but_not_revocations(self) -> None:
        self.prepare(64, has_logins=True)
        alice = self.enterContext(TokenClient(self.login_port))
        self.assertEqual(alice.log_in("PLAIN").error, 0)
        user = {"name": "u" * 100, "mechanism": 1}  # each removal is larger than the quota that no longer fits
        credential = {**user, "iterations": 4096, "salt": b"salt", "salted_password": bytes(32)}
        self.assertEqual(first_error(token := alice.call("create_delegation_token", 3)), 0)
        self.assertEqual(first_error(self.admin.call("create_acls", 3, creations=[acl("u" * 100, "Read Topic", "kept")])), 0)
        self.assertEqual(first_error(self.admin.call("alter_user_scram_credentials", 0, upsertions=[credential])), 0)
        self.assertEqual(until_refused(self.client, "large"), STORAGE_ERROR)
        eventually(lambda: "warnings" in json.loads(get(self.broker, "/readyz")[1]), "the full disk to be noticed")
        self.commit_until_refused(groups=1)
        self.assertEqual(self.admin.create("early", 1, configs={"retention.ms": 1 << 40}), 0)
        self.assertEqual(next(filter(None, (self.set_quota("c", 1e6) for _ in range(5000))), 0), STORAGE_ERROR)
        self.assertEqual(self.admin.create("late", 1, configs={"retention.ms": 1 << 40}), STORAGE_ERROR)
        (deleted,) = self.admin.call("delete_acls", 3, filters=[acl_filter()])["filter_results"]
        self.assertEqual((deleted["error_code"], len(deleted["matching_acls"])), (0, 1))
        self.assertEqual(first_error(self.admin.call("alter_user_scram_credentials", 0, deletions=[user])), 0)
        self.assertEqual(first_error(alice.call("expire_delegation_token", 2, hmac=token["hmac"], expiry_time_period_ms=-1)), 0)

    def test_a_mirror_revokes_a_right_although_the_grant_beside_it_is_refused(self) -> None:
        def principals() -> set[str]:
            return {each["principal"] for resource in self.admin.call("describe_acls", 3, **acl_filter())["resources"] for each in resource["acls"]}

        secured = {**AUTHORIZER, "super.users": "User:ANONYMOUS"}
        source = self.enterContext(Broker(secured))
        theirs, newcomer = Admin(source.port), "u" * 200
        self.assertEqual(first_error(theirs.call("create_acls", 3, creations=[acl("u" * 100, "Read Topic", "orders")])), 0)
        self.prepare(64, more=secured | {"mirror.bootstrap.servers": f"{HOST}:{source.port}", "mirror.acls.enable": "true",
                                         "mirror.refresh.interval.ms": 100})
        eventually(principals, "the first ACL to be copied")
        self.assertEqual(until_refused(self.client, "large"), STORAGE_ERROR)
        eventually(lambda: "warnings" in json.loads(get(self.broker, "/readyz")[1]), "the full disk to be noticed")
        self.assertEqual(next(filter(None, (self.set_quota("c", 1e6) for _ in range(5000))), 0), STORAGE_ERROR)
        self.assertEqual(first_error(theirs.call("create_acls", 3, creations=[acl(newcomer, "Read Topic", "orders")])), 0)
        self.assertEqual(first_error(theirs.call("delete_acls", 3, filters=[acl_filter() | {"principal_filter": f"User:{'u' * 100}"}])), 0)
        eventually(lambda: not principals(), "the revoked ACL to be deleted")
        self.assertEqual(self.admin.delete("large"), 0)
        eventually(lambda: principals() == {f"User:{newcomer}"}, "the new ACL to be copied")

    def assert_cleaner_keeps_space(self, write: Callable[[], int]) -> None:
        """Repeats `write`, which returns an error code, until the full disk refuses it for good."""
        # A refusal can be temporary, while the log releases a part of its reserve.
        writes, accepted_at = 0, time.monotonic()
        while writes == 0 or time.monotonic() < accepted_at + 2.5:
            self.assertLess(time.monotonic(), accepted_at + PATIENCE_SECONDS, "the writes continue at first")
            self.assertLess(writes, 20_000, "the writes are refused in the end")
            if write():
                time.sleep(0.05)
            else:
                writes, accepted_at = writes + 1, time.monotonic()
        reserve = self.disk / "data/shard-0/reserve"
        self.assertGreater(shutil.disk_usage(self.disk).free + (reserve.stat().st_size if reserve.exists() else 0), 2 * MIB)
        self.delete_and_resume()

    def test_a_volume_without_a_size_accepts_records(self) -> None:
        self.prepare(0)
        self.assertEqual(shutil.disk_usage(self.disk).total, 0)
        self.assertEqual({produce(self.client, "large", 0, batch=BATCH).error for _ in range(40)}, {0})
        self.client.commit("g", "kept", {0: 1})
        directory = self.admin.call("describe_log_dirs", 4, topics=None)["results"][0]
        self.assertEqual((directory["total_bytes"], directory["usable_bytes"]), (-1, -1))


class StuckDirectory(SmallVolume):
    def test_deletions_work_where_commits_of_an_earlier_release_took_the_last_block(self) -> None:
        earlier = released_program(LAST_RELEASE_WITHOUT_SHARES)
        self.prepare(128, earlier)
        while all(produce(self.client, name, 0, batch=BATCH).error == 0 for name in ("kept", "large")):
            pass
        self.commit_until_refused(groups=400)
        fill(self.disk / "last-blocks")
        errors = (self.admin.configure(TOPIC, "large", {"retention.bytes": (1 << 40) + index}) for index in range(10_000))
        self.assertEqual(next(filter(None, errors), 0), STORAGE_ERROR)
        self.broker.stop()
        self.start(PROGRAM)
        self.delete_and_resume()
        self.assertEqual(self.broker.stop(), 0)
        verified = run("inspect", "verify", self.disk / "data")
        self.assertEqual(verified.returncode, 0, verified.stdout + verified.stderr)


if __name__ == "__main__":
    unittest.main()
