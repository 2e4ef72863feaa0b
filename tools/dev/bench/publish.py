"""Measures the sections of docs/internals/benchmark_results.md, and rewrites their tables.

A section is a list of benchmark commands. Each command's results are saved with the revision of the program, and the page is rewritten at once.
Commands that have succeeded at this revision are skipped, so the same command line resumes an interrupted run and repeats what failed."""

import argparse
import dataclasses
import datetime
import json
import os
import pathlib
import platform
import re
import shutil
import time
from collections.abc import Mapping, Sequence
from typing import Any

from bench import arguments, commands, page
from bench.lab import Lab, Run
from bench.processes import Failed, output_of
from bench.results import Results, progress
from harness.broker import PROGRAM

PAGE = arguments.ROOT / "docs/internals/benchmark_results.md"
USUAL_LOOPBACK = "TCP on loopback used cubic"  # The page's introduction says so, and a section only notes another algorithm.
CATCH_UP = "throughput --catch-up --mib 512 --cases"
SITE_CLIENTS = "site --seconds 1.5 --cases librdkafka,idempotent,java,franz-go,sync-commit,async-commit,copier"
# Clusters are measured without Kafka: three of its nodes cannot keep up on two cores, so their figures would show a backlog.
SECTIONS: Mapping[str, Sequence[str]] = {
    "cores": ["lane --cases cpu --seconds 1 --mib 128", "broker durable durable-batches --partitions 128", "lane --cases restart --mib 128",
              "throughput --directories 50 --seconds 2.5"],
    "startup": ["broker start --rounds 7"],
    "catch-up": [f"{CATCH_UP} one,clients", f"{CATCH_UP} five", f"{CATCH_UP} small", f"{CATCH_UP} disk --rounds 5"],
    "mirroring": ["mirror --cases copy --mib 1024", "mirror --cases idle --seconds 3"],
    "writes": ["throughput --cases writes,tailing,latency --mib 256 --seconds 1.5"],
    "tls": ["security --cases tls --bytes 256MiB --jvm-warm-up 30"],
    "share-groups": ["share --cases backlog --records 2000000 --jvm-warm-up 30", "share --cases idle --no-kafka --seconds 5"],
    "tags": ["tags --records 4000000"],
    "schedule": ["schedule --cases lateness,burst", "schedule --cases waiting,failover,idle"],
    "tiering": ["tiering --cases write --seconds 10 --bucket-in /dev/shm", "tiering --cases replay --mib 1024", "tiering --cases idle --seconds 10",
                "tiering --cases replica --bucket-in /dev/shm"],
    "clusters": ["cluster throughput failover --only braid --partitions 128,1024 --failover-partitions 100 --seconds 1.5 --warm-up 0.5 --bytes 256MiB",
                 "cluster paused --only braid --seconds 2 --warm-up 0.5",
                 "cluster idle failover --only braid --failover-partitions 10000 --seconds 3"],
    "simulation": ["simulation"],
    "cluster-events": ["cluster events --only braid --volume cloud --warm-up 20"],
    "site": [f"{SITE_CLIENTS},single,pipelined,eight,reused --brokers 1", "site --cases neighbour,partitions --brokers 1 --latencies 0.7 --no-kafka",
             f"{SITE_CLIENTS} --brokers 3 --no-kafka"],
}
WITHOUT_SINGLE_KAFKA = ("cores", "startup", "tags", "schedule", "tiering", "clusters", "simulation", "cluster-events", "site")


def program_revision() -> str:
    return str(re.findall(r"commit (\w+)", output_of([PROGRAM, "--version"]))[0])


def machine() -> str:
    cpu = re.search(r"model name\s*: (.*)", pathlib.Path("/proc/cpuinfo").read_text())
    memory_gib = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    return f"{os.cpu_count()} cores ({cpu[1] if cpu else platform.machine()}), {memory_gib:.1f} GiB of memory, Linux {platform.release()}"


def replace_file(path: pathlib.Path, text: str) -> None:
    """An interruption leaves the old or the new text."""
    new = path.with_suffix(".new")
    new.write_text(text, encoding="utf-8")
    new.replace(path)


