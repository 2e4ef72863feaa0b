"""The object store's contract test (broker/tiering/store/object_store_test.cc) on real S3 servers, and what they say about wrong settings.

It uses versitygw behind the fault proxy. BRAID_FULL adds MinIO, Garage and listings of several pages. BRAID_UNIT_TESTS is the program with the contract test.
"""

import collections
import contextlib
import http.server
import itertools
import json
import os
import pathlib
import random
import subprocess
import tempfile
import threading
import unittest

from harness import fetched, s3_servers
from harness.broker import PROGRAM, Broker, eventually, run
from harness.certificates import AUTHORITY, SERVER, file_with, properties_file
from harness.cluster_admin import Admin
from harness.http_pages import get, scrape
from harness.s3_proxy import Fault, S3Proxy
from harness.s3_servers import ACCESS_KEY, SECRET_KEY, broker_settings
from harness.server_process import HOST, clean_environment
from harness.tiered_topics import TIERED, await_remote_only, tiering_settings
from harness.transaction_calls import Session

FULL = bool(os.environ.get("BRAID_FULL"))
UNIT_TESTS = os.environ.get("BRAID_UNIT_TESTS", str(pathlib.Path(PROGRAM).parent / "broker/broker_test"))
S3 = "remote.storage.s3."
NO_KEYS = {S3 + "access.key.id": None, S3 + "secret.access.key": None}


class CredentialHandler(http.server.BaseHTTPRequestHandler):
    """STS, the container endpoint and the instance metadata service. Each needs its own token."""

    def issue(self):
        form = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        fields = {"AccessKeyId": ACCESS_KEY, "SecretAccessKey": SECRET_KEY, "Expiration": "2100-01-01T00:00:00Z"}
        xml = "".join(f"<{name}>{value}</{name}>" for name, value in fields.items())
        has_session = self.headers["X-aws-ec2-metadata-token"] == "session"
        granted, text = {
            "POST /": ("WebIdentityToken=web" in form,
                       f"<R><AssumeRoleWithWebIdentityResult><Credentials>{xml}</Credentials></AssumeRoleWithWebIdentityResult></R>"),
            "GET /container": (self.headers["Authorization"] == "pod", json.dumps(fields)),
            "PUT /latest/api/token": ("X-aws-ec2-metadata-token-ttl-seconds" in self.headers, "session"),
            "GET /latest/meta-data/iam/security-credentials/": (has_session, "role"),
            "GET /latest/meta-data/iam/security-credentials/role": (has_session, json.dumps(fields)),
        }[f"{self.command} {self.path}"]
        self.send_response_only(200 if granted else 403)
        self.end_headers()
        self.wfile.write(text.encode() if granted else b"")

    do_GET = do_PUT = do_POST = issue


