"""Runs a block of the manual in bash, and hands its calls of Kubernetes' and Docker's programs to the test."""

import os
import pathlib
import shlex
import subprocess
from collections.abc import Callable, Iterator
from typing import BinaryIO

# It gets the words of a command and the path of its standard input. It may return a command that the shell runs in its place.
Handler = Callable[[list[str], pathlib.Path], list[str] | None]
# Two such calls must not share a pipeline.
PRELUDE = """set -eo pipefail
call() {{ printf '%s\\0' "$BASHPID" "$#" "$@" >&{requests}; IFS= read -r -d '' -u {replies} reply; eval "$reply"; }}
kubectl() {{ call kubectl "$@"; }}; helm() {{ call helm "$@"; }}; docker() {{ call docker "$@"; }}
"""


def fields(stream: BinaryIO) -> Iterator[str]:
    field = b""
    while byte := stream.read(1):
        if byte == b"\0":
            yield field.decode()
        field = b"" if byte == b"\0" else field + byte


def run(script: str, handler: Handler, folder: pathlib.Path) -> str:
    """Returns the standard output. Raises AssertionError if a command fails."""
    (request_reader, request_writer), (reply_reader, reply_writer) = os.pipe(), os.pipe()
    output, errors = folder / "shell.out", folder / "shell.err"
    with output.open("w") as stdout, errors.open("w") as stderr:
        shell = subprocess.Popen(["bash", "-c", PRELUDE.format(requests=request_writer, replies=reply_reader) + script], cwd=folder,
                                 stdin=subprocess.DEVNULL, stdout=stdout, stderr=stderr, pass_fds=(request_writer, reply_reader))
    os.close(request_writer)
    os.close(reply_reader)
    with shell, open(request_reader, "rb") as requests, open(reply_writer, "wb", buffering=0) as replies:
        received = fields(requests)
        for process in received:
            words = [next(received) for _ in range(int(next(received)))]
            replies.write(shlex.join(handler(words, pathlib.Path(f"/proc/{process}/fd/0")) or ["true"]).encode() + b"\0")
    assert shell.returncode == 0, f"{script}\n{output.read_text()}{errors.read_text()}"
    return output.read_text()