class Section:
    """The results of one section at one revision, and their file."""

    def __init__(self, name: str, lines: Sequence[str], folder: pathlib.Path, revision: str) -> None:
        self.name, self.lines, self.path = name, lines, folder / f"{name}.json"
        self.saved: dict[str, Any] = {"revision": revision, "commands": {}}
        if self.path.exists() and (saved := json.loads(self.path.read_text(encoding="utf-8")))["revision"] == revision:
            self.saved = saved

    def has_succeeded(self, line: str) -> bool:
        return line in self.saved["commands"] and not self.saved["commands"][line]["errors"]

    def save(self, line: str, results: Results) -> None:
        """A failure does not replace an earlier success."""
        if not (results.errors and self.has_succeeded(line)):
            self.saved["commands"][line] = dataclasses.asdict(results)
            self.saved |= {"date": datetime.date.today().isoformat(), "machine": machine()}
            replace_file(self.path, json.dumps(self.saved, indent=1))

    def markdown(self) -> str:
        """The figures, their commands and the notes that qualify them. What happened in each round stays in the saved file.
        The text is empty if nothing was measured."""
        merged = Results()
        for line in self.lines:
            if line in self.saved["commands"]:
                merged.merge(Results.load(self.saved["commands"][line]))
            if not self.has_succeeded(line):
                merged.note(f"**Incomplete:** `./dev bench {line}` did not finish.")
        if not merged.tables:
            return ""
        script = "".join(f"./dev bench {line}\n" for line in self.lines)
        return "\n\n".join([f"Measured at commit {self.saved['revision']} on {self.saved['date']}: {self.saved['machine']}.", f"```sh\n{script}```",
                            page.with_design_names(merged.tables_markdown(), self.name),
                            *(note for note in merged.notes if not note.startswith(USUAL_LOOPBACK))])


def write_section(path: pathlib.Path, section: Section) -> None:
    if text := section.markdown():
        replace_file(path, page.with_section(path.read_text(encoding="utf-8"), section.name, text))


def options_of(line: str, options: argparse.Namespace) -> argparse.Namespace:
    return commands.parse([*line.split(), *["--smoke"] * options.smoke, *["--no-kafka"] * options.no_kafka])


def measure_section(lab: Lab, section: Section, options: argparse.Namespace) -> list[str]:
    """Returns the errors."""
    errors: list[str] = []
    for line in section.lines:
        if section.has_succeeded(line) and not options.again:
            progress(f"== {section.name}: already measured at this revision: {line}")
            continue
        progress(f"== {section.name}: {line}")
        began = time.monotonic()
        run = Run(lab, options_of(line, options))
        commands.execute(run)
        section.save(line, run.results)
        write_section(options.page, section)
        errors += [f"{section.name}: {error}" for error in run.results.errors]
        progress(f"== {section.name}: {'failed' if run.results.errors else 'done'} after {time.monotonic() - began:.0f} s")
    write_section(options.page, section)
    return errors


def parse(words: list[str], sections: Mapping[str, Sequence[str]]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev bench publish", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    arguments.add_names(parser, "sections", sections)
    parser.add_argument("--again", action="store_true", help="also repeat what has succeeded at this revision")
    arguments.add(parser, "--page", pathlib.Path, PAGE, "the page to rewrite; --smoke rewrites a copy beside its results")
    arguments.add(parser, "--results", pathlib.Path, arguments.ROOT / "build/performance", "where results are saved; --smoke uses its subfolder smoke")
    arguments.add_run_options(parser)
    options = parser.parse_intermixed_args(words)
    if options.no_kafka and not options.smoke:
        parser.error("--no-kafka needs --smoke: the published tables have a column for Kafka")
    try:
        for name in options.sections:
            page.around(options.page.read_text(encoding="utf-8"), name)
    except (Failed, OSError) as error:
        parser.error(f"{options.page}: {error}")
    return options


def main(words: list[str], sections: Mapping[str, Sequence[str]] = SECTIONS) -> int:
    options = parse(words, sections)
    folder = options.results / "smoke" if options.smoke else options.results
    folder.mkdir(parents=True, exist_ok=True)
    if options.smoke:
        options.page = pathlib.Path(shutil.copy(options.page, folder))
    revision = program_revision()
    chosen = [Section(name, sections[name], folder, revision) for name in options.sections]
    errors: list[str] = []
    with Lab(options.data) as lab:
        for section in chosen:
            if section.name in WITHOUT_SINGLE_KAFKA:
                lab.stop_kafka()  # even an idle JVM disturbs a measurement
            errors += measure_section(lab, section, options)
    if options.format == "json":
        print(json.dumps({section.name: section.saved for section in chosen}))
    else:
        print("\n\n".join(f"## {section.name}\n\n{section.markdown()}" for section in chosen))
    progress("\n".join([*(f"FAILED: {error}" for error in errors), f"The page is {options.page}, and the samples are in {folder}."]))
    return 1 if errors else 0
