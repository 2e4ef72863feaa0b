"""The object store's contract test (broker/tiering/store/object_store_test.cc) on real S3 servers, and what they say about wrong settings.

The tests with a broker cover wrong settings, outages, the renewal of credentials, and the metrics.

It uses versitygw behind the fault proxy. BRAID_FULL adds MinIO, Garage, the contract over TLS, and slower tests.
BRAID_UNIT_TESTS is the program with the contract test.
"""

import collections
import concurrent.futures
import contextlib
import datetime
import http.server
import itertools
import json
import os
import pathlib
import random
import re
import subprocess
import sys
import tempfile
import threading
import unittest

from harness import fetched, partition_calls, s3_servers
from harness.broker import PROGRAM, Broker, eventually, run
from harness.certificates import AUTHORITY, SERVER, file_with, properties_file
from harness.cluster_admin import BROKER, ONE_RECORD, TOPIC, Admin
from harness.faults import Faults
from harness.http_pages import get, scrape
from harness.records_on_the_wire import record_batch
from harness.s3_proxy import Fault, Response, S3Proxy, botocore_signature, refusal
from harness.s3_servers import ACCESS_KEY, BUCKET, REGION, SECRET_KEY, broker_settings
from harness.server_process import HOST, clean_environment
from harness.tiered_topics import TIERED, await_remote_only, bucket_files, remote, tiering_settings
from harness.transaction_calls import Session

FULL = bool(os.environ.get("BRAID_FULL"))
UNIT_TESTS = os.environ.get("BRAID_UNIT_TESTS", str(pathlib.Path(PROGRAM).parent / "broker/broker_test"))
S3 = "remote.storage.s3."
NO_KEYS = {S3 + "access.key.id": None, S3 + "secret.access.key": None}
ROOT = pathlib.Path(__file__).resolve().parents[2]
TOPIC_METRIC = "kafka_server_brokertopicmetrics_remote"
READER_METRIC = "org_apache_kafka_storage_internals_log_remotestoragethreadpool_remotelogreader"
MISSING_SERVERS = []


class CredentialHandler(http.server.BaseHTTPRequestHandler):
    """STS, the container endpoint and the instance metadata service. Each needs its own token."""

    def issue(self):
        form = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        expiry = datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=2)
        fields = {"AccessKeyId": ACCESS_KEY, "SecretAccessKey": SECRET_KEY, "Expiration": expiry.strftime("%Y-%m-%dT%H:%M:%SZ")} | self.server.changes
        xml = "".join(f"<{name}>{value}</{name}>" for name, value in fields.items())
        has_session = self.headers["X-aws-ec2-metadata-token"] == "session"
        granted, text = {
            "POST /": ("WebIdentityToken=web" in form,
                       f"<R><AssumeRoleWithWebIdentityResult><Credentials>{xml}</Credentials></AssumeRoleWithWebIdentityResult></R>"),
            "POST /role": (self.path == "/role" and self.headers["Authorization"].endswith(botocore_signature("POST", self.path, self.headers, "sts")),
                           f"<AssumeRoleResponse><AssumeRoleResult><Credentials>{xml}</Credentials></AssumeRoleResult></AssumeRoleResponse>"),
            "GET /container": (self.headers["Authorization"] == "pod", json.dumps(fields)),
            "PUT /latest/api/token": ("X-aws-ec2-metadata-token-ttl-seconds" in self.headers, "session"),
            "GET /latest/meta-data/iam/security-credentials/": (has_session, "role"),
            "GET /latest/meta-data/iam/security-credentials/role": (has_session, json.dumps(fields)),
        }[f"{self.command} {self.path}"]
        self.send_response_only(200 if granted else 403)
        self.end_headers()
        self.wfile.write(text.encode() if granted else b"")

    do_GET = do_PUT = do_POST = issue


