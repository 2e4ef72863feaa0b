"""The jars of Apache Kafka, from Maven: for its tools and clients, and for products.Kafka."""

import pathlib

from harness import fetched

HERE = pathlib.Path(__file__).resolve().parent
VERSION = "4.4.0"
HEAP = "-Xmx768m"
QUICK_START = ["-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"]


def jars(version=VERSION):
    """The class path of the broker and its tools. Raises fetched.NotRun where they are not to be had."""
    fetched.needs("java")
    fetched.needs("mvn")
    with fetched.folder("kafka" if version == VERSION else f"kafka-{version}", HERE / "pom.xml") as (place, stale):
        if stale:
            fetched.run(["mvn", "-q", "-B", "-f", HERE / "pom.xml", "dependency:copy-dependencies", f"-DoutputDirectory={place / 'jars'}",
                         f"-Dkafka.version={version}", "-DexcludeArtifactIds=slf4j-reload4j"])  # releases before 4.0 bring a second logger
    return f"{place / 'jars'}/*"


def home() -> pathlib.Path:
    """A directory that holds those jars in libs/, as a Kafka installation does. Raises fetched.NotRun."""
    folder = pathlib.Path(jars()).parent
    libs = folder.with_name("libs")
    if not libs.is_symlink():
        libs.symlink_to(folder.name)
    return libs.parent


def java(*arguments, version=VERSION):
    """The words of a call of one of Kafka's classes; quick to start rather than quick to run when it is a tool."""
    return ["java", *QUICK_START, "-cp", f"{HERE}:{jars(version)}", *map(str, arguments)]
