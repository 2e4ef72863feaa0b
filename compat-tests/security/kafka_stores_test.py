"""Key stores, trust stores and client certificates give the same result on Braid as with Kafka's DefaultSslEngineFactory.

The files are made by keytool, openssl and Python's cryptography. kafka_differential_test.py runs this file.
"""

import contextlib
import pathlib
import shutil
import socket
import ssl
import subprocess
import textwrap
import unittest
import uuid

from cryptography import x509
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import dsa, ec, ed25519, rsa
from cryptography.x509.oid import ExtendedKeyUsageOID as Usage

from harness.broker import PATIENCE_SECONDS, run
from harness.certificates import AUTHORITY, FOLDER, Identity, file_with, pkcs12_file
from harness.secure_broker import AUTHORIZER, SecureBroker
from kafka_security import ask, keytool
from login_client import LoginClient

PASSWORD = "hush-store"
RSA_KEY, SHORT_RSA_KEY = rsa.generate_private_key(65537, 2048), rsa.generate_private_key(65537, 1024)
WEAK_RSA_KEY = serialization.load_pem_private_key(subprocess.check_output(["openssl", "genrsa", "768"]), None)  # the library refuses to generate it
ISSUER = Identity("CN=Issuer", AUTHORITY, authority=True)
BROKER, RSA_BROKER = Identity("CN=broker", ISSUER), Identity("CN=rsa broker", ISSUER, key=RSA_KEY)
CLIENT_AUTHORITY = Identity("CN=Client authority")
ALICE = Identity("CN=alice", CLIENT_AUTHORITY)
TLS_1_2, TLS_1_3 = (ssl.TLSVersion.TLSv1_2, "DEFAULT"), (ssl.TLSVersion.TLSv1_3, "DEFAULT")
SERVER_ONLY = [x509.ExtendedKeyUsage([Usage.SERVER_AUTH])]
UNKNOWN_EXTENSION = [x509.UnrecognizedExtension(x509.ObjectIdentifier("1.3.6.1.4.1.32473.1"), b"\5\0")]


def new_path():
    return FOLDER / uuid.uuid4().hex


def openssl(*arguments):
    path = new_path()
    subprocess.run(["openssl", *map(str, arguments), "-out", path], check=True, capture_output=True, stdin=subprocess.DEVNULL)
    return path


def exported(*options, own=BROKER, alias="broker", password=PASSWORD):
    issuers = file_with(AUTHORITY.pem + ISSUER.pem)
    return openssl("pkcs12", "-export", "-in", own.store, "-certfile", issuers, "-name", alias, "-passout", f"pass:{password}", *options)


def converted(kind, *sources, options=(), password=PASSWORD, **properties):
    path = new_path()
    for source in sources or [exported()]:
        keytool("-importkeystore", "-srckeystore", source, "-srcstorepass", PASSWORD, "-destkeystore", path, "-deststoretype", kind,
                "-deststorepass", password, *options, properties={f"keystore.pkcs12.{key}": value for key, value in properties.items()})
    return path


def trusting(path, kind="PKCS12", password=PASSWORD, **properties):
    """Adds CLIENT_AUTHORITY as a trusted entry."""
    keytool("-importcert", "-alias", "clients", "-file", CLIENT_AUTHORITY.certificate_file, "-keystore", path, "-storetype", kind, "-storepass", password,
            properties={f"keystore.pkcs12.{key}": value for key, value in properties.items()})
    return path


def with_secret_key(path, kind):
    keytool("-genseckey", "-alias", "secret", "-keyalg", "AES", "-keysize", 128, "-keystore", path, "-storetype", kind, "-storepass", PASSWORD,
            "-keypass", PASSWORD)
    return path


def key_store(path, kind="PKCS12", password=PASSWORD, key_password=None):
    return {"ssl.keystore.location": path, "ssl.keystore.type": kind, "ssl.keystore.password": password, "ssl.key.password": key_password}


def trust_store(path, kind="PKCS12", password=PASSWORD):
    return {"ssl.truststore.location": path, "ssl.truststore.type": kind, "ssl.truststore.password": password}