@contextlib.contextmanager
def credential_mock():
    """The server, whose `changes` replace fields of what it issues, and the settings that make it the only source."""
    with http.server.ThreadingHTTPServer((HOST, 0), CredentialHandler) as mock:
        mock.changes = {}
        threading.Thread(target=mock.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield mock, NO_KEYS | {S3 + name + ".endpoint": f"http://{HOST}:{mock.server_port}" for name in ("sts", "container", "instance")}
        finally:
            mock.shutdown()


def batches(broker):
    with contextlib.closing(Session(broker.port)) as session:
        return session.batches("t")


def await_error(broker, activity, cause):
    eventually(lambda: scrape(broker).sum("braid_remote_store_error", activity=activity, cause=cause) == 1, f"the metric for {activity} and {cause}")


def await_recovery(broker):
    await_remote_only(broker.port, "t")
    eventually(lambda: scrape(broker).value("braid_remote_store_available") == 1, "the store to be available")


class OnServer:
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        directory = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="braid-s3-"))
        try:
            cls.server = cls.kind(pathlib.Path(directory, "s3"))
        except fetched.NotRun as missing:
            MISSING_SERVERS.append(f"{cls.kind.__name__} did not run: {missing}")
            raise unittest.SkipTest(str(missing)) from None
        cls.addClassCleanup(cls.server.close)
        cls.server.start()

    def contract(self, tests, changes, environment=None):
        """The output of the tests if one of them fails, otherwise an empty string."""
        settings = properties_file(broker_settings(self.server.url, "a prefix/below") | changes)
        ended = subprocess.run([UNIT_TESTS, f"--gtest_filter={tests}"], capture_output=True, text=True, timeout=600, check=False, cwd=self.server.directory,
                               env=clean_environment({"BRAID_OBJECT_STORE": str(settings), **(environment or {})}))
        output = ended.stdout + ended.stderr
        self.assertIn("/configured", output)
        self.assertNotIn(SECRET_KEY, output)
        return output if ended.returncode else ""

    def probe(self, changes, environment=None):
        return self.contract("*AProbeLeavesNothing*", changes, environment)

    def test_the_contract_holds_and_botocore_agrees_with_every_signature(self):
        with S3Proxy(self.server.port) as proxy:
            self.assertEqual(self.contract("*ObjectStoreContract*", {S3 + "endpoint": proxy.url}), "")
        self.assertEqual(set(proxy.requests), {"GET", "PUT", "POST", "DELETE"})
        self.assertEqual(proxy.wrong_signatures, [])
        if FULL:
            self.assertEqual(self.contract("*ObjectStoreScale*", {}), "")

    def test_every_kind_of_request_survives_every_fault(self):
        faults = [fault for fault in Fault if fault is not Fault.NONE and (FULL or fault is not Fault.HANG)]
        # Each call fails once at most, until its kind has met all faults.
        plans = collections.defaultdict(lambda: itertools.chain(*([fault, Fault.NONE] for fault in faults), itertools.repeat(Fault.NONE)))
        with S3Proxy(self.server.port) as proxy:
            proxy.plan = lambda method, target: next(plans[method, "?" in target])
            proxy.delay_seconds = 0.002
            settings = {S3 + "endpoint": proxy.url, S3 + "timeout.ms": 3000}
            self.assertEqual(self.contract("*ObjectStoreContract*-*Threads*", settings, {"GTEST_REPEAT": "3" if FULL else "1"}), "")
        self.assertGreaterEqual(min(proxy.faults[fault] for fault in faults), 5 if FULL else 3)

    def broker(self, changes, environment=None):
        """Each test has its own prefix."""
        settings = tiering_settings(self.server.directory) | broker_settings(self.server.url, self._testMethodName) | {"http.listener": f"{HOST}:0"}
        return Broker(settings | changes, environment=environment)

    def write(self, broker, creates=False):
        if creates:
            self.assertEqual(Admin(broker.port).create("t", configs=TIERED), 0)
        self.assertEqual(Admin(broker.port).produce("t"), {0})

    def assert_hidden(self, broker, *secrets):
        admin = Admin(broker.port)
        names = {BROKER: str(admin.controller()), TOPIC: "t"}
        wanted = [{"resource_type": kind, "resource_name": name, "configuration_keys": None} for kind, name in names.items()]
        configs = str(admin.call("describe_configs", 4, include_synonyms=True, resources=wanted))
        printed = run("serve", "--print-config", *broker.overrides(), environment=broker.environment).stdout
        for listing in (configs, printed):
            self.assertIn("secret.access.key", listing)
        pages = [get(broker, target) for target in ("/metrics", "/readyz", "/api/v1/broker", "/api/v1/configs?topic=t", "/api/v1/partitions?topic=t")]
        self.assertEqual({status for status, _ in pages}, {200})
        for secret in (ACCESS_KEY, SECRET_KEY, *secrets):
            self.assertNotIn(secret, f"{configs} {printed} {pages} {run('remote', 'list', '-b', f'{HOST}:{broker.port}')} {broker.log()}")

    def test_a_wrong_clock_is_named_until_it_is_corrected(self):
        with Faults() as faults:
            faults.begin("clock-seconds", -2 * 86400)  # Garage allows a day
            with self.broker({}, faults.environment) as broker:
                self.assertRegex(broker.logged("cause=clock")[0], r"this host's clock is 172\d\d\d s behind the store's")
                self.write(broker, creates=True)
                await_error(broker, "probe", "clock")
                self.assertEqual(len(written := batches(broker)), 1)
                faults.begin("clock-seconds", 0)
                await_recovery(broker)
                self.assertEqual(batches(broker), written)

    def test_a_topic_is_uploaded_restored_read_and_deleted_through_faults_and_tls(self):
        chance = random.Random(47)
        with S3Proxy(self.server.port, SERVER.store) as proxy:
            faults = [fault for fault in Fault if fault not in (Fault.NONE, Fault.HANG)]
            proxy.plan = lambda _method, _target: chance.choice(faults) if chance.random() < 0.1 else Fault.NONE
            settings = {S3 + "endpoint": proxy.url, S3 + "ssl.truststore.location": AUTHORITY.certificate_file}
            with self.broker(settings | {"cluster.id": "a b+c"}) as source, self.broker(settings) as target:
                def report(*arguments):
                    return json.loads(run("remote", *arguments, "-b", f"{HOST}:{target.port}", "-o", "json").stdout)
                self.assertEqual(Admin(source.port).create("t", configs=TIERED), 0)
                for _ in range(2):
                    self.assertEqual(Admin(source.port).produce("t"), {0})
                    await_remote_only(source.port, "t")
                eventually(lambda: [each["end_offset"] for each in report("list", "--from", "a b+c").get("partitions", ())] == [2], "the catalog")
                self.assertEqual(report("restore", "--from", "a b+c", "t")["problems"], [])
                self.assertEqual(len(written := batches(source)), 2)
                self.assertEqual(Admin(source.port).delete("t"), 0)
                eventually(lambda: [each["this_cluster"] for each in report("list")["clusters"]] == [True], "the source's objects to be deleted")
                self.assertEqual(batches(target), written)
        self.assertEqual(proxy.wrong_signatures, [])

    def test_a_wrong_bucket_key_or_region_is_named(self):
        for changes, expected in (({"remote.storage.url": "s3://missing"}, "bucket: .*the bucket in remote.storage.url does not exist"),
                                  ({S3 + "secret.access.key": "wrong"}, "credentials: .*the credentials are wrong"),
                                  ({S3 + "access.key.id": "GK" + "f" * 24}, "credentials: .*the credentials are wrong"),
                                  ({S3 + "region": "elsewhere"}, "region: .*remote.storage.s3.region"),
                                  (NO_KEYS, "credentials: .*there are no credentials")):
            with self.subTest(expected):
                self.assertRegex(self.probe(changes), expected)


