"""How the command line and the mirror log in to other clusters. They share their SASL client."""

import os
import socket
import struct
import unittest
from concurrent.futures import ThreadPoolExecutor

from harness.broker import PATIENCE_SECONDS, Broker, eventually, run
from harness.certificates import file_with, properties_file
from harness.identity_provider import KEY, OAUTH_MODULE, IdentityProvider
from harness.secure_broker import PASSWORD, PLAIN_MODULE, SCRAM_MODULE, SecureBroker
from harness.wire import frame

TOKEN_URL = "sasl.oauthbearer.token.endpoint.url"
SASL_AUTHENTICATION_FAILED = 58


def client(mechanism, jaas, more=None):
    return {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": mechanism, "sasl.jaas.config": jaas, **(more or {})}


def list_topics(port, settings):
    return run("topic", "list", "-b", f"SASL_PLAINTEXT://127.0.0.1:{port}", "--command-config", properties_file(settings))


def as_mirror(port, settings):
    return {"mirror.bootstrap.servers": f"127.0.0.1:{port}", **{f"mirror.{key}": value for key, value in settings.items()}}


def refuse_login(server, reason):
    """Returns the client's first SASL message."""
    server.settimeout(PATIENCE_SECONDS)
    with server.accept()[0] as connection, connection.makefile("rb") as stream:
        for response in (struct.pack(">hi", 0, 0), struct.pack(">hh", SASL_AUTHENTICATION_FAILED, len(reason)) + reason + bytes(12)):
            request = stream.read(int.from_bytes(stream.read(4)))
            connection.sendall(frame(request[4:8] + response))
    return request[10 + int.from_bytes(request[8:10]) + 4:].decode()


class ClientLogin(unittest.TestCase):
    def first_message(self, settings):
        with socket.create_server(("127.0.0.1", 0)) as server, ThreadPoolExecutor() as pool:
            message = pool.submit(refuse_login, server, b"CLUSTER_ID_INVALID")
            done = list_topics(server.getsockname()[1], settings)
            self.assertRegex(done.stderr, r"^[^\n]*rejected the credentials \(CLUSTER_ID_INVALID\)\n$")
            return message.result()

    def test_extensions_are_sent_by_the_command_line_and_the_mirror(self):
        token = KEY.token()
        settings = client("OAUTHBEARER", f'{OAUTH_MODULE} extension_logicalCluster="lkc-1" extension_identityPoolId="pool-a,pool-b";',
                          {TOKEN_URL: file_with(token).as_uri(),
                           "sasl.login.callback.handler.class": "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler"})
        expected = f"n,,\1auth=Bearer {token}\1identityPoolId=pool-a,pool-b\1logicalCluster=lkc-1\1\1"
        self.assertEqual(self.first_message(settings), expected)
        with socket.create_server(("127.0.0.1", 0)) as server, Broker(as_mirror(server.getsockname()[1], settings)) as mirror:
            self.assertEqual(refuse_login(server, b"CLUSTER_ID_INVALID"), expected)
            mirror.logged("CLUSTER_ID_INVALID")

    def test_delegation_tokens_and_connection_strings_are_sent(self):
        for option, ending in (("tokenauth=true", ",tokenauth=true"), ("tokenauth=false", "")):
            self.assertRegex(self.first_message(client("SCRAM-SHA-512", f"{SCRAM_MODULE} username=id password=hush {option};")), f"^n,,n=id,r=[^,]+{ending}$")
        secret = "Endpoint=sb://shop.example/;SharedAccessKeyName=root;SharedAccessKey=hush+/="
        self.assertEqual(self.first_message(client("PLAIN", f'{PLAIN_MODULE} username="$ConnectionString" password="{secret}";')),
                         f"\0$ConnectionString\0{secret}")

    def test_client_credentials_are_options_or_keys_and_sessions_are_renewed(self):
        with IdentityProvider(None) as provider, SecureBroker({"connections.max.reauth.ms": 1000}) as source:
            port = source.ports["SASL_PLAINTEXT"]
            keys = {"sasl.oauthbearer.client.credentials.client.id": "alice", "sasl.oauthbearer.client.credentials.client.secret": "hush-client",
                    "sasl.oauthbearer.scope": "a b", TOKEN_URL: provider.url}
            by_keys = client("OAUTHBEARER", f"{OAUTH_MODULE} extension_logicalCluster=one;", keys)
            by_options = client("OAUTHBEARER", f'{OAUTH_MODULE} clientId=alice clientSecret=hush-client scope="a b";', {TOKEN_URL: provider.url})
            for settings in (by_keys, by_options):
                done = list_topics(port, settings)
                self.assertEqual((done.returncode, done.stderr), (0, ""))

            def renewals():
                return source.metric("successful_reauthentication_total", "SASL_PLAINTEXT")

            before = renewals()
            with Broker({**as_mirror(port, by_keys), "mirror.refresh.interval.ms": 50}):
                eventually(lambda: renewals() > before, "the mirror to renew its session")

    @unittest.skipUnless(os.environ.get("BRAID_FULL"), "it runs for longer than a session")
    def test_a_benchmark_outlasts_its_session(self):
        with SecureBroker({"connections.max.reauth.ms": 6000}) as broker:
            settings = properties_file(client("PLAIN", f'{PLAIN_MODULE} username=alice password="{PASSWORD}";'))
            done = run("bench", "-b", f"SASL_PLAINTEXT://127.0.0.1:{broker.ports['SASL_PLAINTEXT']}, ", "--command-config", settings, "--mode", "latency",
                       "--warm-up", "0", "--seconds", "7")
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertEqual(broker.metric("expired_connections_killed_count", "SASL_PLAINTEXT"), 0)
            self.assertGreater(broker.metric("successful_reauthentication_total", "SASL_PLAINTEXT"), 1)

    def test_what_is_not_supported_is_named(self):
        login = f"{PLAIN_MODULE} username=alice password=hush"
        provider = {TOKEN_URL: "http://127.0.0.1:1/token"}
        errors = {"AWS_MSK_IAM": client("AWS_MSK_IAM", "software.amazon.msk.auth.iam.IAMLoginModule required;"),
                  "GSSAPI": {"security.protocol": "SASL_PLAINTEXT", "sasl.jaas.config": f"{login};"},
                  "com.example.Module": client("PLAIN", "com.example.Module required password=hush;"),
                  "com.example.Handler": client("OAUTHBEARER", f"{OAUTH_MODULE};", {"sasl.login.callback.handler.class": "com.example.Handler"}),
                  "extension_auth": client("OAUTHBEARER", f"{OAUTH_MODULE} extension_auth=hush;", provider),
                  "extension_pool_id": client("OAUTHBEARER", f"{OAUTH_MODULE} extension_pool_id=hush;", provider),
                  "extension_empty": client("OAUTHBEARER", f'{OAUTH_MODULE} extension_empty="";', provider),
                  "unsecuredLoginStringClaim_sub": client("OAUTHBEARER", f"{OAUTH_MODULE} unsecuredLoginStringClaim_sub=alice;"),
                  "assertion.file": client("OAUTHBEARER", f"{OAUTH_MODULE};", {**provider, "sasl.oauthbearer.assertion.file": "assertion"}),
                  "tokenauth": client("SCRAM-SHA-256", f"{SCRAM_MODULE} username=alice password=hush tokenauth=yes;")}
        warnings = {"option awsRoleArn": client("PLAIN", f"{login} awsRoleArn=hush;"),
                    "option extension_logicalCluster": client("PLAIN", f"{login} extension_logicalCluster=hush;"),
                    "sasl.password is not supported": client("PLAIN", f"{login};", {"sasl.password": "hush"}),
                    "KerberosLogin": client("PLAIN", f"{login};", {"sasl.login.class": "org.apache.kafka.common.security.kerberos.KerberosLogin"})}
        for name, settings in (errors | warnings).items():
            with self.subTest(name):
                checked = run("serve", "--check-config", *(f"--override={key}={value}" for key, value in as_mirror(1, settings).items()))
                self.assertEqual(checked.returncode, 2 if name in errors else 0, checked.stderr)
                for output in (checked.stdout + checked.stderr, list_topics(1, settings).stderr):
                    self.assertIn(name, output)
                    self.assertNotIn("hush", output)


if __name__ == "__main__":
    unittest.main()
