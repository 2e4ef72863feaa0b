"""Certificate authorities and certificates that last for one test run."""

import atexit
import datetime
import ipaddress
import pathlib
import shutil
import ssl
import subprocess
import tempfile
import uuid

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import pkcs12

FOLDER = pathlib.Path(tempfile.mkdtemp(prefix="braid-security-"))
atexit.register(shutil.rmtree, FOLDER)
LOOPBACK = (x509.DNSName("localhost"), x509.IPAddress(ipaddress.ip_address("127.0.0.1")))


def file_with(content):
    path = FOLDER / uuid.uuid4().hex
    path.write_bytes(content.encode() if isinstance(content, str) else content)
    return path


def properties_file(settings):
    return file_with("".join(f"{key}={value}\n" for key, value in settings.items() if value is not None))


class Identity:
    """A key and its certificate, as `certificate_file`, `key_file`, and `store` with both. Without an issuer it is a root authority.

    `authority=None` omits the basic constraints. `extensions` are critical. `digest` is OpenSSL's name of a hash, such as sha1.
    """

    def __init__(self, subject, issuer=None, days=90, hosts=LOOPBACK, authority=False, key=None, extensions=(), digest=None):
        self.key, self.name = key or ec.generate_private_key(ec.SECP256R1()), x509.Name.from_rfc4514_string(subject) if subject else x509.Name([])
        self.expires = datetime.datetime.now(datetime.UTC) + datetime.timedelta(days)
        signer = issuer or self
        builder = x509.CertificateBuilder(signer.name, self.name, self.key.public_key(), x509.random_serial_number())
        builder = builder.not_valid_before(self.expires - datetime.timedelta(100)).not_valid_after(self.expires)
        if authority is not None:
            builder = builder.add_extension(x509.BasicConstraints(authority or not issuer, None), critical=True)
        for extension in extensions:
            builder = builder.add_extension(extension, critical=True)
        if hosts:
            builder = builder.add_extension(x509.SubjectAlternativeName(hosts), critical=False)
        self.certificate = builder.sign(signer.key, hashes.SHA256())
        if digest:
            self.certificate = self._signed_by_openssl(issuer, digest)
        self.pem = self.certificate.public_bytes(serialization.Encoding.PEM).decode()
        self.certificate_file, self.key_file, self.store = file_with(self.pem), file_with(self.key_pem()), file_with(self.key_pem() + self.pem)

    def _signed_by_openssl(self, issuer, digest):
        """cryptography refuses weak hashes. `openssl x509 -CA` accepts only a self-signed certificate as input."""
        def sign(pem, *options):
            return subprocess.check_output(["openssl", "x509", "-preserve_dates", *options], input=pem)

        pem, signer = self.certificate.public_bytes(serialization.Encoding.PEM), ("-key", file_with(self.key_pem()))
        if issuer:
            pem, signer = sign(pem, *signer), ("-CA", issuer.certificate_file, "-CAkey", issuer.key_file)
        return x509.load_pem_x509_certificate(sign(pem, f"-{digest}", *signer))

    def key_pem(self, password=None):
        encryption = serialization.BestAvailableEncryption(password.encode()) if password else serialization.NoEncryption()
        return self.key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, encryption).decode()


def pkcs12_file(password, own=None, others=()):
    return file_with(pkcs12.serialize_key_and_certificates(b"own", own and own.key, own and own.certificate, [each.certificate for each in others],
                                                           serialization.BestAvailableEncryption(password.encode())))


AUTHORITY = Identity("CN=Test authority")
SERVER = Identity("CN=broker", AUTHORITY)


def client_context(identity=None, version=None):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(AUTHORITY.certificate_file)
    if identity:
        context.load_cert_chain(identity.store)
    if version:
        context.minimum_version = context.maximum_version = version
    return context
