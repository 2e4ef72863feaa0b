"""Signing keys, tokens, and an OAuth server on loopback."""

import base64
import http.server
import json
import ssl
import threading
import time

import jwt
from cryptography.hazmat.primitives.asymmetric import ec, rsa

from harness.certificates import AUTHORITY, SERVER, file_with

OAUTH_MODULE = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required"


def base64url(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


class SigningKey:
    def __init__(self, key_id, algorithm="ES256"):
        self.id, self.algorithm = key_id, algorithm
        self.key = ec.generate_private_key(ec.SECP256R1()) if algorithm == "ES256" else rsa.generate_private_key(65537, 2048)

    def jwk(self):
        public = self.key.public_key().public_numbers()
        if self.algorithm == "ES256":
            return {"kid": self.id, "kty": "EC", "crv": "P-256", "x": base64url(public.x.to_bytes(32)), "y": base64url(public.y.to_bytes(32))}
        return {"kid": self.id, "kty": "RSA", "n": base64url(public.n.to_bytes(256)), "e": "AQAB"}

    def token(self, algorithm=None, **overrides):
        return jwt.encode(claims(**overrides), self.key, algorithm or self.algorithm, {"kid": self.id})


def claims(**overrides):
    """None removes a claim."""
    standard = {"sub": "alice", "iss": "test-issuer", "aud": "braid", "iat": int(time.time()), "exp": int(time.time()) + 3600}
    return {name: value for name, value in (standard | overrides).items() if value is not None}


def jwks(*keys):
    return json.dumps({"keys": [key.jwk() for key in keys]})


KEY = SigningKey("first")
JWKS_URL = "sasl.oauthbearer.jwks.endpoint.url"
OAUTH = {JWKS_URL: file_with(jwks(KEY)).as_uri(), "sasl.oauthbearer.expected.issuer": "test-issuer", "sasl.oauthbearer.expected.audience": "other,braid"}
PROVIDER_JAAS = f'{OAUTH_MODULE} ssl.truststore.location="{AUTHORITY.certificate_file}" clientId=alice clientSecret="hush-client" scope="a b";'


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        if self.path in self.server.raw:
            self.close_connection = True
            self.wfile.write(self.server.raw[self.path])
            return
        self.server.downloads += 1
        self.respond(200 if self.server.keys else 503, jwks(*self.server.keys))

    def do_POST(self):
        form = self.rfile.read(int(self.headers["Content-Length"]))
        credentials = base64.b64decode(self.headers["Authorization"].removeprefix("Basic "))
        granted = (form, credentials) == (b"grant_type=client_credentials&scope=a%20b", b"alice:hush-client")
        self.respond(503 if not self.server.keys else 200 if granted else 401, json.dumps({"access_token": KEY.token()}))

    def respond(self, status, text):
        self.send_response(status)
        self.send_header("Transfer-Encoding", "chunked")
        self.end_headers()
        for chunk in (text[:5], text[5:], ""):
            self.wfile.write(f"{len(chunk):x}\r\n{chunk}\r\n".encode())

    def log_message(self, *_):
        pass


class IdentityProvider(http.server.ThreadingHTTPServer):
    """GET returns the JWKS of `keys`, and POST grants the client of PROVIDER_JAAS a token. Without keys, both fail.

    `raw` maps paths to whole responses. Without an identity it serves plain HTTP.
    """

    def __init__(self, identity=SERVER, port=0):
        super().__init__(("127.0.0.1", port), Handler)
        if identity:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(identity.store)
            self.socket = context.wrap_socket(self.socket, server_side=True)
        self.origin = f"{'https' if identity else 'http'}://127.0.0.1:{self.server_port}"
        self.keys, self.downloads, self.url, self.raw = [KEY], 0, f"{self.origin}/oauth", {}
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def redirect(self, path, status, location):
        self.raw[path] = f"HTTP/1.1 {status} Moved\r\nLocation: {location}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n".encode()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()
