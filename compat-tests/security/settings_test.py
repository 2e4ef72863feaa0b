"""A security setting that cannot be honoured stops the start, with one line that names it and shows no secret."""

import unittest

from braid_process import run
from certificates import AUTHORITY, FOLDER, SERVER, Identity, file_with, pkcs12_file, properties_file
from identity_provider import JWKS_URL, PROVIDER_JAAS, IdentityProvider
from secure_broker import PLAIN_MODULE, SECURED

STORE, JAAS, USERS = "ssl.keystore.location", "listener.name.sasl_ssl.plain.sasl.jaas.config", "sasl.scram.bootstrap.users"
CLUSTER = {"cluster.etcd.endpoints": "http://127.0.0.1:2379", "inter.broker.listener.name": "SASL_SSL"}  # --check-config does not connect to it
REFUSED = (
    ({STORE: None}, "ssl.keystore.location is not set"),
    ({STORE: FOLDER / "missing"}, "No such file"),
    ({STORE: file_with("hush")}, "neither PEM nor PKCS12"),
    ({STORE: file_with(bytes.fromhex("feedfeed00000002"))}, "keytool -importkeystore -srckeystore"),
    ({STORE: SERVER.certificate_file}, "contains no private key"),
    ({STORE: SERVER.key_file}, "contains no certificate"),
    ({STORE: file_with(SERVER.store.read_text() + AUTHORITY.pem[:200])}, "malformed PEM"),
    ({STORE: file_with(AUTHORITY.key_pem() + SERVER.pem)}, "does not match"),
    ({STORE: Identity("CN=old", AUTHORITY, days=-1).store}, "the certificate expired on"),
    ({STORE: Identity("CN=early", AUTHORITY, days=200).store}, "not valid before"),
    ({STORE: file_with(SERVER.key_pem("hush") + SERVER.pem)}, "ssl.key.password is not set"),
    ({STORE: pkcs12_file("hush", SERVER), "ssl.keystore.password": "hush-wrong"}, "wrong password"),
    ({"ssl.keystore.certificate.chain": "hush"}, "cannot be combined"),
    ({"ssl.keystore.key": SERVER.key_pem().replace("\n", "\nhush", 1)}, "must end with a backslash"),
    ({"ssl.keystore.type": "PKCS11"}, "must be PEM or PKCS12"),
    ({"ssl.client.auth": "required", "ssl.truststore.location": None}, "needs a trust store"),
    ({"ssl.enabled.protocols": "TLSv1.1"}, "must list TLSv1.2"),
    ({"ssl.cipher.suites": "TLS_X"}, "TLS_X is not a known cipher suite"),
    ({"ssl.engine.factory.class": "a.B"}, "is not supported"),
    ({"ssl.principal.mapping.rules": "RULE:(/x/"}, "invalid RE2 pattern"),
    ({"listener.name.ssl.principal.builder.class": "a.B"}, "is not supported"),
    ({"sasl.enabled.mechanisms": None}, "GSSAPI (the default): the supported mechanisms are"),
    ({"sasl.enabled.mechanisms": "PLAIN,GSSAPI"}, "the supported mechanisms are"),
    ({JAAS: f'{PLAIN_MODULE} user_a="hush"'}, "closing ';'"),
    ({JAAS: f'{PLAIN_MODULE} password="hush";'}, "user_NAME"),
    ({JAAS: 'a.LdapModule required user_a="hush";'}, "the login module must be"),
    ({"listener.name.sasl_ssl.plain.sasl.server.callback.handler.class": "a.B"}, "Java classes cannot be loaded"),
    ({USERS: "admin:hush"}, "each item must be"),
    ({USERS: "SCRAM-SHA-256=[name=a,password=hush,iterations=1]"}, "between 4096 and 16384"),
    ({JWKS_URL: None}, "unsigned tokens are not accepted"),
    ({JWKS_URL: file_with('{"keys": [{"kty": "oct", "k": "hush"}]}').as_uri()}, "not a JWKS"),
    ({"sasl.oauthbearer.expected.audience": None}, "allow.unverified.audience"),
    (CLUSTER, "sasl.mechanism.inter.broker.protocol"),
    (CLUSTER | {"sasl.mechanism.inter.broker.protocol": "PLAIN", JAAS: f'{PLAIN_MODULE} user_a="hush";'}, "username and password"),
    (CLUSTER | {"inter.broker.listener.name": "OTHER"}, "inter.broker.listener.name=OTHER"),
    (CLUSTER | {"cluster.etcd.ssl.keystore.location": SERVER.store}, "https://"),
)


def check(settings, *options):
    return run("serve", properties_file(SECURED | settings), *(options or ["--check-config"]))


class Settings(unittest.TestCase):
    def assert_refused(self, settings, reason):
        done = check(settings)
        self.assertEqual(done.returncode, 2, done.stderr)
        self.assertIn(reason, done.stderr.splitlines()[-1])
        self.assertNotIn("hush", done.stderr)

    def test_each_unusable_setting_is_named(self):
        self.assertEqual(check({}).returncode, 0)
        for settings, reason in REFUSED:
            with self.subTest(reason):
                self.assert_refused(settings, reason)

    def test_the_identity_provider_must_have_a_valid_certificate(self):
        for identity, reason in ((Identity("CN=x"), "self-signed"), (Identity("CN=x", AUTHORITY, hosts=()), "IP address mismatch")):
            with IdentityProvider(identity) as provider:
                self.assert_refused({"sasl.enabled.mechanisms": "OAUTHBEARER", "sasl.jaas.config": PROVIDER_JAAS, JWKS_URL: provider.url}, reason)

    def test_a_setting_for_no_listener_is_a_warning(self):
        self.assertRegex(check({"listener.name.typo.ssl.client.auth": "required"}).stderr, "apply to no listener.*keys=listener.name.typo.ssl.client.auth\n")

    def test_print_config_hides_secrets(self):
        keys = ("ssl.keystore.key", "ssl.truststore.password", "cluster.etcd.ssl.key.password", "sasl.oauthbearer.client.credentials.client.secret", JAAS)
        for form in ("text", "json"):
            done = check(dict.fromkeys(keys, "hush"), "--print-config", "--format", form)
            self.assertIn(JAAS, done.stdout)
            self.assertNotIn("hush", done.stdout + done.stderr)


if __name__ == "__main__":
    unittest.main()
