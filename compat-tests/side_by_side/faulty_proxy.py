"""A proxy in front of a test's broker. It keeps every request, and can drop the requests, spoil the responses or rewrite the messages of chosen APIs."""

import contextlib
import socket
import struct
import threading
import traceback
from collections.abc import Callable, Iterable, Iterator

from braid_compat.protocol.schemas import api_named
from proxied_call import Call, Rewriter

# Takes a response from its correlation id on, and returns the bytes to send instead, or None to close the connection.
Fault = Callable[[bytes], bytes | None]


def framed(body: bytes) -> bytes:
    return struct.pack(">i", len(body)) + body


def _read_frame(source: socket.socket) -> bytes:
    size = source.recv(4, socket.MSG_WAITALL)
    if len(size) < 4:
        raise ConnectionError("closed")
    return source.recv(struct.unpack(">i", size)[0], socket.MSG_WAITALL)


class FaultyProxy:
    """Listens on `port` at once. Set `target` to the broker's port before the first connection.

    With a `rewriter`, it serves each connection's requests one at a time, as Kafka does, and spoil() and drop() have no effect."""

    def __init__(self, rewriter: Rewriter | None = None) -> None:
        self._rewriter = rewriter
        self.errors: list[str] = []  # the tracebacks of the rewriter's own bugs, which a client sees as closed connections
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.port, self.target = self._listener.getsockname()[1], 0
        self.requests: list[bytes] = []
        self._faults: dict[int, Fault] = {}
        self._drops: dict[int, Iterator[bool]] = {}
        threading.Thread(target=self._accept, daemon=True).start()

    def spoil(self, api: str, fault: Fault) -> None:
        self._faults[api_named(api).key] = fault

    def drop(self, api: str, dropped: Iterable[bool]) -> None:
        """Says for each of the API's next requests whether to close its connection instead of forwarding it."""
        self._drops[api_named(api).key] = iter(dropped)

    def close(self) -> None:
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()

    def _accept(self) -> None:
        with contextlib.suppress(OSError):  # close() ends it
            while True:
                threading.Thread(target=self._serve, args=(self._listener.accept()[0],), daemon=True).start()

    def _serve(self, client: socket.socket) -> None:
        keys: dict[bytes, int] = {}  # by correlation id
        with client, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.target)) as broker:
            for each in (client, broker):
                each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if self._rewriter:
                self._rewrite(client, broker, self._rewriter)
                return
            responder = threading.Thread(target=self._respond, args=(broker, client, keys), daemon=True)
            responder.start()
            with contextlib.suppress(OSError):
                while request := _read_frame(client):
                    self.requests.append(request)
                    key = keys[request[4:8]] = struct.unpack_from(">h", request)[0]
                    if key in self._drops and next(self._drops[key], False):
                        break
                    broker.sendall(framed(request))
            broker.shutdown(socket.SHUT_RDWR)
            responder.join()

    def _rewrite(self, client: socket.socket, broker: socket.socket, rewriter: Rewriter) -> None:
        def exchange(request: bytes, has_response: bool) -> bytes:
            broker.sendall(framed(request))
            return _read_frame(broker) if has_response else b""

        while request := _read_frame(client):
            self.requests.append(request)
            try:
                response = rewriter.serve(Call(request, exchange))
            except OSError:
                raise
            except Exception:
                self.errors.append(traceback.format_exc())
                return
            if response:
                client.sendall(framed(response))

    def _respond(self, broker: socket.socket, client: socket.socket, keys: dict[bytes, int]) -> None:
        with contextlib.suppress(OSError):
            while (response := _read_frame(broker)) and (sent := self._faults.get(keys[response[:4]], framed)(response)) is not None:
                client.sendall(sent)
        with contextlib.suppress(OSError):
            client.shutdown(socket.SHUT_RDWR)
