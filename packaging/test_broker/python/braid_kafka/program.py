"""The program `braid` in this package."""

import os
import pathlib
import platform
import sys

PACKAGE = pathlib.Path(__file__).resolve().parent
PROGRAM = PACKAGE / "bin/braid"
# They are meant for the application under test or for a real broker, and would configure this one.
FOREIGN_VARIABLES = ("KAFKA_", "CLUSTER_ID", "NOTIFY_SOCKET", "BRAID_COMMAND_CONFIG")
QUOTED_CHARACTERS_MAX = 8000


class BrokerError(RuntimeError):
    """The broker did not start or stop properly. The message ends with the end of its log, and `log` has all of it."""

    def __init__(self, problem: str, log: str = "") -> None:
        super().__init__(f"{problem}. Its log:\n{log[-QUOTED_CHARACTERS_MAX:]}" if log else problem)
        self.log = log


def require_program() -> None:
    """The wheel that pip picks on an unsupported platform has no program."""
    if sys.platform != "linux" or not PROGRAM.exists():
        library = f" with {' '.join(platform.libc_ver()).strip() or 'another C library'}" if sys.platform == "linux" else ""
        raise BrokerError(f"braid-kafka has no broker for {sys.platform} on {platform.machine()}{library}. It needs Linux on x86_64 or aarch64 "
                          "with glibc 2.34 or later; run the tests in a container such as Debian 12, or in WSL")


def environment() -> dict[str, str]:
    return {name: value for name, value in os.environ.items() if not name.startswith(FOREIGN_VARIABLES)}
