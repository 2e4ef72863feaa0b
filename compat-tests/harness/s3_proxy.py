"""A proxy in front of an S3 server that injects faults, adds TLS, and checks every signature against botocore."""

import collections
import contextlib
import email.message
import enum
import http.client
import http.server
import pathlib
import socket
import ssl
import struct
import sys
import threading
import time
import urllib.parse
from collections.abc import Callable
from typing import Any, NamedTuple

from botocore.auth import S3SigV4Auth  # type: ignore[import-not-found, import-untyped, unused-ignore]
from botocore.awsrequest import AWSRequest  # type: ignore[import-not-found, import-untyped, unused-ignore]
from botocore.credentials import Credentials  # type: ignore[import-not-found, import-untyped, unused-ignore]

from harness.s3_servers import ACCESS_KEY, REGION, SECRET_KEY
from harness.server_process import HOST, TIMEOUT_SECONDS


class Fault(enum.Enum):
    NONE = enum.auto()
    SLOW_DOWN = enum.auto()
    RESET = enum.auto()  # before the server sees the request
    LOST_RESPONSE = enum.auto()  # after the server has carried it out
    TRUNCATED_RESPONSE = enum.auto()
    ERROR_IN_200 = enum.auto()
    HANG = enum.auto()  # until the client gives up


class Response(NamedTuple):
    status: int
    headers: tuple[tuple[str, str], ...] = ()
    content: bytes = b""


def refusal(status: int, code: str) -> Response:
    return Response(status, (), f"<Error><Code>{code}</Code><Message>The proxy injected this.</Message></Error>".encode())


def botocore_signature(method: str, target: str, headers: email.message.Message, service: str = "s3") -> str:
    """Decodes the target and lets botocore encode it again, so that a wrong encoding is noticed too."""
    names = headers["Authorization"].split("SignedHeaders=")[1].split(",")[0].split(";")
    path, _, query = target.partition("?")
    request = AWSRequest(method, f"http://{headers['Host']}{urllib.parse.quote(urllib.parse.unquote(path), safe='/~')}",
                         {name: headers[name] for name in names}, params=dict(urllib.parse.parse_qsl(query, keep_blank_values=True)))
    request.context["timestamp"] = headers["X-Amz-Date"]
    signer = S3SigV4Auth(Credentials(ACCESS_KEY, SECRET_KEY), service, REGION)
    return str(signer.signature(signer.string_to_sign(request, signer.canonical_request(request)), request))


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: S3Proxy

    def relay(self) -> None:
        size = int(self.headers.get("Content-Length", 0))
        if (early := self.server.intercept(self.command, self.path, size)) is not None:
            self.respond(early._replace(headers=(*early.headers, ("Connection", "close"))))
            self.close_connection = True
            return None
        body = self.rfile.read(size)
        fault = self.server.admit(self.command, self.path, self.headers)
        time.sleep(self.server.delay_seconds)
        if fault is Fault.HANG:
            self.rfile.read()
        if fault in (Fault.HANG, Fault.RESET) or len(body) < size:
            return self.reset()
        if fault in (Fault.SLOW_DOWN, Fault.ERROR_IN_200):
            status, code = (503, "SlowDown") if fault is Fault.SLOW_DOWN else (200, "InternalError")
            return self.respond(refusal(status, code))
        with contextlib.closing(http.client.HTTPConnection(HOST, self.server.upstream_port, TIMEOUT_SECONDS)) as upstream:
            upstream.request(self.command, self.path, body if "Content-Length" in self.headers else None, dict(self.headers.items()))
            response = upstream.getresponse()
            content = response.read()
        if fault is Fault.LOST_RESPONSE or (fault is Fault.TRUNCATED_RESPONSE and not content):
            return self.reset()
        headers = tuple(each for each in response.getheaders() if each[0].lower() not in ("content-length", "transfer-encoding", "connection"))
        return self.respond(self.server.rewrite(self.path, Response(response.status, headers, content)), truncated=fault is Fault.TRUNCATED_RESPONSE)

    do_GET = do_PUT = do_POST = do_DELETE = relay

    def respond(self, response: Response, truncated: bool = False) -> None:
        status, headers, content = response
        self.send_response_only(status)
        for name, value in headers:
            self.send_header(name, value)
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content[:len(content) // 2] if truncated else content)
        self.close_connection = truncated

    def reset(self) -> None:
        self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.close_connection = True


class S3Proxy(http.server.ThreadingHTTPServer):
    """`with S3Proxy(server.port) as proxy:`. With `identity`, a PEM file with a key and its certificate, it serves TLS.

    `plan` chooses the fault of each request from its method and target, and `delay_seconds` is added to every request.
    `intercept` also gets the size of the body, and may return a response, which is sent without reading the body. `rewrite` changes the server's responses.
    """

    request_queue_size = 128

    def __init__(self, upstream_port: int, identity: pathlib.Path | None = None) -> None:
        super().__init__((HOST, 0), Handler)
        if identity:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(identity)
            self.socket = context.wrap_socket(self.socket, server_side=True)
        self.upstream_port = upstream_port
        self.url = f"{'https' if identity else 'http'}://{HOST}:{self.server_port}"
        self.plan: Callable[[str, str], Fault] = lambda _method, _target: Fault.NONE
        self.intercept: Callable[[str, str, int], Response | None] = lambda _method, _target, _size: None
        self.rewrite: Callable[[str, Response], Response] = lambda _target, response: response
        self.delay_seconds = 0.0
        self.requests: collections.Counter[str] = collections.Counter()  # by method
        self.faults: collections.Counter[Fault] = collections.Counter()
        self.wrong_signatures: list[str] = []
        self._lock = threading.Lock()
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def admit(self, method: str, target: str, headers: email.message.Message) -> Fault:
        with self._lock:
            if not headers["Authorization"].endswith("Signature=" + botocore_signature(method, target, headers)):
                self.wrong_signatures.append(f"{method} {target}")
            fault = self.plan(method, target)
            self.requests[method] += 1
            self.faults[fault] += 1
            return fault

    def shutdown_request(self, request: Any) -> None:
        request.close()  # the base class would send a FIN before the reset

    def handle_error(self, request: Any, client_address: Any) -> None:
        if not isinstance(sys.exception(), OSError):  # a client may leave at any time, and the server may be stopped
            super().handle_error(request, client_address)

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.socket.close()