class OnServer:
    @classmethod
    def setUpClass(cls):
        directory = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="braid-s3-"))
        try:
            cls.server = cls.kind(pathlib.Path(directory, "s3"))
        except fetched.NotRun as missing:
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

    def broker(self, changes):
        settings = tiering_settings(self.server.directory) | broker_settings(self.server.url, "brokers") | {"http.listener": f"{HOST}:0"}
        return Broker(settings | changes)

    def test_a_topic_is_uploaded_restored_read_and_deleted_through_faults_and_tls(self):
        chance = random.Random(47)
        with S3Proxy(self.server.port, SERVER.store) as proxy:
            faults = [fault for fault in Fault if fault not in (Fault.NONE, Fault.HANG)]
            proxy.plan = lambda _method, _target: chance.choice(faults) if chance.random() < 0.1 else Fault.NONE
            settings = {S3 + "endpoint": proxy.url, S3 + "ssl.truststore.location": AUTHORITY.certificate_file}
            with self.broker(settings | {"cluster.id": "a b+c"}) as source, self.broker(settings) as target:
                def remote(*arguments):
                    return json.loads(run("remote", *arguments, "-b", f"{HOST}:{target.port}", "-o", "json").stdout)
                self.assertEqual(Admin(source.port).create("t", configs=TIERED), 0)
                for _ in range(2):
                    self.assertEqual(Admin(source.port).produce("t"), {0})
                    await_remote_only(source.port, "t")
                eventually(lambda: [each["end_offset"] for each in remote("list", "--from", "a b+c").get("partitions", ())] == [2], "the catalog")
                self.assertEqual(remote("restore", "--from", "a b+c", "t")["problems"], [])
                with contextlib.closing(Session(source.port)) as original, contextlib.closing(Session(target.port)) as copy:
                    self.assertEqual(len(batches := original.batches("t")), 2)
                    self.assertEqual(Admin(source.port).delete("t"), 0)
                    eventually(lambda: [each["this_cluster"] for each in remote("list")["clusters"]] == [True], "the source's objects to be deleted")
                    self.assertEqual(copy.batches("t"), batches)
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

    def test_a_private_authority_is_trusted_only_if_it_is_named(self):
        with S3Proxy(self.server.port, SERVER.store) as proxy:
            settings = {S3 + "endpoint": proxy.url}
            self.assertRegex(self.probe(settings), "rejected: .*certificate was rejected.*ssl.truststore.location")
            self.assertEqual(self.probe(settings, {"AWS_CA_BUNDLE": str(AUTHORITY.certificate_file)}), "")
            trusting = settings | {S3 + "ssl.truststore.location": AUTHORITY.certificate_file}
            self.assertEqual(self.contract("*ObjectStoreContract*" if FULL else "*ALargeObject*", trusting), "")

    def test_a_broker_names_wrong_settings_serves_local_records_and_shows_no_secret(self):
        for changes, cause in (({"remote.storage.url": "s3://missing"}, "bucket"), ({S3 + "secret.access.key": SECRET_KEY + "0"}, "credentials")):
            with self.subTest(cause), self.broker(changes) as broker, contextlib.closing(Session(broker.port)) as session:
                self.assertEqual((Admin(broker.port).create("t", configs=TIERED), Admin(broker.port).produce("t")), (0, {0}))
                eventually(lambda wanted=cause: scrape(broker).sum("braid_remote_store_error", activity="probe", cause=wanted) == 1, "the metric")
                eventually(lambda wanted=cause: f"cause={wanted}" in broker.log(), "the log")
                self.assertEqual(len(session.batches("t")), 1)
                listed = run("remote", "list", "-b", f"{HOST}:{broker.port}")
                self.assertIn(cause, listed.stderr)
                wanted = {"resource_type": 4, "resource_name": str(Admin(broker.port).controller()), "configuration_keys": None}
                configs = Admin(broker.port).call("describe_configs", 4, include_synonyms=True, resources=[wanted])
                self.assertIn("secret.access.key", str(configs))
                for secret in (SECRET_KEY, ACCESS_KEY):
                    self.assertNotIn(secret, f"{broker.log()} {get(broker, '/metrics')} {configs} {listed}")

    def test_credentials_come_from_each_source(self):
        mock = self.enterContext(http.server.ThreadingHTTPServer((HOST, 0), CredentialHandler))
        threading.Thread(target=mock.serve_forever, args=(0.02,), daemon=True).start()
        self.addCleanup(mock.shutdown)
        url = f"http://{HOST}:{mock.server_port}"
        settings = NO_KEYS | {S3 + name + ".endpoint": url for name in ("sts", "container", "instance")}
        profile = file_with(f"[default]\naws_access_key_id = {ACCESS_KEY}\naws_secret_access_key = {SECRET_KEY}\n")
        for environment in ({"AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET_KEY},
                            {"AWS_WEB_IDENTITY_TOKEN_FILE": str(file_with("web")), "AWS_ROLE_ARN": "role"},
                            {"AWS_SHARED_CREDENTIALS_FILE": str(profile)},
                            {"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI": "/container", "AWS_CONTAINER_AUTHORIZATION_TOKEN": "pod"}):
            self.assertEqual(self.probe(settings, environment), "")
        self.assertIn("there are no credentials", self.probe(settings))
        self.assertEqual(self.probe(settings | {S3 + "credentials": "instance"}), "")


if FULL:
    class OnMinio(OnServer, unittest.TestCase):
        kind = s3_servers.Minio

    class OnGarage(OnServer, unittest.TestCase):
        kind = s3_servers.Garage


if __name__ == "__main__":
    unittest.main()
