"""TLS and SASL from the properties file of a Java or librdkafka client, as far as Python's standard library reaches."""

from __future__ import annotations

import base64
import codecs
import contextlib
import dataclasses
import hashlib
import hmac
import pathlib
import re
import secrets
import ssl
import sys
import tempfile
from collections.abc import Callable
from typing import Any

from braid_compat.limits import PROPERTIES_BYTES_MAX, SCRAM_ITERATIONS_MAX
from braid_compat.protocol.errors import name_of

Ask = Callable[[str, int, dict[str, Any]], Any]
Properties = dict[str, str]
PROTOCOLS = ("PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL")
SCRAM_HASHES = {"SCRAM-SHA-256": "sha256", "SCRAM-SHA-512": "sha512"}
LIBRDKAFKA_KEY = re.compile(r"^\s*(sasl\.(username|password|mechanisms)|ssl\.(ca|certificate)\.\w+|ssl\.key\.(location|pem))\b", re.MULTILINE)
JAAS_OPTION = re.compile(r"""(\w+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)'|([^\s;]+))""")
PEM_BLOCK = re.compile(r"(-----BEGIN [^-]+-----)(.*?)(-----END [^-]+-----)", re.DOTALL)
ESCAPES = {"n": "\n", "t": "\t", "r": "\r", "f": "\f"}


class BadSettings(Exception):
    """The text names the key, and never its value, which may be a secret."""


class LoginFailed(Exception):
    pass


@dataclasses.dataclass(frozen=True)
class Security:
    tls: ssl.SSLContext | None = None
    mechanism: str = ""  # empty without SASL
    user: str = ""
    password: str = dataclasses.field(default="", repr=False)
    is_token: bool = False

    def log_in(self, ask: Ask) -> None:
        """Raises LoginFailed."""
        if not self.mechanism:
            return
        _succeeded(ask("sasl_handshake", 1, {"mechanism": self.mechanism}))

        def exchange(message: str) -> str:
            return bytes(_succeeded(ask("sasl_authenticate", 1, {"auth_bytes": message.encode()}))["auth_bytes"] or b"").decode(errors="replace")

        if self.mechanism == "PLAIN":
            exchange(f"\0{self.user}\0{self.password}")
        else:
            self._scram(exchange, SCRAM_HASHES[self.mechanism])

    def _scram(self, exchange: Callable[[str], str], digest: str) -> None:
        """RFC 5802, without channel binding."""
        nonce = secrets.token_hex(16)
        first = f"n={self.user.replace('=', '=3D').replace(',', '=2C')},r={nonce}" + (",tokenauth=true" if self.is_token else "")
        challenge = exchange(f"n,,{first}")
        found = re.match(rf"r=({nonce}[^,]*),s=((?:[A-Za-z0-9+/]{{2}}[A-Za-z0-9+/=]{{2}})+),i=([0-9]{{1,9}})", challenge)
        if not found or not 0 < int(found[3]) <= SCRAM_ITERATIONS_MAX:
            raise LoginFailed("the broker's SCRAM challenge is invalid")
        salted = hashlib.pbkdf2_hmac(digest, self.password.encode(), base64.b64decode(found[2]), int(found[3]))
        final = f"c=biws,r={found[1]}"
        transcript, client_key = f"{first},{challenge},{final}".encode(), hmac.digest(salted, b"Client Key", digest)
        signature = hmac.digest(hashlib.new(digest, client_key).digest(), transcript, digest)
        proof = bytes(left ^ right for left, right in zip(client_key, signature))
        expected = base64.b64encode(hmac.digest(hmac.digest(salted, b"Server Key", digest), transcript, digest)).decode()
        if exchange(f"{final},p={base64.b64encode(proof).decode()}").partition(",")[0] != f"v={expected}":
            raise LoginFailed("the broker's SCRAM signature is wrong")


def _succeeded(response: Any) -> Any:
    if isinstance(response, str):
        raise LoginFailed(f"the broker's response to the login is '{response}'; check the username and the password")
    if response["error_code"]:
        raise LoginFailed(response.get("error_message") or name_of(response["error_code"]))
    return response


def _unescaped(text: str) -> str:
    return re.sub(r"\\(u[0-9a-fA-F]{4}|.)", lambda found: chr(int(found[1][1:], 16)) if len(found[1]) > 1 else ESCAPES.get(found[1], found[1]), text)


