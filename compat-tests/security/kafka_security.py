"""One JVM that runs keytool and Kafka's TLS and OAuth classes: probes/KafkaSecurity.java."""

import atexit
import functools
import json
import pathlib
import subprocess
from collections.abc import Mapping
from typing import Any

from harness import kafka
from harness.certificates import file_with

LOG = file_with("")


@functools.cache
def jvm() -> subprocess.Popen[str]:
    source = pathlib.Path(__file__).with_name("probes") / "KafkaSecurity.java"
    command = kafka.java("--add-exports=java.base/sun.security.tools.keytool=ALL-UNNAMED", source)
    with LOG.open("w") as log:
        process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, encoding="utf-8")
    atexit.register(process.communicate)
    return process


def ask(**request: object) -> dict[str, Any]:
    """The response has the member "refused" if Kafka would not start with the request's settings."""
    process = jvm()
    assert process.stdin and process.stdout
    print(json.dumps(request, default=str), file=process.stdin, flush=True)
    line = process.stdout.readline()
    assert line, f"the JVM exited: {LOG.read_text()[-2000:]}"
    response: dict[str, Any] = json.loads(line)
    return response


def keytool(*arguments: object, properties: Mapping[str, str] | None = None) -> None:
    """`properties` are system properties, which select the algorithms of a PKCS12 file."""
    ask(keytool=[*map(str, arguments), "-noprompt"], properties=properties or {})
