"""A broker with a listener for each security protocol. Every secret in these tests contains "hush"."""

import re
import urllib.request

from harness.broker import PATIENCE_SECONDS, Broker, eventually
from harness.certificates import AUTHORITY, SERVER
from harness.identity_provider import OAUTH

PROTOCOLS = ("PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL")
MECHANISMS = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER")
PASSWORD = "hush-alice"
PLAIN_MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule required"
SCRAM_MODULE = "org.apache.kafka.common.security.scram.ScramLoginModule required"
AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}
TRUST = {"ssl.truststore.type": "PEM", "ssl.truststore.location": AUTHORITY.certificate_file}
TLS = TRUST | {"ssl.keystore.type": "PEM", "ssl.keystore.location": SERVER.store}
SCRAM_USERS = [f"SCRAM-SHA-{bits}=[name=alice,password={PASSWORD}]" for bits in (256, 512)]
SASL = OAUTH | {
    "sasl.enabled.mechanisms": ",".join(MECHANISMS),
    "sasl.jaas.config": f'{PLAIN_MODULE} username=alice password="{PASSWORD}" user_alice="{PASSWORD}" user_bob="hush-bob";',
    "sasl.scram.bootstrap.users": ",".join(SCRAM_USERS),
}
SECURED = TLS | SASL | {"listeners": ",".join(f"{name}://127.0.0.1:0" for name in PROTOCOLS), "http.listener": "127.0.0.1:0"}


class SecureBroker(Broker):
    """`ports` maps listener names to ports. Leaving the context checks for a clean shutdown, and that no secret was logged."""

    def __init__(self, overrides=None, **options):
        super().__init__(SECURED | (overrides or {}), **options)
        self.ports = {name: int(port) for port, name in re.findall(r"clients connect to \S+:(\d+)\b.*listener=(\w+)", self.log())}

    def metrics(self):
        with urllib.request.urlopen(re.search(r"monitoring at (\S+)", self.log())[1] + "/metrics", timeout=PATIENCE_SECONDS) as page:
            return page.read().decode()

    def metric(self, suffix, listener):
        return float(re.search(rf'_{suffix}{{listener="{listener}".*}} (\S+)', self.metrics())[1])

    def line_about(self, client):
        """The only log line about a connection."""
        (line,) = eventually(lambda: re.findall(rf".*peer=127.0.0.1:{client.local_port}\b.*", self.log()), "a log line about the connection")
        return line

    def __exit__(self, failure, *_):
        try:
            if not failure:
                assert self.stop() == 0, self.log()
                # A JWT begins with "eyJ". A random id may contain that too, but has only 22 characters and no dot.
                assert not re.search(r"hush|PRIVATE KEY|eyJ(?:[\w-]{20}|[\w-]*\.[\w-])", self.log()), self.log()
        finally:
            self.kill()