def pem_key_store(key=None, key_password=None, change=lambda text: text):
    return key_store(file_with(change((key.read_text() if key else BROKER.key_pem()) + BROKER.pem + ISSUER.pem)), "PEM", None, key_password)


def pem_trust_store(*identities, change=lambda text: text):
    return trust_store(file_with(change("".join(each.pem for each in identities))), "PEM", None)


def encrypted_key(*options):
    return pem_key_store(openssl("pkcs8", "-topk8", "-in", BROKER.key_file, "-passout", f"pass:{PASSWORD}", *options), PASSWORD)


def key_usage(*names):
    every = "digital_signature content_commitment key_encipherment data_encipherment key_agreement key_cert_sign crl_sign encipher_only decipher_only"
    return [x509.KeyUsage(**{name: name in names for name in every.split()})]


def presenting(own, *others):
    return file_with(own.key_pem() + own.pem + "".join(each.pem for each in others))


def complete(settings):
    merged = pem_key_store() | pem_trust_store(CLIENT_AUTHORITY) | settings
    return {key: value for key, value in merged.items() if value is not None}


def for_braid(settings):
    return {"listeners": "SSL://127.0.0.1:0", "ssl.client.auth": "required", "ssl.keystore.type": None, "ssl.keystore.location": None,
            "ssl.truststore.type": None, "ssl.truststore.location": None} | complete(settings)


