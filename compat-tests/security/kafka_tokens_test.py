"""Key sets, tokens and identity providers give the same result on Braid as with Kafka's OAuthBearerValidatorCallbackHandler.

kafka_differential_test.py runs this file.
"""

import base64
import json
import time
import unittest

import jwt
from cryptography import x509
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed448, ed25519, rsa
from cryptography.x509.oid import ExtendedKeyUsageOID as Usage
from jwt.algorithms import ECAlgorithm

from harness.certificates import AUTHORITY, Identity, file_with
from harness.identity_provider import JWKS_URL, KEY, OAUTH, PROVIDER_JAAS, IdentityProvider, base64url, claims, jwks
from harness.secure_broker import AUTHORIZER, SecureBroker
from kafka_security import ask
from login_client import LoginClient

RSA, OTHER_RSA, SHORT_RSA = (rsa.generate_private_key(65537, bits) for bits in (2048, 2048, 1024))
CURVES = {"P-256": ec.generate_private_key(ec.SECP256R1()), "P-384": ec.generate_private_key(ec.SECP384R1()), "P-521": ec.generate_private_key(ec.SECP521R1())}
EDWARDS = {"Ed25519": ed25519.Ed25519PrivateKey.generate(), "Ed448": ed448.Ed448PrivateKey.generate()}
SECRET = bytes(range(48))


