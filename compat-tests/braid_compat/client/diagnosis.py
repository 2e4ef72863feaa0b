"""Why the first requests to a broker fail, if the cause is that its listener has another security protocol. The probes send no credentials."""

from __future__ import annotations

import contextlib
import socket
import ssl

from braid_compat.client.connection import Address, Connection, Response, Unanswered, address_text
from braid_compat.client.guard import Guard
from braid_compat.client.security import Security
from braid_compat.protocol.codec import Fields


def _speaks_tls(address: Address, timeout: float) -> bool:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE  # nothing follows the handshake
    try:
        with socket.create_connection(address, timeout) as plain, context.wrap_socket(plain, server_hostname=address[0]):
            return True
    except (OSError, ValueError) as error:
        return "_ALERT_" in (getattr(error, "reason", "") or "")


def security_mismatch(address: Address, security: Security, guard: Guard, timeout: float) -> str:
    """The cause and its remedy, or an empty string."""
    def ask(tls: ssl.SSLContext | None, api: str, version: int, body: Fields) -> Response | None:
        with contextlib.suppress(Unanswered), contextlib.closing(Connection(address, Security(tls), guard, timeout)) as connection:
            return connection.ask(api, version, body)
        return None

    where, sasl = address_text(address), "SASL_" * bool(security.mechanism)
    if not isinstance(response := ask(security.tls, "api_versions", 0, {}), dict):
        if not security.tls:
            return f"{where} expects TLS; pass --command-config with security.protocol={sasl}SSL" if _speaks_tls(address, timeout) else ""
        if isinstance(ask(None, "api_versions", 0, {}), dict):
            return f"{where} does not use TLS; set security.protocol={sasl}PLAINTEXT in --command-config"
        return f"{where} ends the connection after the TLS handshake; if it requires a client certificate, set ssl.keystore.location" if response else ""
    handshake = ask(security.tls, "sasl_handshake", 1, {"mechanism": security.mechanism or "PLAIN"})
    if not isinstance(handshake, dict):
        return ""
    protocol, mechanisms = "SSL" if security.tls else "PLAINTEXT", ", ".join(handshake["mechanisms"])
    if not security.mechanism:
        remedy = f"pass --command-config with security.protocol=SASL_{protocol}, sasl.mechanism (it offers {mechanisms}) and sasl.jaas.config"
        return f"{where} requires a login; {remedy}" if mechanisms else ""
    if not handshake["error_code"]:
        return ""
    if mechanisms:
        return f"{where} does not offer {security.mechanism}; set sasl.mechanism to one of {mechanisms}"
    return f"{where} does not use SASL; set security.protocol={protocol} in --command-config"