def context_for(store, version, ciphers):
    """It trusts only the root, so the server must send its chain."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.set_ciphers(f"{ciphers}:@SECLEVEL=0")
    context.load_verify_locations(AUTHORITY.certificate_file)
    context.load_cert_chain(store)
    context.minimum_version = context.maximum_version = version
    return context


def on_kafka(port, context):
    """The server's subject and the client's principal, or None."""
    with contextlib.suppress(ssl.SSLError, ConnectionError), socket.create_connection(("127.0.0.1", port), PATIENCE_SECONDS) as plain:
        with context.wrap_socket(plain, server_hostname="localhost") as connection:
            if principal := connection.recv(4096).decode():
                return connection.getpeercert()["subject"], principal
    return None


def on_braid(port, context, super_user):
    with contextlib.suppress(ssl.SSLError, ConnectionError), LoginClient(port) as client:
        client.start_tls(context)
        if client.is_served():
            return client.socket.getpeercert()["subject"], super_user if client.may_create_topics() else "another principal"
    return None


class Comparison(unittest.TestCase):
    def compare(self, settings, accepted=None, rejected=None, handshakes=(TLS_1_2, TLS_1_3)):
        """`accepted` and `rejected` map names to the files that clients present. A handshake is a version and a list of ciphers."""
        accepted = {"alice": ALICE.store} if accepted is None else accepted
        contexts = {(name, *each): context_for(store, *each) for name, store in (accepted | (rejected or {})).items() for each in handshakes}
        kafka = ask(settings=complete(settings))
        self.assertNotIn("refused", kafka)
        expected = {case: on_kafka(kafka["port"], context) for case, context in contexts.items()}
        users = {"super.users": ";".join({result[1] for result in expected.values() if result})}
        with SecureBroker(for_braid(settings) | AUTHORIZER | users | {"flush.mode": "async", "connection.failed.authentication.delay.ms": 0}) as broker:
            for case, result in expected.items():
                with self.subTest(client=case):
                    self.assertEqual(result is not None, case[0] in accepted, "Kafka does not do what this table says")
                    self.assertEqual(on_braid(broker.ports["SSL"], contexts[case], result and result[1]), result)
        return broker.log()

    def compare_all(self, table):
        for name, settings in table.items():
            with self.subTest(name):
                self.compare(settings)

    def assert_braid_refuses(self, settings, reason):
        overrides = [f"--override={key}={value}" for key, value in for_braid(settings).items() if value is not None]
        done = run("serve", "--check-config", *overrides)
        self.assertEqual(done.returncode, 2, done.stderr)
        self.assertIn(reason, done.stderr.splitlines()[-1])
        self.assertEqual("wrong password" in done.stderr, "wrong password" in reason)
        self.assertNotIn("hush", done.stderr)


class Stores(Comparison):
    def test_key_stores_from_openssl(self):
        def with_ciphers(key, certificates):
            return key_store(exported("-legacy", "-keypbe", key, "-certpbe", certificates))

        self.compare_all({
            "the defaults": key_store(exported()),
            "under the type JKS": key_store(exported(), "JKS"),
            "RC2 and 3DES, as from cert-manager and OpenSSL 1": key_store(exported("-legacy")),
            "RC2 with 128 bits, and RC4": with_ciphers("PBE-SHA1-RC2-128", "PBE-SHA1-RC4-128"),
            "RC4 with 40 bits, and DES": with_ciphers("PBE-SHA1-RC4-40", "PBE-MD5-DES"),
            "AES-128 and SHA-512": key_store(exported("-keypbe", "aes-128-cbc", "-certpbe", "aes-128-cbc", "-macalg", "sha512")),
            "one iteration": key_store(exported("-legacy", "-noiter", "-nomaciter")),
            "no MAC and plain certificates": key_store(exported("-certpbe", "NONE", "-nomac")),
            "Microsoft's attributes": key_store(exported("-CSP", "Provider", "-keyex")),
            "RSA": key_store(exported(own=RSA_BROKER)),
            "RSA with 1,024 bits": key_store(exported(own=Identity("CN=short", ISSUER, key=SHORT_RSA_KEY))),
            "signed with SHA-1": key_store(exported(own=Identity("CN=sha1", ISSUER, digest="sha1"))),
            "P-521": key_store(exported(own=Identity("CN=p521", ISSUER, key=ec.generate_private_key(ec.SECP521R1())))),
            "Ed25519": key_store(exported(own=Identity("CN=ed", ISSUER, key=ed25519.Ed25519PrivateKey.generate()))),
            "unrelated certificates": key_store(pkcs12_file(PASSWORD, BROKER, [ALICE, AUTHORITY, CLIENT_AUTHORITY, ISSUER])),
        })

    def test_key_stores_from_keytool(self):
        own_password = ("-srcalias", "broker", "-destkeypass", "hush-key")
        self.compare_all({
            "PKCS12": key_store(converted("PKCS12")),
            "PKCS12 of Java 8": key_store(converted("PKCS12", legacy="")),
            "PKCS12 with other hashes": key_store(converted("PKCS12", keyProtectionAlgorithm="PBEWithHmacSHA512AndAES_128", macAlgorithm="HmacPBESHA512/256",
                                                            certProtectionAlgorithm="PBEWithHmacSHA1AndAES_256")),
            "PKCS12 with a secret key": key_store(with_secret_key(converted("PKCS12"), "PKCS12")),
            "JKS": key_store(converted("JKS"), "JKS"),
            "JKS under the type PKCS12": key_store(converted("JKS")),
            "JKS with a key password": key_store(converted("JKS", options=own_password), "JKS", key_password="hush-key"),
            "JKS with a password beyond ASCII": key_store(converted("JKS", options=own_password, password="hush-ü€🔑"), "JKS", "hush-ü€🔑", "hush-key"),
            "JCEKS": key_store(converted("JCEKS", options=own_password), "JCEKS", key_password="hush-key"),
        })

    def test_the_same_key_of_several_is_presented(self):
        sources = [exported(own=Identity(f"CN={alias}", ISSUER), alias=alias) for alias in ("localhost", "caroot", "kafka-1")]
        self.compare_all({"JKS": key_store(converted("JKS", *sources)), "PKCS12": key_store(converted("PKCS12", *reversed(sources)))})
        self.compare(key_store(converted("JKS", exported(), exported(own=RSA_BROKER, alias="rsa"))),
                     handshakes=[(ssl.TLSVersion.TLSv1_2, ciphers) for ciphers in ("ECDHE+aRSA", "ECDHE+aECDSA")])

    def test_pem(self):
        bag_attributes = openssl("pkcs12", "-in", exported(), "-passin", f"pass:{PASSWORD}", "-nodes", "-nocerts")
        layouts = {"CRLF": lambda text: text.replace("\n", "\r\n"), "indented": lambda text: textwrap.indent(text, "    "),
                   "blank lines": lambda text: text.replace("\n", "\n\n"), "a byte order mark": lambda text: "\ufeff" + text,
                   "no last line break": str.strip, "comments": lambda text: "0 comment\n" + textwrap.indent(ALICE.pem, "# ") + text}
        inline = {"ssl.keystore.location": None, "ssl.keystore.key": BROKER.key_pem().replace("\n", " "), "ssl.truststore.location": None,
                  "ssl.keystore.certificate.chain": BROKER.pem + ISSUER.pem, "ssl.truststore.certificates": CLIENT_AUTHORITY.pem.replace("\n", " ")}
        self.compare_all({name: pem_key_store(change=change) | pem_trust_store(CLIENT_AUTHORITY, change=change) for name, change in layouts.items()} | {
            "inline": inline,
            "a file of one line": pem_trust_store(CLIENT_AUTHORITY, change=lambda text: text.replace("\n", " ")),
            "with a description": trust_store(openssl("x509", "-text", "-in", CLIENT_AUTHORITY.certificate_file), "PEM", None),
            "TRUSTED CERTIFICATE": trust_store(openssl("x509", "-addtrust", "clientAuth", "-in", CLIENT_AUTHORITY.certificate_file), "PEM", None),
            "bag attributes": pem_key_store(bag_attributes),
            "3DES": encrypted_key("-v1", "PBE-SHA1-3DES"),
            "DES": encrypted_key("-v1", "PBE-MD5-DES", "-provider", "legacy", "-provider", "default"),
            "RC2": encrypted_key("-v1", "PBE-SHA1-RC2-40", "-provider", "legacy", "-provider", "default"),
        })

    def test_trust_stores_from_keytool(self):
        jks = trusting(new_path(), "JKS")
        of_java = pathlib.Path(shutil.which("java")).resolve().parents[1] / "lib/security/cacerts"
        self.compare_all({
            "PKCS12": trust_store(trusting(new_path())),
            "PKCS12 with RC2": trust_store(trusting(new_path(), legacy="")),
            "PKCS12 without a password": trust_store(trusting(new_path(), certProtectionAlgorithm="NONE", macAlgorithm="NONE"), password=None),
            "PKCS12 with an unchecked MAC": trust_store(trusting(new_path(), certProtectionAlgorithm="NONE"), password=None),
            "JKS": trust_store(jks, "JKS"),
            "JKS without its password": trust_store(jks, "JKS", None),
            "JCEKS": trust_store(trusting(new_path(), "JCEKS"), "JCEKS"),
            "a copy of cacerts": trust_store(trusting(file_with(of_java.read_bytes()), "JKS", "changeit"), "JKS", "changeit"),
        })

    def test_the_issuers_of_a_key_in_the_trust_store_are_not_trusted(self):
        accepted = {"the broker itself": presenting(BROKER, ISSUER)}
        rejected = {"admin": presenting(Identity("CN=admin", ISSUER), ISSUER), "from the root": Identity("CN=admin", AUTHORITY).store,
                    "from the broker": presenting(Identity("CN=admin", BROKER), BROKER, ISSUER)}
        for kind in ("PKCS12", "JKS"):
            with self.subTest(kind):
                both = trusting(converted(kind), kind)
                self.compare(key_store(both, kind) | trust_store(both, kind), accepted | {"alice": ALICE.store}, rejected)
        self.assertIn("has no trusted entry", self.compare(trust_store(exported()), accepted, rejected))

    def test_a_large_trust_store(self):
        hosts = [x509.DNSName(f"{'host' * 15}{number}.test") for number in range(20)]
        crowd = [Identity(f"CN=Authority {number},OU={'unit' * 15},O={'firm' * 15}", hosts=hosts) for number in range(600)]
        settings = pem_trust_store(*crowd, CLIENT_AUTHORITY)
        self.assertGreater(settings["ssl.truststore.location"].stat().st_size, 1 << 20)
        self.compare(settings, {"alice": ALICE.store, "bob": Identity("CN=bob", crowd[300]).store}, {"stranger": BROKER.store}, [TLS_1_3])
        with SecureBroker(for_braid(settings)) as broker:  # Java 17 fails with TLS 1.2
            self.assertTrue(on_braid(broker.ports["SSL"], context_for(ALICE.store, *TLS_1_2), "any"))

    def test_what_both_refuse_has_its_own_cause(self):
        def cut(path):
            return file_with(path.read_bytes()[:-30])

        def patched(path, old, new):
            self.assertIn(bytes.fromhex(old), path.read_bytes())
            return file_with(path.read_bytes().replace(bytes.fromhex(old), bytes.fromhex(new)))

        jks, guarded = converted("JKS"), converted("JKS", options=("-srcalias", "broker", "-destkeypass", "hush-key"))
        aes_256_cbc, sha_384 = "60864801650304012a", "608648016503040202"
        for settings, reason in (
                (key_store(exported(), password="hush-wrong"), "wrong password for /"),
                (key_store(exported("-legacy", "-nomac", "-certpbe", "PBE-SHA1-RC2-40"), password="hush-wrong"), "wrong password for /"),
                (key_store(jks, "JKS", "hush-wrong"), "wrong password for /"),
                (trust_store(jks, "JKS", "hush-wrong"), "wrong password for /"),
                (key_store(guarded, "JKS", key_password="hush-wrong"), "wrong password for the private key"),
                (encrypted_key("-v1", "PBE-SHA1-3DES") | {"ssl.key.password": "hush-wrong"}, "wrong password for the private key"),
                (key_store(guarded, "JKS"), "ssl.key.password is not set"),
                (key_store(exported(), password=None), "ssl.keystore.password is not set"),
                (key_store(cut(exported())), "truncated or damaged PKCS12"),
                (key_store(cut(jks), "JKS"), "truncated or damaged JKS"),
                (key_store(file_with("")), "is empty"),
                (key_store(patched(exported("-nomac"), aes_256_cbc, aes_256_cbc[:-2] + "7f")), "unsupported or malformed scheme"),
                (key_store(patched(exported("-macalg", "sha384"), sha_384, sha_384[:-2] + "7f")), "unsupported algorithm"),
                (trust_store(openssl("x509", "-in", ALICE.certificate_file, "-outform", "DER"), "PEM", None), "is a DER certificate")):
            with self.subTest(reason):
                self.assertIn("refused", ask(settings=complete(settings)))
                self.assert_braid_refuses(settings, reason)

    def test_what_only_braid_refuses_is_explained(self):
        for settings, reason in (
                (key_store(with_secret_key(converted("JCEKS"), "JCEKS"), "JCEKS"), "keytool -importkeystore"),
                (key_store(exported(own=Identity("CN=dsa", ISSUER, key=dsa.generate_private_key(1024)))), "DSA key"),
                (trust_store(trusting(new_path()), password=None), "ssl.truststore.password is not set")):
            with self.subTest(reason):
                self.assertNotIn("refused", ask(settings=complete(settings)))
                self.assert_braid_refuses(settings, reason)

    def test_forms_that_only_braid_opens(self):
        def traditional(*options):
            return pem_key_store(openssl("ec", "-in", BROKER.key_file, "-passout", f"pass:{PASSWORD}", *options), PASSWORD)

        for name, settings in {
            "PBES2": encrypted_key(), "scrypt": encrypted_key("-scrypt"), "traditional": traditional(), "traditional with AES": traditional("-aes256"),
            "an empty password": key_store(exported("-legacy", password=""), password=None),
            "a password beyond ASCII": key_store(exported(password="hush-ü"), password="hush-ü"),
            "a plain key": key_store(exported("-keypbe", "NONE")),
            "an unused key password and key file": key_store(exported(), key_password="hush-unused") | {"ssl.key.location": ALICE.key_file},
            "only unmarked certificates": trust_store(pkcs12_file(PASSWORD, others=[CLIENT_AUTHORITY])),
        }.items():
            with self.subTest(name), SecureBroker(for_braid(settings)) as broker:
                self.assertTrue(on_braid(broker.ports["SSL"], context_for(ALICE.store, *TLS_1_3), "any"))
                self.assertEqual("Kafka would trust none" in broker.log(), "unmarked" in name)

    def test_the_cost_of_key_derivation_is_bounded(self):
        key = openssl("pkcs8", "-topk8", "-in", BROKER.key_file, "-passout", f"pass:{PASSWORD}", "-scrypt", "-scrypt_N", 256, "-outform", "DER").read_bytes()
        cheap, costly = bytes.fromhex("02020100020108020101"), bytes.fromhex("0202400002017f02017f")
        self.assertIn(cheap, key)
        pem = ssl.DER_cert_to_PEM_cert(key.replace(cheap, costly)).replace("CERTIFICATE", "ENCRYPTED PRIVATE KEY")
        self.assert_braid_refuses(pem_key_store(file_with(pem), PASSWORD), "too many key derivation iterations")


class Chains(Comparison):
    def test_certificates_of_clients(self):
        def client(subject="CN=client", **options):
            return Identity(subject, CLIENT_AUTHORITY, **options).store

        request = openssl("req", "-new", "-key", ALICE.key_file, "-subj", "/CN=version 1")
        version_1 = openssl("x509", "-req", "-in", request, "-CA", CLIENT_AUTHORITY.store, "-set_serial", 1)
        spiffe = x509.SubjectAlternativeName([x509.UniformResourceIdentifier("spiffe://shop.test/billing")])
        rsa_authority = Identity("CN=RSA authority", key=RSA_KEY)
        self.compare(pem_trust_store(CLIENT_AUTHORITY, rsa_authority), {
            "only a subjectAltName": client("", hosts=(), extensions=[spiffe]),
            "the subject of its issuer": client("CN=Client authority"),
            "version 1": file_with(ALICE.key_pem() + version_1.read_text()),
            "any usage": client(extensions=[x509.ExtendedKeyUsage([Usage.ANY_EXTENDED_KEY_USAGE])]),
            "for clients": client(extensions=[x509.ExtendedKeyUsage([Usage.CLIENT_AUTH]), *key_usage("digital_signature")]),
            "an authority": client(authority=True),
            "SHA-1": client(digest="sha1"),
            "RSA with 1,024 bits": client(key=SHORT_RSA_KEY),
            "Ed25519": client(key=ed25519.Ed25519PrivateKey.generate()),
        }, {
            "expired": client(days=-1),
            "not valid yet": client(days=200),
            "for servers": client(extensions=SERVER_ONLY),
            "for key agreement": client(extensions=key_usage("key_agreement")),
            "for Netscape's servers": client(extensions=[x509.UnrecognizedExtension(x509.ObjectIdentifier("2.16.840.1.113730.1.1"), b"\3\2\6\x40")]),
            "an unknown critical extension": client(extensions=UNKNOWN_EXTENSION),
            "MD5": Identity("CN=client", rsa_authority, digest="md5").store,
            "RSA with 768 bits": client(key=WEAK_RSA_KEY),
            "an issuer of the same name": Identity("CN=client", Identity("CN=Client authority")).store,
            "self-signed with the authority's name": Identity("CN=Client authority").store,
        })

    def test_intermediate_authorities(self):
        def through(subject="CN=Intermediate", authority=True, **options):
            intermediate = Identity(subject, CLIENT_AUTHORITY, authority=authority, **options)
            return presenting(Identity("CN=client", intermediate), intermediate)

        upper = Identity("CN=Upper", CLIENT_AUTHORITY, authority=True)
        lower = Identity("CN=Lower", upper, authority=True)
        client = Identity("CN=client", lower)
        last = Identity("CN=Upper", CLIENT_AUTHORITY, key=upper.key, authority=None, extensions=[x509.BasicConstraints(True, 0)])
        cross_signed = Identity("CN=Client authority", Identity("CN=Old root", days=-1), key=CLIENT_AUTHORITY.key, authority=True, days=-1)
        self.compare({}, {
            "in order": presenting(client, lower, upper),
            "with the root": presenting(client, lower, upper, CLIENT_AUTHORITY),
            "in any order, with others": presenting(client, CLIENT_AUTHORITY, upper, BROKER, lower, lower),
            "with an expired cross-signed root": presenting(client, lower, upper, cross_signed),
            "an issuer for servers": through(extensions=SERVER_ONLY),
            "within name constraints": through(extensions=[x509.NameConstraints([x509.DNSName("localhost")], None)]),
        }, {
            "a missing issuer": presenting(client, upper),
            "an expired issuer": through(days=-1),
            "an issuer that is no authority": through(authority=False),
            "an issuer without basic constraints": through(authority=None, extensions=key_usage("key_cert_sign")),
            "an issuer that may not sign certificates": through(extensions=key_usage("digital_signature")),
            "an issuer with an unknown critical extension": through(extensions=UNKNOWN_EXTENSION),
            "an issuer with a short key": through(key=WEAK_RSA_KEY),
            "outside name constraints": through(extensions=[x509.NameConstraints([x509.DNSName("shop.test")], None)]),
            "too long a path": presenting(client, lower, last),
            "a trusted issuer that did not sign": presenting(Identity("CN=client", Identity("CN=Upper")), upper),
            "a root of its own": presenting(BROKER, ISSUER, AUTHORITY, upper),
        })

    def test_a_pinned_client_of_version_1_can_issue_and_braid_warns(self):
        request = openssl("req", "-new", "-key", ALICE.key_file, "-subj", "/CN=alice")
        version_1 = openssl("x509", "-req", "-in", request, "-CA", CLIENT_AUTHORITY.store, "-set_serial", 1)
        log = self.compare(trust_store(version_1, "PEM", None), {"issued by it": Identity("CN=admin", ALICE).store},
                           {"a sibling": Identity("CN=bob", CLIENT_AUTHORITY).store})
        self.assertRegex(log, "version 1, so its owner can issue .*CN=alice")

    def test_a_trusted_entry_is_a_name_and_a_key(self):
        last = Identity("CN=Last", authority=None, extensions=[x509.BasicConstraints(True, 0)])
        below_last = Identity("CN=Below", last, authority=True)
        issuers = {
            "intermediate": ISSUER, "expired": Identity("CN=Expired", days=-1), "old key": Identity("CN=Rotated"), "new key": Identity("CN=Rotated"),
            "for servers": Identity("CN=Servers", extensions=SERVER_ONLY), "unknown extension": Identity("CN=Extended", extensions=UNKNOWN_EXTENSION),
            "constrained": Identity("CN=Constrained", extensions=[x509.NameConstraints([x509.DNSName("shop.test")], None)]),
            "MD5": Identity("CN=MD5", key=SHORT_RSA_KEY, digest="md5"),
        }
        pinned = {"pinned": ALICE, "pinned and expired": Identity("CN=old", CLIENT_AUTHORITY, days=-1),
                  "pinned for servers": Identity("CN=server", CLIENT_AUTHORITY, extensions=SERVER_ONLY), "self-signed": Identity("CN=self", authority=None)}
        unfit = {"may not sign": Identity("CN=Signer", extensions=key_usage("digital_signature")),
                 "no basic constraints": Identity("CN=Bare", authority=None, extensions=key_usage("key_cert_sign"))}
        accepted = {name: Identity("CN=client", issuer).store for name, issuer in issuers.items()} | {name: each.store for name, each in pinned.items()}
        rejected = {name: Identity("CN=client", issuer).store for name, issuer in (unfit | {"issued by a pinned client": ALICE}).items()}
        self.compare(pem_trust_store(last, *issuers.values(), *pinned.values(), *unfit.values()),
                     accepted | {"beyond the path length": presenting(Identity("CN=client", below_last), below_last)},
                     rejected | {"a sibling of a pinned client": presenting(Identity("CN=alice", CLIENT_AUTHORITY), ALICE),
                                 "from the root above": Identity("CN=client", AUTHORITY).store})
