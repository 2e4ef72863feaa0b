"""A security setting that cannot be honoured stops the start, with one line that names it and shows no secret."""

import unittest

from harness.broker import run
from harness.certificates import AUTHORITY, FOLDER, SERVER, Identity, file_with, pkcs12_file, properties_file
from harness.identity_provider import JWKS_URL, PROVIDER_JAAS, IdentityProvider
from harness.secure_broker import AUTHORIZER, PLAIN_MODULE, SECURED, SecureBroker
from login_client import LoginClient

STORE, JAAS, USERS = "ssl.keystore.location", "listener.name.sasl_ssl.plain.sasl.jaas.config", "sasl.scram.bootstrap.users"
CLUSTER = {"cluster.etcd.endpoints": "http://127.0.0.1:2379", "inter.broker.listener.name": "SASL_SSL"}  # --check-config does not connect to it
PROVIDERS = {"config.providers": "file,dir,env"} | {f"config.providers.{name}.class": f"org.apache.kafka.common.config.provider.{kind}ConfigProvider"
                                                    for name, kind in (("file", "File"), ("dir", "Directory"), ("env", "EnvVar"))}
SECRETS = file_with("a=hush-old\na=hush-a\n")
REFUSED = (
    ({"config.providers": "vault"}, "config.providers.vault.class must be"),
    (PROVIDERS | {"config.providers.env.class": "a.B"}, "config.providers.env.class must be"),
    (PROVIDERS | {JAAS: "hush ${env:BRAID_MISSING}"}, "BRAID_MISSING is not set"),
    (PROVIDERS | {JAAS: f"${{file:{SECRETS}:b}}"}, "has no key b"),
    (PROVIDERS | {JAAS: f"${{dir:{FOLDER}:missing}}"}, "cannot open"),
    (PROVIDERS | {JAAS: f"${{file:{SECRETS}:a}}", "config.providers.file.param.allowed.paths": str(SECRETS)[:-1]}, "allowed.paths"),
    (PROVIDERS | {JAAS: f"${{dir:{FOLDER}:../missing}}", "config.providers.dir.param.allowed.paths": FOLDER}, "allowed.paths"),
    (PROVIDERS | {JAAS: "${env:PATH}", "config.providers.env.param.allowlist.pattern": "PAT"}, "allowlist.pattern"),
    ({STORE: None}, "ssl.keystore.location is not set"),
    ({STORE: FOLDER / "missing"}, "No such file"),
    ({STORE: file_with("hush")}, "neither PEM nor PKCS12"),
    ({STORE: file_with(bytes.fromhex("feedfeed00000002"))}, "truncated or damaged JKS"),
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
    ({"ssl.principal.mapping.rules": "RULE:(/x/"}, "invalid regular expression"),
    ({"listener.name.ssl.principal.builder.class": "a.B"}, "is not supported"),
    ({"sasl.enabled.mechanisms": None}, "GSSAPI, the default of sasl.mechanism and sasl.enabled.mechanisms, needs a Krb5LoginModule"),
    ({"sasl.enabled.mechanisms": "PLAIN,NTLM"}, "the supported mechanisms are"),
    ({JAAS: f'{PLAIN_MODULE} user_a="hush"'}, "closing ';'"),
    ({JAAS: f'{PLAIN_MODULE} password="hush";'}, "user_NAME"),
    ({JAAS: 'a.LdapModule required user_a="hush";'}, "the login module must be"),
    ({"listener.name.sasl_ssl.plain.sasl.server.callback.handler.class": "a.B"}, "Java classes cannot be loaded"),
    ({USERS: "admin:hush"}, "each item must be"),
    ({USERS: "SCRAM-SHA-256=[name=a,password=hush,iterations=1]"}, "between 4096 and 16384"),
    ({JWKS_URL: None}, "unsigned tokens are not accepted"),
    ({JWKS_URL: file_with('{"kty": "oct", "k": "hush"}').as_uri()}, "not a JWKS"),
    ({"sasl.oauthbearer.expected.audience": None}, "allow.unverified.audience"),
    ({JWKS_URL: "ftp://127.0.0.1/keys"}, "needs an https://"),
    ({JWKS_URL: "https://user:hush@127.0.0.1/keys"}, "password in the URL is not supported"),
    ({"http.ssl.key.location": SERVER.key_file}, "http.ssl.keystore.location is not set"),
    ({"http.ssl.keystore.location": SERVER.certificate_file}, "contains no private key"),
    ({"http.metrics.login.enable": "true", "sasl.enabled.mechanisms": "OAUTHBEARER"}, "needs a listener with PLAIN or SCRAM"),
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

    def test_likely_mistakes_are_warnings(self):
        correct = check(AUTHORIZER | {"super.users": "User:CN=a,O=b;User:c", "listener.name.sasl_ssl.scram-sha-256.connections.max.reauth.ms": 1})
        self.assertEqual(correct.returncode, 0, correct.stderr)
        for settings, warning in (({"listener.name.sasl_ssl.plain.ssl.client.auth": "required"}, "apply to no listener"),
                                  ({"listener.name.sasl_ssl.scram.connections.max.reauth.ms": 1}, "apply to no listener"),
                                  (AUTHORIZER | {"super.users": "User:a,User:b"}, "semicolons"),
                                  (CLUSTER | {"sasl.mechanism.inter.broker.protocol": "PLAIN"}, "does not use https")):
            with self.subTest(settings):
                self.assertIn(warning, check(settings).stderr)
                self.assertNotIn(warning, correct.stderr)
        with SecureBroker({USERS: None, "listener.name.sasl_ssl.sasl.enabled.mechanisms": "SCRAM-SHA-512"}) as broker:
            self.assertEqual(broker.log().count("no SCRAM user exists"), 1)

    def test_config_providers_supply_secrets(self):
        whole = file_with("hush-b\n")
        users = f'user_a="${{file:{SECRETS}:a}}" user_b="${{dir:{FOLDER}:{whole.name}}}" user_c="hush${{1}}${{env:SECRET}}${{"'
        settings = {"sasl.jaas.config": f"{PLAIN_MODULE} {users};", "node.id": "${env:ID}", "config.providers.dir.param.allowed.paths": f"{FOLDER}/",
                    "config.providers.file.param.allowed.paths": SECRETS, "config.providers.env.param.allowlist.pattern": "ID|SEC.*"}
        with SecureBroker(PROVIDERS | settings, environment={"SECRET": "${env:ID}", "ID": "7"}) as broker:
            for user, password in (("a", "hush-a"), ("b", "hush-b"), ("c", "hush${1}${env:ID}${")):
                with LoginClient(broker.ports["SASL_PLAINTEXT"]) as client:
                    self.assertEqual(client.log_in("PLAIN", user, password).error, 0, user)
            self.assertNotIn("unknown configuration key", broker.log())

    def test_a_provided_password_is_text_inside_any_quotes(self):
        password = """ hush "a" ""\\n\\ 'b',iterations=1];\n// ${c}" """
        double, single = '"${env:SECRET}"', "'${env:SECRET}'"
        settings = {"sasl.jaas.config": f"{PLAIN_MODULE} /* it's */ user_a={double} user_b={single} ${{env:MORE}};",
                    USERS: f'SCRAM-SHA-256=[name=x"y,password={double}],SCRAM-SHA-512=[name="a", password = {double}]'}
        with SecureBroker(PROVIDERS | settings, environment={"SECRET": password, "MORE": 'user_c="hush"'}) as broker:
            for mechanism, user, secret in (("PLAIN", "a", password), ("PLAIN", "b", password), ("PLAIN", "c", "hush"), ("SCRAM-SHA-256", 'x"y', password),
                                            ("SCRAM-SHA-512", "a", password)):
                with LoginClient(broker.ports["SASL_PLAINTEXT"]) as client:
                    self.assertEqual(client.log_in(mechanism, user, secret).error, 0, user)

    def test_print_config_hides_secrets(self):
        keys = ("ssl.keystore.key", "ssl.truststore.password", "cluster.etcd.ssl.key.password", "sasl.oauthbearer.client.credentials.client.secret", JAAS)
        for form in ("text", "json"):
            done = check(dict.fromkeys(keys, "hush"), "--print-config", "--format", form)
            self.assertIn(JAAS, done.stdout)
            self.assertNotIn("hush", done.stdout + done.stderr)


if __name__ == "__main__":
    unittest.main()