def number(value, extra_bytes=0, encode=base64url):
    return encode(value.to_bytes((value.bit_length() + 7) // 8 + extra_bytes))


def rsa_jwk(kid, key=RSA, **members):
    return {"kid": kid, "kty": "RSA", "n": number(key.public_key().public_numbers().n), "e": "AQAB"} | members


def ec_jwk(kid, curve, extra_bytes=0):
    point = CURVES[curve].public_key().public_numbers()
    return {"kid": kid, "kty": "EC", "crv": curve, "x": number(point.x, extra_bytes), "y": number(point.y, extra_bytes)}


def edwards_jwk(curve):
    raw = EDWARDS[curve].public_key().public_bytes(serialization.Encoding.Raw, serialization.PublicFormat.Raw)
    return {"kid": curve, "kty": "OKP", "crv": curve, "x": base64url(raw)}


def token(kid, key=RSA, algorithm="RS256", headers=None, **overrides):
    return jwt.encode(claims(**overrides), key, algorithm, ({"kid": kid} if kid else {}) | (headers or {}))


def es256_token_of(curve):
    """The library's own ES256 refuses a key of another curve."""
    signer = jwt.PyJWS([])
    signer.register_algorithm("ES256", ECAlgorithm(ECAlgorithm.SHA256))
    return signer.encode(json.dumps(claims()).encode(), CURVES[curve], "ES256", {"kid": curve})


def in_file(*keys):
    return file_with(json.dumps({"keys": keys})).as_uri()


def damaged(text):
    return text[:-12] + ("B" if text[-12] == "A" else "A") + text[-11:]


class Tokens(unittest.TestCase):
    def compare(self, url, accepted, rejected=None, only_braid=None, only_kafka=None):
        """Each argument maps names to tokens, which are for the user alice."""
        tokens = accepted | (rejected or {}) | (only_braid or {}) | (only_kafka or {})
        options = {"ssl.truststore.type": "PEM", "ssl.truststore.location": AUTHORITY.certificate_file}
        kafka = ask(settings=OAUTH | {JWKS_URL: url}, options=options, tokens=list(tokens.values()))
        settings = {"listeners": "SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms": "OAUTHBEARER", "sasl.jaas.config": PROVIDER_JAAS, JWKS_URL: url,
                    "connection.failed.authentication.delay.ms": 0, "sasl.scram.bootstrap.users": None, "super.users": "User:alice", "flush.mode": "async"}
        with SecureBroker(AUTHORIZER | settings) as broker:
            for (name, text), on_kafka in zip(tokens.items(), kafka.get("principals", [None] * len(tokens)), strict=True):
                with self.subTest(name), LoginClient(broker.port) as client:
                    self.assertEqual(on_kafka, "User:alice" if name in accepted | (only_kafka or {}) else None, f"Kafka differs from this table: {kafka}")
                    logged_in = client.log_in("OAUTHBEARER", secret=text).error == 0
                    self.assertEqual(logged_in, name in accepted | (only_braid or {}))
                    self.assertTrue(not logged_in or client.may_create_topics())
        return broker.log()

    def test_algorithms(self):
        keys = [rsa_jwk("rsa"), rsa_jwk("short", SHORT_RSA), *(ec_jwk(curve, curve) for curve in CURVES), *map(edwards_jwk, EDWARDS),
                {"kid": "secret", "kty": "oct", "k": base64url(SECRET)}]
        valid = {name: token("rsa", RSA, name) for name in ("RS256", "RS384", "RS512", "PS256", "PS384", "PS512")}
        valid |= {name: token(curve, CURVES[curve], name) for name, curve in (("ES256", "P-256"), ("ES384", "P-384"), ("ES512", "P-521"))}
        valid |= {curve: token(curve, key, "EdDSA") for curve, key in EDWARDS.items()} | {name: token("secret", SECRET, name) for name in ("HS256", "HS384")}
        modulus = RSA.public_key().public_numbers().n.to_bytes(256)
        self.compare(in_file(*keys), valid, {f"damaged {name}": damaged(text) for name, text in valid.items()} | {
            "a short RSA key": token("short", SHORT_RSA), "a short secret": token("secret", SECRET, "HS512"), "unsigned": token("rsa", None, "none"),
            "the wrong curve": es256_token_of("P-384"), "a public key as the secret": token("rsa", modulus, "HS256"),
            "another key": token("rsa", OTHER_RSA), "another key's id": token("P-256"), "no signature": valid["HS256"].rpartition(".")[0] + ".",
            "its own key in the header": token(None, OTHER_RSA, headers={"jwk": rsa_jwk("own", OTHER_RSA)}),
        })

    def test_forms_of_keys(self):
        modulus = RSA.public_key().public_numbers().n
        certificate = Identity("CN=provider", key=RSA).certificate.public_bytes(serialization.Encoding.DER)
        usable = [rsa_jwk("sign byte", n=number(modulus, 1)), rsa_jwk("standard base64", n=number(modulus, 0, lambda data: base64.b64encode(data).decode())),
                  rsa_jwk("line breaks", n=number(modulus, 0, lambda data: base64.encodebytes(data).decode())), rsa_jwk("padded exponent", e="AAEAAQ=="),
                  rsa_jwk("for signatures", use="sig", key_ops=["verify"]), rsa_jwk("labelled", alg="PS512"),
                  rsa_jwk("labelled in the style of Java", alg="SHA256withRSA"),
                  rsa_jwk("with a certificate", x5c=[base64.b64encode(certificate).decode()], x5t="x", issuer="y"), rsa_jwk("twice", OTHER_RSA, use="enc"),
                  rsa_jwk("twice")]
        unusable = [rsa_jwk("for encryption", use="enc"), rsa_jwk("for TLS", use="tls"), rsa_jwk("for wrapping", key_ops=["wrapKey"]),
                    rsa_jwk("no exponent", e=None), rsa_jwk("unknown type", kty="AKP")]
        others = [{"kty": "OKP", "crv": "X25519", "x": base64url(bytes(32))}, {"kty": "EC", "crv": "secp256k1"}, {}, ec_jwk("long coordinates", "P-256", 1)]
        self.compare(in_file(*others, *unusable, *usable),
                     {key["kid"]: token(key["kid"]) for key in usable} | {"long coordinates": token("long coordinates", CURVES["P-256"], "ES256")},
                     {key["kid"]: token(key["kid"]) for key in unusable})

    def test_forms_of_key_sets(self):
        self.compare(file_with(f'{{"keys": [{json.dumps(rsa_jwk(None))},], "other": 1}}').as_uri(), {"no key id": token(None)}, {"a key id": token("rsa")})
        self.assertIn("no usable signing key", self.compare(in_file(), {}, {"any": token("rsa")}))
        self.compare(in_file(rsa_jwk("old", OTHER_RSA), rsa_jwk("new")), {"the first key": token(None, OTHER_RSA)}, only_braid={"a later key": token(None)})

    def test_claims(self):
        now = int(time.time())
        self.compare(in_file(rsa_jwk("rsa")), {
            "several audiences": token("rsa", aud=["x", "braid"]), "fractional times": token("rsa", exp=now + 3600.5, nbf=now - 0.5),
            "spaces around the subject": token("rsa", sub=" alice "), "a list of scopes": token("rsa", scope=["a", "b"]),
            "an access token type": token("rsa", headers={"typ": "at+jwt"}), "many groups": token("rsa", groups=[f"group-{i}" for i in range(1000)]),
        }, {
            "expired": token("rsa", exp=now - 60), "no expiry": token("rsa", exp=None), "an expiry in text": token("rsa", exp=str(now + 3600)),
            "not valid yet": token("rsa", nbf=now + 3600), "another issuer": token("rsa", iss="test-issuer/"), "no issuer": token("rsa", iss=None),
            "another audience": token("rsa", aud="Braid"), "no audience": token("rsa", aud=[]), "a blank subject": token("rsa", sub=" "),
            "a numeric subject": token("rsa", sub=7), "a critical header": token("rsa", headers={"crit": ["x"], "x": 1}),
        }, only_braid={"no issue time": token("rsa", iat=None), "an empty scope": token("rsa", scope="")})

    def test_responses_of_the_provider(self):
        valid = {"valid": KEY.token()}
        with IdentityProvider() as provider, IdentityProvider(None) as plain:
            body = jwks(KEY).encode()
            for server in (provider, plain):
                server.redirect("/301", 301, "/302")
                server.redirect("/302", 302, "303?a=b")
                server.redirect("/303?a=b", 303, server.origin + "/307")
                server.redirect("/307", 307, server.url)
            provider.redirect("/loop", 302, "/loop")
            provider.redirect("/downgrade", 301, plain.url)
            plain.redirect("/upgrade", 308, provider.url)
            plain.raw["/until-close"] = b"HTTP/1.0 200 OK\r\n\r\n" + body
            plain.raw["/interim"] = b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body)
            plain.raw["/secret"] = b"HTTP/1.0 200 OK\r\n\r\n" + json.dumps({"keys": [{"kty": "oct", "k": base64url(SECRET)}]}).encode()
            for url in (provider.origin + "/301", plain.origin + "/301", plain.origin + "/until-close", plain.origin + "/interim", plain.origin + "?a#b"):
                with self.subTest(url):
                    self.compare(url, valid)
            self.assertIn("more than 20 redirects", self.compare(provider.origin + "/loop", {}, valid))
            self.assertIn("from HTTPS to HTTP", self.compare(provider.origin + "/downgrade", {}, valid))
            self.compare(plain.origin + "/upgrade", {}, only_braid=valid)
            self.compare(plain.origin + "/secret", {}, only_kafka={"a published secret": token(None, SECRET, "HS256")})

    def test_certificates_of_the_provider(self):
        valid = {"valid": KEY.token()}
        for name, options, accepted in (
                ("any usage", {"extensions": [x509.ExtendedKeyUsage([Usage.ANY_EXTENDED_KEY_USAGE])]}, True),
                ("for clients", {"extensions": [x509.ExtendedKeyUsage([Usage.CLIENT_AUTH])]}, False),
                ("another host", {"hosts": [x509.DNSName("*.0.0.1")]}, False),
                ("expired", {"days": -1}, False)):
            with self.subTest(name), IdentityProvider(Identity("CN=provider", AUTHORITY, **options)) as provider:
                self.compare(provider.url, valid if accepted else {}, {} if accepted else valid)
