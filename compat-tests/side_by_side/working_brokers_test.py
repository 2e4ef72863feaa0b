"""The default run passes brokers that are known to work, gives each feature its expected verdict, and leaves nothing behind.

The exit code is 77 if a release of Kafka cannot be installed."""

import json
import pathlib
import sys
import tempfile
import unittest

from braid_compat.checks.running import all_features
from braid_compat.protocol.errors import values_of
from braid_compat.results import FEATURES, PASSES, SWITCHED_OFF, UNSEEN, UNSUPPORTED
from faults_test import AUTHORIZED, OBSERVABLE, SETTINGS
from harness import broker as braid
from harness import fetched, quiet_topics
from harness.cluster import Cluster
from harness.products import Kafka
from harness.schema_client import call

EXIT_NOT_RUN = 77
ANY = 1  # in a filter of ACLs
ALL_ACLS = {"resource_type_filter": ANY, "resource_name_filter": None, "pattern_type_filter": ANY, "principal_filter": None, "host_filter": None,
            "operation": ANY, "permission_type": ANY}
# The request that lists each kind of resource, and the field with the names.
LISTINGS = (("metadata", 12, {"topics": None}, "name"), ("list_groups", 4, {}, "group_id"), ("describe_acls", 3, ALL_ACLS, "resource_name"),
            ("describe_client_quotas", 1, {}, "entity_name"), ("describe_user_scram_credentials", 0, {"users": None}, "user"),
            ("list_transactions", 0, {"state_filters": ["Ongoing"]}, "transactional_id"))
# Applications work with these, so no scenario may rely on Kafka's own values.
OTHER_DEFAULTS = {"message.max.bytes": 262_144, "compression.type": "gzip", "num.partitions": 3, "log.cleanup.policy": "compact",
                  "log.message.timestamp.type": "LogAppendTime", "log.message.timestamp.before.max.ms": 3_600_000, "log.retention.ms": 3_600_000,
                  "log.retention.bytes": 1_000_000, "group.max.session.timeout.ms": 30_000, "transaction.max.timeout.ms": 30_000,
                  "max.incremental.fetch.session.cache.slots": 0}


def resources(cluster):
    """Everything except the internal topics."""
    return {(api, name) for broker in cluster.brokers.values() for api, version, body, field in LISTINGS
            for name in values_of(call(broker.port, api, version, body), field) if not (api == "metadata" and name.startswith("__"))}


class Case(unittest.TestCase):
    def assert_passes(self, cluster, absent=()):
        """Every feature but the absent ones must pass."""
        with cluster, tempfile.TemporaryDirectory(prefix="braid-") as out:
            if quiet_topics.COUNT:  # their groups are listed only once the coordinators have loaded them
                braid.eventually(lambda: sum(api == "list_groups" for api, _ in resources(cluster)) >= quiet_topics.COUNT, "the quiet groups")
            before = resources(cluster)
            done = braid.run("compat", f"--bootstrap-server={cluster.brokers[1].address}", f"--out={out}", seconds=10 * braid.PATIENCE_SECONDS)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            results = json.loads(pathlib.Path(out, "results.json").read_text())
            print(f"{self.id()}: {results['seconds']} s, {results['summary']}", flush=True)
            expected = {name: PASSES for name, feature in all_features().items() if feature.level == FEATURES} | dict.fromkeys(absent, UNSUPPORTED)
            self.assertEqual((results["verdicts"]["core"], results["verdicts"]["features"]), (PASSES, expected), done.stdout)
            unobserved = [each["left_out"] for each in results["scenarios"] if each["feature"] in ("compaction", "retention") and each["left_out"]]
            self.assertEqual(unobserved, [])
            self.assertEqual(results["verdicts"]["detailed_features"]["ACLs"], SWITCHED_OFF if "ACLs" in absent else UNSEEN)  # there is no login
            for broker in cluster.brokers.values() if quiet_topics.COUNT else ():
                print(f"counted: on broker {broker.id}, {quiet_topics.describe_lane(broker.http_get('/metrics?detail=summary'))}")
            self.assertEqual(resources(cluster), before)


class OnKafka(Case):
    def kafka(self, version, settings=None):
        try:
            return Cluster(1, SETTINGS | OBSERVABLE | (settings or {}), product=Kafka(version))
        except fetched.NotRun as reason:
            raise unittest.SkipTest(str(reason)) from None

    def test_3_9(self):
        self.assert_passes(self.kafka("3.9.1"), absent=("ACLs", "KIP-848 groups", "share groups", "streams groups"))

    def test_4_2(self):
        self.assert_passes(self.kafka("4.2.0"), absent=("ACLs",))

    def test_4_4(self):
        self.assert_passes(self.kafka("4.4.0"), absent=("ACLs",))

    def test_4_4_with_an_authorizer_and_other_defaults(self):
        self.assert_passes(self.kafka("4.4.0", AUTHORIZED | OTHER_DEFAULTS))


class OnBraid(Case):
    def test_one_broker(self):
        self.assert_passes(Cluster(1, OBSERVABLE, etcd_members=0), absent=("ACLs",))

    def test_three_brokers_with_an_authorizer(self):
        self.assert_passes(Cluster(3, OBSERVABLE | AUTHORIZED))


if __name__ == "__main__":
    result = unittest.main(exit=False).result
    sys.exit(1 if not result.wasSuccessful() else EXIT_NOT_RUN if result.skipped else 0)
