"""A real client, named by BRAID_CLIENT, connects in every supported way.

A probe reads a JSON list of cases. For each it produces for `seconds` (at least one record), consumes the first record, and prints a line with its value or
with the error. The value is the topic's name."""

import json
import os
import pathlib
import subprocess
import sys
import unittest

from harness import fetched, kafka
from harness.certificates import AUTHORITY, Identity, file_with
from harness.identity_provider import KEY
from harness.records_on_the_wire import create_topic
from harness.secure_broker import MECHANISMS, PASSWORD, SecureBroker

PROBES = pathlib.Path(__file__).resolve().parent / "probes"
CLIENT = os.environ.get("BRAID_CLIENT", "librdkafka")
COMMANDS = {
    "librdkafka": lambda: ["/usr/bin/python3", PROBES / "librdkafka.py"],  # Debian's older version
    "librdkafka_pypi": lambda: [sys.executable, PROBES / "librdkafka.py"],
    "java": lambda: kafka.java(PROBES / "Probe.java"),
    "franz_go": lambda: fetched.go("franzlogin"),
    "kafkajs": lambda: [*fetched.node()[:-1], PROBES / "kafkajs.cjs"],
}
REAUTHENTICATES = CLIENT != "librdkafka"  # Debian 12 has a version from before that feature
LISTENERS = {"PLAINTEXT": "PLAINTEXT", "TLS12": "SSL", "MUTUAL": "SSL", "SASL": "SASL_PLAINTEXT", "BOTH": "SASL_SSL", "SHORT": "SASL_SSL"}
SETTINGS = {
    "listeners": ",".join(f"{name}://127.0.0.1:0" for name in LISTENERS),
    "listener.security.protocol.map": ",".join(map(":".join, LISTENERS.items())),
    "listener.name.tls12.ssl.enabled.protocols": "TLSv1.2",
    "listener.name.mutual.ssl.client.auth": "required",
    "listener.name.short.connections.max.reauth.ms": 15_000,  # clients renew a session in its last tenth
    "group.initial.rebalance.delay.ms": 0,
}


def case(broker, listener, mechanism="", valid=True):
    topic = f"{listener}_{mechanism}_{valid}"
    create_topic(broker.port, topic, 1)
    secret = KEY.token(aud="braid" if valid else "x") if mechanism == "OAUTHBEARER" else PASSWORD if valid else "hush-wrong"
    return {"topic": topic, "address": f"127.0.0.1:{broker.ports[listener]}", "protocol": LISTENERS[listener], "mechanism": mechanism, "user": "alice",
            "secret": secret, "secret_url": file_with(secret).as_uri(), "authority": str(AUTHORITY.certificate_file),
            "store": str(Identity("CN=alice", AUTHORITY).store) if listener == "MUTUAL" else "", "seconds": 18 if listener == "SHORT" else 0}


class Mechanisms(unittest.TestCase):
    def test_the_client_produces_and_consumes_only_with_valid_credentials(self):
        with SecureBroker(SETTINGS) as broker:
            valid = [case(broker, "TLS12"), case(broker, "MUTUAL"), *(case(broker, listener, each) for listener in ("SASL", "BOTH") for each in MECHANISMS)]
            if REAUTHENTICATES:
                valid.append(case(broker, "SHORT", "SCRAM-SHA-512"))
            invalid = [case(broker, "BOTH", each, valid=False) for each in MECHANISMS]
            done = subprocess.run(COMMANDS[CLIENT](), input=json.dumps(valid + invalid), capture_output=True, text=True, timeout=800, check=False)
            results = [line.removeprefix("result: ") for line in done.stdout.splitlines() if line.startswith("result: ")]
            self.assertEqual(results[:len(valid)], [each["topic"] for each in valid], done.stderr[-2000:] + broker.log()[-2000:])
            for each, result in zip(invalid, results[len(valid):], strict=True):
                # KafkaJS does not inspect the error challenge, and sees only that its next request closes the connection.
                ignores_challenge = (CLIENT, each["mechanism"]) == ("kafkajs", "OAUTHBEARER")
                self.assertRegex(result, "^error" if ignores_challenge else "Invalid username or password|invalid_token")
            self.assertEqual(broker.metric("successful_reauthentication_total", "SHORT") > 0, REAUTHENTICATES, broker.log())


if __name__ == "__main__":
    try:
        COMMANDS[CLIENT]()
    except fetched.NotRun as why:
        print(f"not run: {why}")
        sys.exit(77)
    unittest.main()
