"""Which bearer tokens the broker accepts, and how it keeps its JWKS current."""

import json
import time
import unittest

import jwt

from harness.certificates import file_with
from harness.identity_provider import JWKS_URL, KEY, PROVIDER_JAAS, IdentityProvider, SigningKey, base64url, claims, jwks
from harness.secure_broker import SecureBroker
from harness.server_process import reserve_port
from login_client import LoginClient

OAUTH_ONLY = {"listeners": "SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms": "OAUTHBEARER", "sasl.jaas.config": PROVIDER_JAAS,
              "connection.failed.authentication.delay.ms": 0, "sasl.scram.bootstrap.users": None}


def accepts(broker, token):
    with LoginClient(broker.port) as client:
        return client.log_in("OAUTHBEARER", secret=token).error == 0 and client.is_served()


class Tokens(unittest.TestCase):
    def test_valid_tokens_are_accepted(self):
        rsa = SigningKey("rsa", "RS256")
        with SecureBroker(OAUTH_ONLY | {JWKS_URL: file_with(jwks(rsa, KEY)).as_uri(), "sasl.oauthbearer.clock.skew.seconds": 600}) as broker:
            for token in (rsa.token(), rsa.token("RS512"), rsa.token("PS256"), KEY.token(aud=["x", "braid"]), KEY.token(exp=time.time() - 5),
                          KEY.token(nbf=time.time() + 300), KEY.token(exp=1e300), jwt.encode(claims(), KEY.key, "ES256")):
                self.assertTrue(accepts(broker, token), token)
                for damaged in (token[:-8] + "A" * 8, token[:-8], token.rpartition(".")[0] + "."):
                    self.assertFalse(accepts(broker, damaged), damaged)

    def test_malformed_base64_in_a_token_or_a_key_is_rejected(self):
        fragments = ("A", "AA=", "A=AA", "=", "====", "AAAAA=AAAAAA", "AAAAAA=AAAAAAAA", "A-+/", "AAAAAAAAAAAAA=AAAAAAAAAAAAAAAAA")
        document = json.dumps({"keys": [KEY.jwk() | {"x": each} for each in fragments] + [KEY.jwk()]})
        parts = KEY.token().split(".")
        with SecureBroker(OAUTH_ONLY | {JWKS_URL: file_with(document).as_uri()}) as broker:
            for fragment in fragments:
                for i in range(3):
                    self.assertFalse(accepts(broker, ".".join([*parts[:i], fragment, *parts[i + 1:]])))
            self.assertTrue(accepts(broker, ".".join(parts)))

    def test_each_invalid_token_is_logged_with_its_cause(self):
        head, _, signature = KEY.token().split(".")
        forged = f"{head}.{base64url(json.dumps(claims(sub='admin')).encode())}.{signature}"
        for token, cause in (
                (KEY.token(exp=time.time() - 60), "has expired"), (KEY.token(exp=None), "no exp claim"), (KEY.token(nbf=time.time() + 3000), "not valid yet"),
                (KEY.token(iss="x"), "unexpected issuer x"), (KEY.token(aud=["x"]), "audience"), (KEY.token(aud=None), "audience"),
                (KEY.token(sub=None), "no sub claim"), (forged, "signature is invalid"), (SigningKey("x").token(), "no key with the token's key id x"),
                (jwt.encode(claims(), None, "none"), "not signed"), (jwt.encode(claims(), "key", "HS256", {"kid": KEY.id}), "not signed"),
                ("hush", "not a JWT")):
            with self.subTest(cause), SecureBroker(OAUTH_ONLY) as broker:
                with LoginClient(broker.port) as client:  # it leaves without acknowledging the error, as some clients do
                    client.handshake("OAUTHBEARER")
                    self.assertEqual(json.loads(client.authenticate(f"n,,\1auth=Bearer {token}\1\1").token), {"status": "invalid_token"})
                self.assertIn(cause, broker.line_about(client))

    def test_claims_are_configurable(self):
        settings = {"sub.claim.name": "email", "expected.issuer": None, "allow.unverified.issuer": "true"}
        with SecureBroker(OAUTH_ONLY | {f"sasl.oauthbearer.{key}": value for key, value in settings.items()}) as broker:
            self.assertEqual([accepts(broker, KEY.token(iss="x", email=email)) for email in ("a", None)], [True, False])


class KeyRotation(unittest.TestCase):
    def test_an_unknown_key_id_triggers_a_download(self):
        second = SigningKey("second")
        with IdentityProvider() as provider, SecureBroker(OAUTH_ONLY | {JWKS_URL: provider.url}) as broker:
            self.assertTrue(accepts(broker, KEY.token()))
            provider.keys = [second]
            self.assertFalse(accepts(broker, second.token()))
            broker.logged("reloaded the JWKS")
            self.assertEqual(provider.downloads, 2)
            self.assertEqual([accepts(broker, key.token()) for key in (KEY, second)], [False, True])

    def test_keys_outlast_an_outage_of_the_provider(self):
        with IdentityProvider() as provider, SecureBroker(OAUTH_ONLY | {JWKS_URL: provider.url, "sasl.oauthbearer.jwks.endpoint.refresh.ms": 1}) as broker:
            provider.keys = []
            self.assertIn("HTTP status 503", broker.logged("cannot reload the JWKS")[0])
            self.assertTrue(accepts(broker, KEY.token()))

    def test_a_provider_that_is_down_at_startup_is_retried_while_other_logins_work(self):
        port = reserve_port()
        with SecureBroker({JWKS_URL: f"http://127.0.0.1:{port}/keys", "listeners": "SASL_PLAINTEXT://127.0.0.1:0"}) as broker:
            self.assertIn("Connection refused", broker.logged("cannot fetch the JWKS")[0])
            with LoginClient(broker.port) as client:
                self.assertEqual(client.log_in("PLAIN").error, 0)
            self.assertFalse(accepts(broker, KEY.token()))
            broker.logged("has not been fetched from the identity provider yet")
            with IdentityProvider(None, port):
                broker.logged("fetched the JWKS")
            self.assertTrue(accepts(broker, KEY.token()))

    def test_a_key_set_that_becomes_empty_revokes_its_keys(self):
        keys = file_with(jwks(KEY))
        with SecureBroker(OAUTH_ONLY | {JWKS_URL: keys.as_uri()}) as broker:
            self.assertTrue(accepts(broker, KEY.token()))
            file_with(jwks()).replace(keys)
            broker.logged("reloaded the JWKS")
            self.assertFalse(accepts(broker, KEY.token()))

    def test_an_oversized_or_truncated_response_is_an_error(self):
        with IdentityProvider(None) as provider:
            provider.raw = {"/declared": b"HTTP/1.1 200 OK\r\nContent-Length: 2000000\r\n\r\n{", "/endless": b"HTTP/1.0 200 OK\r\n\r\n" + b" " * 1_050_000,
                            "/short": b"HTTP/1.1 200 OK\r\nContent-Length: 200\r\n\r\n{", "/page": b"HTTP/1.0 200 OK\r\n\r\n<html>"}
            for path, cause in zip(provider.raw, ("body limit", "body limit", "partial message", "not a JWKS"), strict=True):
                with self.subTest(path), SecureBroker(OAUTH_ONLY | {JWKS_URL: provider.origin + path}) as broker:
                    self.assertIn(cause, broker.logged("cannot fetch the JWKS")[0])


if __name__ == "__main__":
    unittest.main()
