"""Set-ups taken from Kafka let in the same clients, or stop the start. conformance/ compares the parsers in breadth."""

import unittest

from harness.broker import run
from harness.certificates import AUTHORITY, SERVER, Identity, client_context, file_with, properties_file
from harness.secure_broker import AUTHORIZER, PLAIN_MODULE, SCRAM_MODULE, SECURED, SecureBroker
from login_client import LoginClient

JAAS_FILE, RULES = "java.security.auth.login.config", "ssl.principal.mapping.rules"
ALICE = Identity("CN=Alice_1,O=Shop", AUTHORITY)


def jaas_file(options, section="KafkaServer"):
    return file_with(f"{section} {{ {PLAIN_MODULE} {options}; }};")


def logs_in(broker, user, password, listener="SASL_PLAINTEXT"):
    with LoginClient(broker.ports[listener], client_context() if listener == "SASL_SSL" else None) as client:
        return client.log_in("PLAIN", user, password).error == 0


def is_super_user(broker):
    with LoginClient(broker.ports["SSL"], client_context(ALICE)) as client:
        return client.may_create_topics()


def check(settings, environment=None):
    return run("serve", properties_file(SECURED | settings), "--check-config", environment=environment)


class KafkaSetups(unittest.TestCase):
    def assert_refused(self, settings, *parts):
        done = check(settings)
        self.assertEqual(done.returncode, 2, done.stderr)
        for part in parts:
            self.assertIn(part, done.stderr.splitlines()[-1])
        self.assertNotIn("hush", done.stderr)

    def test_a_jaas_file_takes_its_placeholders_from_kafka_opts(self):
        path = jaas_file('user_admin="${admin.password}"')
        with SecureBroker({"sasl.jaas.config": None}, environment={"KAFKA_OPTS": f"-D{JAAS_FILE}={path} -Dadmin.password=hush-admin"}) as broker:
            self.assertEqual([logs_in(broker, "admin", each) for each in ("hush-admin", "${admin.password}")], [True, False])
        self.assert_refused({"sasl.jaas.config": None, JAAS_FILE: path}, "user_admin", "KAFKA_OPTS")

    def test_an_unresolved_placeholder_in_a_secret_stops_the_start(self):
        for placeholder in ("${env:hush}", "${hush}"):
            for key, value in (("sasl.scram.bootstrap.users", f'SCRAM-SHA-512=[name=admin,password="{placeholder}"]'), ("ssl.keystore.password", placeholder),
                               ("listener.name.sasl_ssl.plain.sasl.jaas.config", f'{PLAIN_MODULE} user_a="{placeholder}";'),
                               ("sasl.oauthbearer.client.credentials.client.secret", placeholder), ("cluster.etcd.ssl.key.password", placeholder)):
                with self.subTest(key):
                    self.assert_refused({key: value}, key, "placeholder")

    def test_the_later_source_wins_for_every_spelling(self):
        for first, last in (("SSL", "ssl"), ("ssl", "SSL"), ("Ssl", "sSL")):
            path = properties_file({f"listener.name.{first}.ssl.client.auth": "none"})
            with self.subTest(last), SecureBroker({f"listener.name.{last}.ssl.client.auth": "required"}, arguments=[path]) as broker:
                with LoginClient(broker.ports["SSL"], client_context()) as client:
                    self.assertFalse(client.is_served())
                self.assertEqual("Kafka ignores a prefix" in broker.log(), last != "ssl")

    def test_a_jaas_file_wins_over_a_setting_without_the_full_prefix(self):
        inline = f'{PLAIN_MODULE} user_bob="hush-bob";'
        for key in ("sasl.jaas.config", "listener.name.sasl_plaintext.sasl.jaas.config"):
            settings = {"sasl.jaas.config": inline, key: inline, JAAS_FILE: jaas_file('user_carol="hush-carol"', "sasl_plaintext.KafkaServer")}
            with self.subTest(key), SecureBroker(settings) as broker:
                self.assertEqual([logs_in(broker, user, f"hush-{user}", listener) for listener in ("SASL_PLAINTEXT", "SASL_SSL") for user in ("carol", "bob")],
                                 [True, False, False, True])
                self.assertRegex(broker.log(), "sasl.jaas.config is ignored.*listener=SASL_PLAINTEXT")
                self.assertNotRegex(broker.log(), "sasl.jaas.config is ignored.*listener=SASL_SSL")

    def test_plain_takes_no_users_from_another_login_module(self):
        self.assert_refused({"sasl.jaas.config": f'{SCRAM_MODULE} user_a="hush";'}, "PlainLoginModule")

    def test_mapping_rules_give_kafkas_principal(self):
        for rule, user in (("RULE:.*/app/", "appapp"), ("RULE:CN=([A-z&&[^_]]+).+/$1/,DEFAULT", "Alice")):
            with self.subTest(rule), SecureBroker(AUTHORIZER | {"ssl.client.auth": "required", RULES: rule, "super.users": f"User:{user}"}) as broker:
                self.assertTrue(is_super_user(broker))
        self.assert_refused({RULES: "RULE:(?!a).*/x/"}, RULES, "lookaround")
        self.assert_refused({RULES: "", "ssl.client.auth": "required"}, RULES, "has no rule")
        self.assertEqual(check({RULES: ""}).returncode, 0)

    def test_variables_written_for_kafkas_image_work_as_there(self):
        variables = {"KAFKA_SASL_JAAS_CONFIG": f'{PLAIN_MODULE} \\\n  user_a=\\"hush a\\" \\\n  user_b="hush-b";\n',
                     "KAFKA_SSL_KEYSTORE_KEY": SERVER.key_pem().replace("\n", r"\n"), "KAFKA_SSL_KEYSTORE_CERTIFICATE_CHAIN": SERVER.pem.replace("\n", r"\n"),
                     "KAFKA_SSL_PRINCIPAL_MAPPING_RULES": r"RULE:^CN=(\\w+),.*$/$1/"}
        settings = AUTHORIZER | {"sasl.jaas.config": None, "ssl.keystore.location": None, "ssl.client.auth": "requested", "super.users": "User:Alice_1"}
        with SecureBroker(settings, environment=variables) as broker:
            self.assertTrue(logs_in(broker, "a", "hush a") and logs_in(broker, "b", "hush-b") and is_super_user(broker))
            self.assertNotIn("read literally", broker.log())

    def test_variables_that_work_literally_keep_their_meaning(self):
        variables = {"KAFKA_SASL_JAAS_CONFIG": f'{PLAIN_MODULE}\n  user_a="hush\\\\n\\"";', "KAFKA_SSL_PRINCIPAL_MAPPING_RULES": r"RULE:^CN=(\w+),.*$/$1/"}
        settings = AUTHORIZER | {"sasl.jaas.config": None, "ssl.client.auth": "requested", "super.users": "User:Alice_1"}
        with SecureBroker(settings, environment=variables) as broker:
            self.assertTrue(logs_in(broker, "a", 'hush\\n"') and is_super_user(broker))
            self.assertEqual(broker.log().count("read literally"), 2)


if __name__ == "__main__":
    unittest.main()
