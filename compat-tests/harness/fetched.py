"""Clients that come from a registry: fetched once into the build folder, and again when what is asked for has changed."""

import contextlib
import fcntl
import os
import pathlib
import shutil
import subprocess

from harness import compile_jobs

HERE = pathlib.Path(__file__).resolve().parents[1] / "clients"  # the drivers' sources
WORK = pathlib.Path(os.environ.get("BRAID_CLIENTS_WORK", HERE.parents[1] / "build/release/clients"))
FETCH_SECONDS = 300  # on a slow line
COMPILE_SECONDS = 1800  # on a slow machine


class NotRun(Exception):
    """The client is not to be had on this machine; the text says what is missing."""


def needs(tool, package=None):
    """Without a package, the tool belongs to a language of which Debian's version is too old."""
    if shutil.which(tool) is None:
        raise NotRun(f"{tool} is missing: " + (f"apt-get install {package}" if package else "CONTRIBUTING.md lists the versions that the tests need"))


@contextlib.contextmanager
def folder(name, *sources):
    """A folder of the build, and whether it must be filled: it holds what the sources' text asked for. One process at a time is in it."""
    place = WORK / name
    place.mkdir(parents=True, exist_ok=True)
    asked, filled = "\n".join(source.read_text() for source in sources), place / "filled"
    with open(place / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        stale = not filled.exists() or filled.read_text() != asked
        if stale:
            filled.unlink(missing_ok=True)
        yield place, stale
        if stale:
            filled.write_text(asked)


def run(command, seconds=FETCH_SECONDS, environment=None, **options):
    """Fetching fails where no registry answers."""
    command = [str(word) for word in command]
    try:
        ended = subprocess.run(command, capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=seconds, check=False,
                               env={**os.environ, **compile_jobs.environment(), **(environment or {})}, **options)
    except subprocess.TimeoutExpired:
        raise NotRun(f"{command[0]} took more than {seconds} s") from None
    if ended.returncode != 0:
        raise NotRun(f"{' '.join(command)[:200]}: {(ended.stdout + ended.stderr)[-1500:]}")


def build(command, **options):
    """What is ours must build: else the test fails."""
    subprocess.run([str(word) for word in command], stdin=subprocess.DEVNULL, timeout=FETCH_SECONDS, check=True,
                   env={**os.environ, **compile_jobs.environment()}, **options)


def conda_prefix(package: str) -> pathlib.Path:
    """The folder into which a package from conda-forge, given as NAME=VERSION, is installed."""
    with folder("conda-" + package.replace("=", "-")) as (place, stale):
        if stale:
            if shutil.which("micromamba") is None:
                raise NotRun(f"{package} comes from conda-forge, which needs micromamba")
            run(["micromamba", "create", "-y", "-p", place / "prefix", "--override-channels", "-c", "conda-forge", package])
    return pathlib.Path(place, "prefix")


def java(main_class="clients.Driver"):
    """The words before the arguments of the Java driver, or of another class beside it."""
    for tool in ("java", "javac"):
        needs(tool)
    needs("mvn")
    with folder("jars", HERE / "pom.xml") as (place, stale):
        jars = place / "classpath.txt"
        if stale:
            _resolve(jars)
    sources = sorted((HERE / "java").rglob("*.java"))
    with folder("java", HERE / "pom.xml", *sources) as (place, stale):
        classes = place / "classes"
        if stale:
            shutil.rmtree(classes, ignore_errors=True)
            build(["javac", "--release", "25", "-Xlint:all,-processing", "-Werror", "-d", classes, "-cp", jars.read_text(), *sources])
    return ["java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xmx512m", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
            "-cp", f"{classes}{os.pathsep}{jars.read_text()}", main_class]


def go(client):
    """The program of one of the clients in Go."""
    needs("go")
    source = HERE / "go"
    programs = [file for part in ("driver", client) for file in sorted((source / part).glob("*.go"))]
    with folder(f"go_{client}", source / "go.sum", *programs) as (place, stale):
        program = place / client
        if stale:
            run(["go", "mod", "download"], cwd=source)
            build(["go", "build", "-o", program, f"./{client}"], cwd=source)
    return [program]


def node():
    """The words before the arguments of the KafkaJS driver."""
    return _node("node", "kafkajs.js")


def node_rdkafka():
    """As above. It compiles librdkafka the first time: a minute and a half."""
    return _node("node/rdkafka", "rdkafka.js", _compile)


def _node(packages, driver, prepare=None):
    needs("node")
    needs("npm")
    source = HERE / packages
    with folder(packages.replace("/", "_"), source / "package.json", source / "package-lock.json") as (place, stale):
        if stale:
            for name in ("package.json", "package-lock.json"):
                shutil.copy(source / name, place)
            run(["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund"], cwd=place)
            if prepare:
                prepare(place)
    return ["env", f"NODE_PATH={place}/node_modules", "node", HERE / "node" / driver]


def _compile(place):
    """The libraries' own C++, with the headers that Node came with; without any, they are fetched."""
    environment = {"JOBS": "1"}
    prefix = pathlib.Path(shutil.which("node")).resolve().parents[1]
    if (prefix / "include/node/node.h").exists():
        environment["npm_config_nodedir"] = str(prefix)
    run(["npm", "rebuild"], COMPILE_SECONDS, environment, cwd=place)


def _resolve(jars):
    """From Maven's local repository, or fetched."""
    command = ["-q", "-B", "-f", HERE / "pom.xml", "dependency:build-classpath", f"-Dmdep.outputFile={jars}"]
    try:
        run(["mvn", "-o", *command])
    except NotRun:
        run(["mvn", *command])
