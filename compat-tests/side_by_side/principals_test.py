"""The scenarios and the cleanup of ACLs, quotas and SCRAM users, on a broker that needs a login."""

import dataclasses
import threading
import unittest

from braid_compat.checks import running
from braid_compat.checks.context import Context
from braid_compat.checks.features import acls, quotas, scram_users
from braid_compat.client import cleanup
from braid_compat.client.discovery import discover, new_prefix
from braid_compat.client.guard import ACL_TOPIC, PREFIXED, Acl
from braid_compat.client.security import Security
from braid_compat.results import DIFFERS, NOT_RUN, SAME
from command_case import FULL
from harness.broker import PATIENCE_SECONDS
from harness.cluster import Cluster
from harness.secure_broker import AUTHORIZER, PASSWORD, PLAIN_MODULE, SCRAM_USERS

MECHANISM = "SCRAM-SHA-512"
SECURED = AUTHORIZER | {
    "listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT", "sasl.enabled.mechanisms": f"PLAIN,{MECHANISM}", "super.users": "User:alice",
    "sasl.scram.bootstrap.users": ",".join(SCRAM_USERS), "inter.broker.listener.name": "PLAINTEXT", "sasl.mechanism.inter.broker.protocol": "PLAIN",
    "sasl.jaas.config": f'{PLAIN_MODULE} username=alice password="{PASSWORD}" user_alice="{PASSWORD}" user_bob="hush-bob";'}
CHECKS = [check for feature in (acls.ACLS, quotas.QUOTAS, scram_users.SCRAM_USERS) for check in feature.checks]


class WithLogin(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        brokers = cls.enterClassContext(Cluster(3, SECURED) if FULL else Cluster(1, SECURED, etcd_members=0)).brokers
        cls.cluster = discover([(brokers[1].host, brokers[1].port)], Security(None, MECHANISM, "alice", PASSWORD), PATIENCE_SECONDS, is_disposable=True)

    def plant(self):
        """Leaves an ACL, a quota and a user behind, as a killed run does. Returns its context, and a function that verifies whether they exist."""
        cluster = dataclasses.replace(self.cluster, prefix=new_prefix())
        context = self.enterContext(Context(cluster, threading.Event()))
        user = scram_users.new_user(context, MECHANISM)
        rule = acls.Rule(Acl(ACL_TOPIC, context.name("topic"), PREFIXED, f"User:{user.user}"), acls.READ)
        entity = (("user", user.user), ("client-id", context.name("client")))
        scram_users.add_user(context, user)
        acls.create(context, rule)
        quotas.alter(context, entity, {quotas.FETCH_RATE: 1e6})

        def expect(exist):
            scram_users.expect_credentials(context, user.user, {MECHANISM: scram_users.ITERATIONS} if exist else {})
            acls.expect_rules(context, [rule.acl], [rule] if exist else [])
            quotas.expect_quotas(context, entity, {quotas.FETCH_RATE: 1e6} if exist else {})

        expect(exist=True)
        return context, expect

    def test_each_is_enforced_and_nothing_is_left_out(self):
        for check in CHECKS:
            result = running.play(check, self.cluster, threading.Event())
            self.assertEqual((result.verdict, result.left_out), (SAME, {}), result)

    def test_a_user_without_rights_cannot_run_them(self):
        cluster = dataclasses.replace(self.cluster, security=Security(None, "PLAIN", "bob", "hush-bob"))
        self.assertEqual([running.play(check, cluster, threading.Event()).verdict for check in CHECKS], [NOT_RUN] * len(CHECKS))
        self.assertEqual(cleanup.sweep(cluster, cluster.prefix), [])

    def test_the_sweep_removes_those_of_one_run(self):
        (killed, expect_killed), (_, expect_other) = self.plant(), self.plant()
        self.assertEqual(cleanup.sweep(self.cluster, killed.cluster.prefix), [])
        expect_killed(exist=False)
        expect_other(exist=True)

    def test_a_scenario_removes_its_own(self):
        context, expect = self.plant()
        context.__exit__()
        expect(exist=False)

    def test_a_failure_does_not_report_the_credential(self):
        def refused(context):
            scram_users.add_user(context, scram_users.new_user(context, MECHANISM), iterations=1)

        result = running.play(dataclasses.replace(scram_users.SCRAM_USERS.checks[0], script=refused), self.cluster, threading.Event())
        self.assertEqual(result.verdict, DIFFERS)
        self.assertEqual(set(result.findings[0].request["upsertions"][0]), {"name", "mechanism", "iterations"})


if __name__ == "__main__":
    unittest.main()