def parse_properties(text: str) -> Properties:
    """In librdkafka's files, backslashes are ordinary characters."""
    text = re.sub(r"\r\n?", "\n", text)
    is_java = not LIBRDKAFKA_KEY.search(text)
    text = re.sub(r"(?m)^[ \t]*[#!].*$", "", text)
    if is_java:
        text = re.sub(r"(?<!\\)((?:\\\\)*)\\\n[ \t]*", r"\1", text)
    pairs = re.findall(r"(?m)^[ \t]*([^\s=:]+)[ \t]*[=:]?[ \t]*(.*?)[ \t]*$", text)
    return {key: _unescaped(value) if is_java else value for key, value in pairs}


def _pem(properties: Properties, text_keys: tuple[str, ...], file_keys: tuple[str, ...]) -> str:
    """The PEM blocks in these keys and in the files that those name. A properties file may have joined their lines."""
    texts = {key: properties[key] for key in text_keys if properties.get(key)}
    texts |= {key: pathlib.Path(properties[key]).read_text(errors="replace") for key in file_keys if properties.get(key)}
    for key, text in texts.items():
        if not PEM_BLOCK.search(text):
            raise BadSettings(f"{key} is not in PEM format; this command cannot read JKS or PKCS #12")
    blocks = (block for text in texts.values() for block in PEM_BLOCK.findall(text))
    return "".join("\n".join([begin, *body.split(), end, ""]) for begin, body, end in blocks)


def _tls(properties: Properties) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = properties.get("ssl.endpoint.identification.algorithm", "https").lower() not in ("", "none")
    if trusted := _pem(properties, ("ssl.truststore.certificates", "ssl.ca.pem"), ("ssl.truststore.location", "ssl.ca.location")):
        context.load_verify_locations(cadata=trusted)
    else:
        context.load_default_certs()
    if own := _pem(properties, ("ssl.keystore.key", "ssl.keystore.certificate.chain", "ssl.key.pem", "ssl.certificate.pem"),
                   ("ssl.keystore.location", "ssl.key.location", "ssl.certificate.location")):
        with tempfile.TemporaryDirectory() as folder:  # the library reads a key only from a file; only this user can enter the folder
            (file := pathlib.Path(folder, "client.pem")).write_text(own, encoding="utf-8")
            try:
                context.load_cert_chain(file, password=properties.get("ssl.key.password", ""))
            except ssl.SSLError:
                raise BadSettings("the client's key and certificate cannot be loaded; check that they belong together, and ssl.key.password") from None
    return context


def security_of(properties: Properties) -> Security:
    protocol = properties.get("security.protocol", "PLAINTEXT").upper()
    if protocol not in PROTOCOLS:
        raise BadSettings(f"security.protocol must be one of {', '.join(PROTOCOLS)}")
    if "config.providers" in properties:
        raise BadSettings("this command does not support config.providers")
    tls = _tls(properties) if protocol.endswith("SSL") else None
    if not protocol.startswith("SASL"):
        return Security(tls)
    mechanism = properties.get("sasl.mechanism", properties.get("sasl.mechanisms", "GSSAPI")).upper()
    if mechanism != "PLAIN" and mechanism not in SCRAM_HASHES:
        raise BadSettings(f"sasl.mechanism must be PLAIN, {' or '.join(SCRAM_HASHES)} for this command")
    options = {name: _unescaped("".join(values)) for name, *values in JAAS_OPTION.findall(properties.get("sasl.jaas.config", ""))}
    user, password = (properties.get(f"sasl.{name}", options.get(name)) for name in ("username", "password"))
    if user is None or password is None:
        raise BadSettings("sasl.jaas.config needs a username and a password")
    return Security(tls, mechanism, user, password, options.get("tokenauth") == "true")


def _decoded(data: bytes) -> str:
    """As Braid reads properties: UTF-8 with or without a byte order mark, or else Latin-1, in which Java writes them."""
    if len(data) > PROPERTIES_BYTES_MAX:
        raise BadSettings(f"the file is larger than {PROPERTIES_BYTES_MAX >> 20} MiB")
    if b"\0" in data:
        raise BadSettings("unexpected NUL byte: the file must be UTF-8 or Latin-1 text, not UTF-16")
    data = data.removeprefix(codecs.BOM_UTF8)
    try:
        return data.decode()
    except UnicodeDecodeError:
        return data.decode("latin-1")


def load_security(path: str) -> Security:
    """`path` is empty for plaintext, and "-" for standard input. Raises BadSettings."""
    if not path:
        return Security()
    try:
        with contextlib.nullcontext(sys.stdin.buffer) if path == "-" else open(path, "rb") as file:
            return security_of(parse_properties(_decoded(file.read(PROPERTIES_BYTES_MAX + 1))))
    except (OSError, ValueError) as error:
        raise BadSettings(f"cannot read {error.filename}: {error.strerror}" if isinstance(error, OSError) and error.filename else str(error)) from None