class OnVersitygw(OnServer, unittest.TestCase):
    kind = s3_servers.Versitygw

    @unittest.skipUnless(FULL, "only in ./dev full")
    def test_a_private_authority_is_trusted_only_if_it_is_named(self):
        with S3Proxy(self.server.port, SERVER.store) as proxy:
            settings = {S3 + "endpoint": proxy.url}
            self.assertRegex(self.probe(settings), "rejected: .*certificate was rejected.*ssl.truststore.location")
            self.assertEqual(self.probe(settings, {"AWS_CA_BUNDLE": str(AUTHORITY.certificate_file)}), "")
            trusting = settings | {S3 + "ssl.truststore.location": AUTHORITY.certificate_file}
            self.assertEqual(self.contract("*ObjectStoreContract*", trusting), "")

    def test_credentials_come_from_each_source(self):
        _, settings = self.enterContext(credential_mock())
        profile = file_with(f"[default]\naws_access_key_id = {ACCESS_KEY}\naws_secret_access_key = {SECRET_KEY}\n")
        for environment in ({"AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET_KEY},
                            {"AWS_WEB_IDENTITY_TOKEN_FILE": str(file_with("web")), "AWS_ROLE_ARN": "role"},
                            {"AWS_SHARED_CREDENTIALS_FILE": str(profile)},
                            {"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI": "/container", "AWS_CONTAINER_AUTHORIZATION_TOKEN": "pod"}):
            self.assertEqual(self.probe(settings, environment), "")
        self.assertIn("there are no credentials", self.probe(settings))
        self.assertEqual(self.probe(settings | {S3 + "credentials": "instance"}), "")

    def test_a_broker_names_wrong_settings_serves_local_records_and_shows_no_secret(self):
        secrets = {S3 + "secret.access.key": "mistyped-key", S3 + "session.token": "mistyped-token"}
        for changes, cause in ((secrets, "credentials"), ({"remote.storage.url": "s3://later"}, "bucket")):
            with self.subTest(cause), self.broker(changes, {"BRAID_LOG_LEVEL": "debug"}) as broker:
                self.assertIn("activity=probe", broker.logged(f"cause={cause}")[0])
                self.write(broker, creates=True)
                await_error(broker, "probe", cause)
                self.assertEqual(scrape(broker).value("braid_remote_store_available"), 0)
                self.assertEqual(len(written := batches(broker)), 1)
                self.assertIn(cause, run("remote", "list", "-b", f"{HOST}:{broker.port}").stderr)
                self.assert_hidden(broker, *secrets.values())
                if cause == "bucket":
                    (self.server.directory / "data/later").mkdir()
                    await_recovery(broker)
                    self.assertEqual(batches(broker), written)

    @unittest.skipUnless(FULL, "only in ./dev full")
    def test_a_broker_renews_its_credentials(self):
        mock, settings = self.enterContext(credential_mock())
        token = file_with("pod")
        environment = {"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI": "/container", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": str(token)}
        with self.broker(settings, environment) as broker:
            self.write(broker, creates=True)
            await_recovery(broker)
            # The store still accepts the first credentials, so only their expiry can make the broker use these.
            mock.changes = {"SecretAccessKey": "renewed-key", "Token": "renewed-token"}
            eventually(lambda: self.write(broker) or scrape(broker).sum("braid_remote_store_error", activity="upload", cause="credentials"), "a renewal")
            self.assert_hidden(broker, *mock.changes.values())
            mock.changes = {}
            await_recovery(broker)

    def test_an_outage_delays_neither_writes_nor_a_shutdown_and_loses_nothing(self):
        """A broker that waited for a single request would exceed the patience of the test."""
        with (S3Proxy(self.server.port, SERVER.store) as proxy, concurrent.futures.ThreadPoolExecutor() as pool,
              tempfile.TemporaryDirectory(prefix="braid-") as directory):
            settings = {S3 + "endpoint": proxy.url, S3 + "ssl.truststore.location": AUTHORITY.certificate_file, S3 + "timeout.ms": 600_000,
                        "log.dirs": directory, "remote.fetch.max.wait.ms": 20}
            with self.broker(settings) as broker:
                self.write(broker, creates=True)
                await_recovery(broker)
                hanging = set()
                proxy.plan = lambda method, target: hanging.add((method, target.rpartition(".")[2] if "?" not in target else "list")) or Fault.HANG
                for _ in range(10):
                    self.write(broker)
                self.assertEqual(partition_calls.fetch(broker.port, "t", 0)[:3], (0, 11, 0))
                self.assertTrue(partition_calls.fetch(broker.port, "t", 1).records)
                pool.submit(run, "remote", "list", "-b", f"{HOST}:{broker.port}", "--timeout", "1")
                eventually(lambda: ("PUT", "records") in hanging and any(method == "GET" for method, _ in hanging), "an upload and a read to hang")
                self.assertEqual(broker.stop(), 0)

            proxy.plan = lambda _method, _target: Fault.RESET
            with self.broker(settings) as broker:
                self.write(broker)
                await_error(broker, "probe", "unavailable")
                self.assertTrue(partition_calls.fetch(broker.port, "t", 1).records)
                proxy.plan = lambda _method, _target: Fault.NONE
                await_recovery(broker)
                eventually(lambda: partition_calls.fetch(broker.port, "t", 0).records, "the remote records")
                self.assertEqual(len(batches(broker)), 12)

    def proxied(self, identity=None):
        proxy = self.enterContext(S3Proxy(self.server.port, identity))
        return proxy, {S3 + "endpoint": proxy.url, S3 + "ssl.truststore.location": AUTHORITY.certificate_file}

    def objects(self, suffix=".records"):
        return sorted(path for path in bucket_files(self.server.directory / "data" / BUCKET / self._testMethodName) if path.name.endswith(suffix))

    def upload(self, broker, topic, count):
        """Creates a topic with one object for each record."""
        self.assertEqual(Admin(broker.port).create(topic, configs=TIERED), 0)
        for _ in range(count):
            self.assertEqual(Admin(broker.port).produce(topic), {0})
            await_remote_only(broker.port, topic)

    def leave_cluster(self):
        """Leaves the topics t and u of the cluster "old" in the bucket, and returns the second of t's three objects."""
        with self.broker({"cluster.id": "old"}) as source:
            self.upload(source, "t", 3)
            second = self.objects()[1]
            self.upload(source, "u", 1)
            eventually(lambda: len(remote(source.port, "list", "--from", "old")[1].get("partitions", ())) == 2, "the catalog")
        return second

    def assert_round_trip(self, settings, environment=None, value=b"value"):
        with self.broker(settings | {"message.max.bytes": 1 << 24}, environment) as broker:
            admin = Admin(broker.port)
            self.assertEqual((admin.create("t", configs=TIERED), admin.produce("t", batch=record_batch(value=value))), (0, {0}))
            await_recovery(broker)
            self.assertEqual([len(each.records[0][2]) for each in batches(broker)], [len(value)])

    def test_a_profile_gives_the_region_and_a_role_whose_source_is_a_process(self):
        _, settings = self.enterContext(credential_mock())
        issued = file_with(json.dumps({"Version": 1, "AccessKeyId": ACCESS_KEY, "SecretAccessKey": SECRET_KEY}))
        config = file_with(f"[default]\nregion = {REGION}\nrole_arn = role\nsource_profile = base\n[profile base]\ncredential_process = cat '{issued}'\n")
        settings |= {S3 + "region": "", S3 + "sts.endpoint": settings[S3 + "sts.endpoint"] + "/role"}
        self.assert_round_trip(settings, {"AWS_CONFIG_FILE": str(config)})

    def test_ranges_with_status_200_are_read(self):
        proxy, settings = self.proxied()
        proxy.rewrite = lambda _target, response: response._replace(status=200) if response.status == 206 else response
        self.assert_round_trip(settings)

    def test_the_access_test_notices_each_wrong_kind_of_response(self):
        proxy, settings = self.proxied()
        for status, part, change, expected in (
                (206, "/probe", lambda _: Response(200, (), self.objects("probe")[0].read_bytes()), "ignores the Range header"),
                (206, "/probe", lambda response: Response(200, (), response.content), "ignores the Range header|differs from what was written"),
                (416, "/probe", lambda _: refusal(400, "InvalidArgument"), "InvalidArgument"),
                (404, "/probe", lambda _: refusal(403, "AccessDenied"), "lack a permission"),
                (200, "?list-type", lambda _: Response(200, (), b"<ListBucketResult/>"), "the listing does not show"),
                (200, "?delimiter", lambda _: Response(200, (), b"<ListBucketResult/>"), "the listing does not show")):
            def rewrite(target, response, status=status, part=part, change=change):
                return change(response) if response.status == status and part in target else response
            proxy.rewrite = rewrite
            with self.broker(settings) as broker:
                self.assertRegex(broker.logged("activity=probe")[0], expected)

    def test_redirects_are_followed_but_never_from_https_to_http(self):
        (plain, settings), (secure, secure_settings) = self.proxied(), self.proxied(SERVER.store)
        plain.intercept = lambda _method, target, _size: Response(307, (("Location", secure.url + target),))
        self.assert_round_trip(settings, value=bytes(8 << 20))
        self.assertEqual(secure.wrong_signatures, [])
        secure.intercept = lambda _method, target, _size: Response(307, (("Location", self.server.url + target),))
        self.assertIn("from HTTPS to HTTP", self.probe(secure_settings))

    def test_space_returns_while_the_quota_is_full(self):
        proxy, settings = self.proxied()
        settings["log.dirs"] = self.enterContext(tempfile.TemporaryDirectory(prefix="braid-"))
        with self.broker(settings) as broker:
            self.upload(broker, "t", 3)
            self.upload(broker, "u", 2)
            proxy.intercept = lambda method, _target, _size: refusal(403, "QuotaExceeded") if method == "PUT" and len(self.objects()) > 1 else None
            self.write(broker)
            self.assertIn("the store is full", broker.logged("cause=rejected")[0])
            self.assertEqual(partition_calls.delete_records(broker.port, "t", 2), (0, 2))
            eventually(lambda: len(self.objects()) == 3, "DeleteRecords to free two objects")
        with self.broker(settings) as broker:
            before = set(self.objects())
            self.assertEqual(Admin(broker.port).configure(TOPIC, "u", {"retention.bytes": 0}), 0)
            eventually(lambda: len(before - set(self.objects())) == 2, "retention to free two objects after a restart")
            proxy.intercept = lambda _method, _target, _size: None
            await_recovery(broker)
            self.assertEqual([each.base for each in batches(broker)], [2, 3])

    def test_objects_that_are_too_large_hold_up_no_other_topic_and_a_lower_size_applies(self):
        proxy, settings = self.proxied(SERVER.store)
        refused = set()
        proxy.intercept = lambda _method, target, size: refused.add(target.rpartition("/")[0]) or Response(413, (), b"<html>") if size > 1 << 20 else None
        with self.broker(settings) as broker:
            admin = Admin(broker.port)
            self.assertEqual(admin.create("t", 10, configs={"retention.ms": -1}), 0)
            for _ in range(8):
                self.assertEqual(len(admin.produce("t", range(10), record_batch(value=bytes(200_000)))), 10)
            self.assertEqual(admin.configure(TOPIC, "t", TIERED), 0)
            eventually(lambda: len(refused) == 10, "a refusal for each partition")
            self.upload(broker, "small", 1)
            self.assertIn("remote.upload.bytes", broker.logged("cause=rejected")[0])
            self.assertEqual(admin.configure(TOPIC, "t", {"remote.upload.bytes": 1 << 19}), 0)
            for index in range(10):
                await_remote_only(broker.port, "t", index)
            self.assertEqual(len(batches(broker)), 8)

    def test_a_restore_skips_an_object_that_always_fails(self):
        proxy, settings = self.proxied()
        failing = self.leave_cluster().name
        proxy.intercept = lambda _method, target, _size: refusal(500, "InternalError") if "/old/" in target and target.endswith(failing) else None
        with self.broker(settings) as broker:
            code, report = remote(broker.port, "restore", "--from", "old", "--all", "--skip-lost", "--timeout", "4")
            self.assertEqual((code, failing in str(report.get("warnings"))), (0, True), report)
            kept = (("t", 0), ("t", 2), ("u", 0))
            eventually(lambda: all(partition_calls.fetch(broker.port, *each).records for each in kept), "the other objects and topics")

    def test_a_restore_reads_another_store_and_never_writes_to_it(self):
        self.leave_cluster()
        proxy, _ = self.proxied()
        source = {key.replace(".storage.", ".restore."): value for key, value in broker_settings(proxy.url, self._testMethodName).items()}
        with self.broker(tiering_settings(self.server.directory / "own") | source | {S3 + "region": "other", S3 + "session.token": "other"}) as broker:
            for arguments in (("list",), ("verify", "--from", "old"), ("restore", "--from", "old", "--all")):
                code, report = remote(broker.port, *arguments)
                self.assertEqual(code, 0, report)
            self.assert_hidden(broker)
            proxy.plan = lambda _method, _target: Fault.RESET
            self.assertEqual((len(batches(broker)), set(proxy.requests)), (3, {"GET"}))


class OnDirectory(unittest.TestCase):
    def setUp(self):
        self.bucket = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")), "a bucket")
        self.settings = tiering_settings(self.bucket) | {"http.listener": f"{HOST}:0"}

    def test_a_directory_that_hangs_delays_neither_writes_nor_a_shutdown(self):
        with Faults() as faults, Broker(self.settings, environment=faults.environment) as broker:
            admin = Admin(broker.port)
            self.assertEqual((admin.create("t", configs=TIERED), admin.produce("t")), (0, {0}))
            await_recovery(broker)
            faults.begin("only-below", self.bucket)
            faults.begin("syncs-wait")
            self.assertEqual(admin.produce("t"), {0})
            eventually(lambda: any((self.bucket / ".incomplete").iterdir()), "an upload to hang")
            self.assertEqual((admin.produce("t"), broker.stop()), ({0}, 0))

    def test_the_metrics_have_the_names_of_kafka_and_of_the_alerts_and_follow_an_outage(self):
        def value(name, topic="t"):
            return scrape(broker).value(name, topic=topic)

        with Broker(self.settings) as broker:
            admin = Admin(broker.port)
            patient = TIERED | {"remote.upload.ms": 10 ** 15, "local.retention.bytes": -2}
            self.assertEqual((admin.create("t", configs=TIERED), admin.create("patient", configs=patient)), (0, 0))
            self.assertEqual((admin.produce("t"), admin.produce("patient")), ({0}, {0}))
            await_recovery(broker)
            self.assertEqual(len(batches(broker)), 1)
            stored, = (path.stat().st_size for path in bucket_files(self.bucket) if path.suffix == ".records")
            expected = {"copybytes_total": stored, "copyrequests_total": 1, "logmetadatacount": 1, "logsizebytes": len(ONE_RECORD),
                        **dict.fromkeys(("copyerrors_total", "fetcherrors_total", "deleterequests_total", "deleteerrors_total", "copylagbytes",
                                         "copylagsegments", "deletelagbytes", "deletelagsegments"), 0)}
            self.assertEqual({name: value(TOPIC_METRIC + name) for name in expected}, expected)
            page = scrape(broker)
            self.assertGreater(min(page.value(TOPIC_METRIC + name) for name in ("fetchbytes_total", "fetchrequests_total")), 0)
            self.assertEqual((page.value(READER_METRIC + "taskqueuesize"), page.value(READER_METRIC + "avgidlepercent")), (0, 1))

            away = self.bucket.rename(self.bucket.with_name("away"))
            self.assertEqual(admin.produce("t"), {0})
            await_error(broker, "upload", "bucket")
            eventually(lambda: value("braid_remote_upload_overdue_seconds") and value("braid_remote_upload_lag_seconds", "patient"), "the waits")
            self.assertEqual(value("braid_remote_upload_overdue_seconds", "patient"), 0)
            self.assertGreater(min(value(TOPIC_METRIC + name) for name in ("copylagbytes", "copyerrors_total")), 0)
            in_alerts = set(re.findall(r"(\w+_remote\w+)\{", (ROOT / "packaging/monitoring/alerts.yml").read_text()))
            self.assertEqual((len(in_alerts), in_alerts - {name for name, _ in scrape(broker).samples}), (5, set()))

            away.rename(self.bucket)
            await_recovery(broker)
            self.assertEqual(admin.configure(TOPIC, "t", {"retention.bytes": 0}), 0)
            eventually(lambda: value(TOPIC_METRIC + "deleterequests_total") >= 2 and value(TOPIC_METRIC + "logsizebytes") == 0, "the deletions")


if FULL:
    class OnMinio(OnServer, unittest.TestCase):
        kind = s3_servers.Minio

    class OnGarage(OnServer, unittest.TestCase):
        kind = s3_servers.Garage


if __name__ == "__main__":
    if not unittest.main(exit=False).result.wasSuccessful():
        sys.exit(1)
    if MISSING_SERVERS:
        print("\n".join(MISSING_SERVERS))
        sys.exit(77)
