"""Delegation tokens that are issued and revoked during faults, and a subscription for client metrics. Every broker must follow both."""

import collections
import contextlib
import random
import threading
from collections.abc import Iterable

from harness import telemetry_calls
from harness.broker import eventually
from harness.cluster import ClusterBroker
from harness.schema_client import Fields
from harness.server_process import HOST, reserve_port
from security.token_client import SECRET, TokenClient

SETTINGS = {"delegation.token.secret.key": SECRET, "connection.failed.authentication.delay.ms": 0}
TOKENS_KEPT = 3
PAUSE_SECONDS = 0.5
TOKEN_NOT_FOUND = 62


class ClientServices:
    """Create it before the brokers start: it gives each the listener LOGIN, which must use SASL_PLAINTEXT."""

    def __init__(self, brokers: Iterable[ClusterBroker], seed: int, stopped: threading.Event) -> None:
        self.revocations = 0
        self._chance, self._stopped, self._lock = random.Random(seed), stopped, threading.Lock()
        self._login_ports = {broker: reserve_port() for broker in brokers}
        self._valid: collections.deque[Fields] = collections.deque()
        self._revoking: Fields | None = None  # its outcome is unknown until a broker confirms it
        self._revoked: collections.deque[Fields] = collections.deque(maxlen=TOKENS_KEPT)
        for broker, port in self._login_ports.items():
            for key in ("listeners", "advertised.listeners"):
                broker.settings[key] += f",LOGIN://{HOST}:{port}"

    def subscribe(self) -> None:
        telemetry_calls.subscribe(next(iter(self._login_ports)).port)

    def run(self) -> None:
        while not self._stopped.wait(PAUSE_SECONDS):
            port = self._chance.choice(list(self._login_ports.values()))
            with self._lock, contextlib.suppress(OSError, AssertionError), TokenClient(port) as client:  # the broker may be down
                if client.log_in("PLAIN").error == 0:
                    self._issue_or_revoke(client)

    def _issue_or_revoke(self, client: TokenClient) -> None:
        if not self._revoking and len(self._valid) > TOKENS_KEPT:
            self._revoking = self._valid.popleft()
        if not self._revoking:
            if (token := client.call("create_delegation_token", 3))["error_code"] == 0:
                self._valid.append(token)
        elif client.call("expire_delegation_token", 2, hmac=self._revoking["hmac"], expiry_time_period_ms=-1)["error_code"] in (0, TOKEN_NOT_FOUND):
            self._revoked.append(self._revoking)
            self._revoking = None
            self.revocations += 1

    def check_brokers(self) -> None:
        def accepts(port: int, token: Fields) -> bool:
            with TokenClient(port) as client:
                return client.present(token).error == 0

        with self._lock:
            expected = [(token, True) for token in self._valid] + [(token, False) for token in self._revoked]
            for broker, port in self._login_ports.items():
                def follows(port: int = port) -> bool:
                    return all(accepts(port, token) == is_valid for token, is_valid in expected)

                eventually(follows, f"broker {broker.id} to accept exactly the valid tokens")
                with telemetry_calls.Instance(broker.port) as instance:
                    assert instance.push(telemetry_calls.payload(telemetry_calls.gauge("soak", 1))) == 0
                    assert instance.text_id in broker.http_get("/metrics?detail=clients")
