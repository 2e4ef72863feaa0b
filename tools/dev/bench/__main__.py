"""python3 -m bench NAME [ARGUMENT ...], which ./dev bench runs. The exit code is 0, 1 after a failure, 2 on bad usage, or 128 plus a signal."""

import os
import resource
import signal
import sys
import threading

from bench import commands, json_output, method, publish
from bench.lab import Lab, Run
from bench.processes import Failed
from bench.results import progress
from harness import fetched
from volume.mount import missing_requirement


def stop(number: int, _frame: object) -> None:
    """Unwinds the stack, which ends the children and deletes their data. A second signal must not interrupt that."""
    if not isinstance(sys.exception(), SystemExit):
        sys.exit(128 + number)


def resend_lost_signal(ignored: sys.UnraisableHookArgs) -> None:
    """Python ignores an exception in a fork handler or a destructor, including the SystemExit of stop()."""
    if isinstance(ignored.exc_value, SystemExit) and isinstance(ignored.exc_value.code, int):
        threading.Timer(0.1, os.kill, (os.getpid(), ignored.exc_value.code - 128)).start()
    else:
        sys.__unraisablehook__(ignored)


def exit_on_signals() -> None:
    sys.unraisablehook = resend_lost_signal
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        if number != signal.SIGHUP or signal.getsignal(number) != signal.SIG_IGN:  # nohup
            signal.signal(number, stop)


def run_benchmark(words: list[str]) -> int:
    options = commands.parse(words)
    with Lab(options.data) as lab:
        run = Run(lab, options)
        try:
            commands.execute(run)
        finally:  # an interruption keeps the results so far
            print(json_output.text(run.results, options) if options.format == "json" else run.results.markdown(), flush=True)
    return 1 if run.results.errors else 0


def isolate(words: list[str]) -> None:
    """Checks the command line, downloads what it needs, and runs it again under CUBIC. It returns only by an exception."""
    if words[0] == "publish":
        options = publish.parse(words[1:], publish.SECTIONS)
        runs = [publish.options_of(line, options) for name in options.sections for line in publish.SECTIONS[name]]
    else:
        runs = [options := commands.parse(words)]
        if getattr(options, "volume", None) and (missing := missing_requirement()):
            raise Failed(missing)
    try:
        for each in runs:
            commands.download(each)
    except fetched.NotRun as reason:
        progress(f"cannot get Apache Kafka or a client, so the cases that need it will fail: {reason}")
    method.isolate(options.host_network)


def main(words: list[str]) -> int:
    if not words or words[0] not in (*commands.BENCHMARKS, "publish"):
        progress(f"usage: ./dev bench NAME [ARGUMENT ...], where NAME is micro, storage, {', '.join(commands.BENCHMARKS)} or publish")
        return 2
    if not method.is_isolated():
        try:
            isolate(words)
        except Failed as failure:
            progress(str(failure))
            return 1
    progress("\n".join(method.conditions()))
    exit_on_signals()
    descriptors_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (descriptors_max, descriptors_max))
    return publish.main(words[1:]) if words[0] == "publish" else run_benchmark(words)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
