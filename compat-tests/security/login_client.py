"""TLS and SASL on a raw socket, implemented independently of the broker."""

import base64
import dataclasses
import hashlib
import hmac
import uuid

from harness.admin_calls import create_topics, topic_errors
from harness.identity_provider import KEY
from harness.schema_client import request, response_of
from harness.secure_broker import PASSWORD
from harness.wire import Client, frame

UNSUPPORTED_MECHANISM, ILLEGAL_STATE, AUTHENTICATION_FAILED = 33, 34, 58
METADATA = request("metadata", 1, {"topics": []})


@dataclasses.dataclass
class SaslResponse:
    error: int
    token: str
    message: str = ""
    lifetime_ms: int = 0


def handshake_request(mechanism, version=1):
    return request("sasl_handshake", version, {"mechanism": mechanism})


def authenticate_request(message):
    return request("sasl_authenticate", 1, {"auth_bytes": message})


class LoginClient(Client):
    def __init__(self, port, context=None):
        super().__init__(port)
        self.local_port, self.raw_tokens = self.socket.getsockname()[1], False
        if context:
            self.start_tls(context)

    def start_tls(self, context):
        self.socket = context.wrap_socket(self.socket, server_hostname="localhost")

    def handshake(self, mechanism, version=1):
        """The error code and the enabled mechanisms."""
        self.raw_tokens = version == 0
        response = response_of("sasl_handshake", 1, self.round_trip(handshake_request(mechanism, version)))
        return response["error_code"], set(response["mechanisms"])

    def authenticate(self, message):
        if self.raw_tokens:
            return SaslResponse(0, self.round_trip(frame(message.encode())).decode())
        response = response_of("sasl_authenticate", 1, self.round_trip(authenticate_request(message)))
        return SaslResponse(response["error_code"], response["auth_bytes"].decode(), response["error_message"] or "", response["session_lifetime_ms"])

    def log_in(self, mechanism, user="alice", secret=None, version=1, act_as=""):
        """The last response."""
        assert self.handshake(mechanism, version)[0] == 0
        gs2 = f"n,{act_as and 'a=' + act_as},"
        if mechanism == "PLAIN":
            return self.authenticate(f"{act_as}\0{user}\0{secret or PASSWORD}")
        if mechanism != "OAUTHBEARER":
            return self.scram("sha" + mechanism[-3:], user, secret or PASSWORD, gs2)
        response = self.authenticate(f"{gs2}\1auth=Bearer {secret or KEY.token(sub=user)}\1\1")
        return self.authenticate("\1") if response.token else response

    def scram(self, digest, user, password, gs2="n,,", final="c={binding},r={nonce}", extensions=""):
        """The proof is valid for whatever `final` says."""
        first = f"n={user},r=client{extensions}"
        challenge = self.authenticate(gs2 + first)
        if challenge.error:
            return challenge
        nonce, salt, iterations = (field[2:] for field in challenge.token.split(","))
        salted = hashlib.pbkdf2_hmac(digest, password.encode(), base64.b64decode(salt), int(iterations))
        final = final.format(binding=base64.b64encode(gs2.encode()).decode(), nonce=nonce)
        transcript = f"{first},{challenge.token},{final}".encode()
        key = hmac.digest(salted, b"Client Key", digest)
        proof = bytes(a ^ b for a, b in zip(key, hmac.digest(hashlib.new(digest, key).digest(), transcript, digest), strict=True))
        self.last_proof = f"{final},p={base64.b64encode(proof).decode()}"
        response = self.authenticate(self.last_proof)
        assert response.error or base64.b64decode(response.token[2:]) == hmac.digest(hmac.digest(salted, b"Server Key", digest), transcript, digest)
        return response

    def is_served(self):
        """Whether a Metadata request gets a response, as opposed to a closed connection."""
        try:
            return bool(self.round_trip(METADATA))
        except TimeoutError:
            raise
        except (AssertionError, OSError):
            return False

    def may_create_topics(self):
        return topic_errors(self.round_trip(create_topics({uuid.uuid4().hex: 1}))) == [0]
