"""The command `braid`. The program must stay beside its libraries, so the path gets this script, which replaces itself with the program."""

import os
import signal
import sys

from braid_kafka.program import PROGRAM, BrokerError, require_program


def main() -> None:
    try:
        require_program()
    except BrokerError as error:
        sys.exit(f"braid: {error}")
    for number in (signal.SIGPIPE, signal.SIGXFSZ):
        signal.signal(number, signal.SIG_DFL)  # Python ignores them, which the program would inherit
    os.execv(PROGRAM, [str(PROGRAM), *sys.argv[1:]])


if __name__ == "__main__":
    main()
