"""The pages of the manual, their shell blocks, and the commands that are exempt from being run."""

import dataclasses
import pathlib
import re
from collections.abc import Iterator

ROOT = pathlib.Path(__file__).resolve().parents[2]
LESSON = "docs/guides/lesson.md"
SHELL_LANGUAGES = ("sh", "bash", "shell", "console")
BLOCK = re.compile(r"^(?P<indent> *)```(?P<language>\w*)\n(?P<text>.*?)^(?P=indent)```\n|^## (?P<heading>[^\n]*)", re.DOTALL | re.MULTILINE)


@dataclasses.dataclass(frozen=True)
class Exemption:
    """`place` and `command` are regular expressions for the start of "PAGE#HEADING" and of a line."""

    place: str
    command: str
    reason: str


EXEMPTIONS = (
    Exemption("", r"\./dev ", "it installs packages and builds the checkout; the pages get the broker or cluster that it would start"),
    Exemption("docs/internals/adding_an_api.md", "", "for developers: it downloads Kafka and rewrites the schemas"),
    Exemption("docs/guides/installation.md", "", "it changes the machine or needs Docker; compat-tests/installation tests the packages"),
    Exemption(r"docs/guides/quick_start.md#(kcat|Python|Java|Node\.js|Go)$", "",
              "clients/quick_start_test.py runs them, with access to the package registries"),
    Exemption("docs/guides/schema_registry.md", "", "clients/schema_registry_test.py runs them, with access to the package registries"),
    Exemption("docs/operations/deployment.md", "(docker|kubectl) ", "it needs Docker or Kubernetes; installation/deployment_test.py runs the files' settings"),
    Exemption("docs/operations/upgrading.md", ".*sudo ", "it changes the machine; installation/systemd_service.py runs it in a guest"),
    Exemption("docs/operations/kubernetes.md", "", "it needs Kubernetes; installation/kubernetes_guest.py and chart_test.py run them"),
    Exemption("docs/internals/inspecting.md", "", "inspect/inspect_test.py runs them on the fixed directory that their output shows"),
    Exemption("docs/guides/compatibility_suite.md", "(pip install|braid-compat) ", "it needs a package registry; side_by_side/pip_test.py runs them"),
    Exemption(r"docs/guides/testing.md#(Python|Node\.js)$", "", "they install the packages; installation/registry_packages_test.py runs them"),
    Exemption("docs/guides/migrating.md", "connect-mirror-maker.sh ", "it needs Apache Kafka; mirror/kafka_test.py runs it with the page's file"),
    Exemption("", "braid compare .*--kafka-home", "it warms up a JVM for minutes; compare/kafka_column_test.py runs a short form"),
    Exemption("", "braid compare .*--scaling", "it writes gigabytes to 100,000 partitions; compare/site_test.py runs a short form"),
    Exemption("", "braid compare .*--like", "it needs a cluster with traffic; compare/like_test.py runs it on one"),
)


@dataclasses.dataclass
class Block:
    """`output` is what the commands must print: the `text` block right after a shell block, or the rest of a `console` block."""

    place: str
    lines: list[str]
    output: str = ""

    def exemption(self, line: str) -> Exemption | None:
        return next((each for each in EXEMPTIONS if re.match(each.place, self.place) and re.match(each.command, line)), None)

    def shows(self, printed: str) -> bool:
        """Whether `printed` contains the block's output, in which "…" stands for any text within a line."""
        return re.search(".+".join(map(re.escape, self.output.split("…"))), printed) is not None

    def lines_to_run(self) -> list[str]:
        return [line for line in self.lines if not self.exemption(line)]


def pages() -> list[str]:
    return ["README.md", *sorted(str(path.relative_to(ROOT)) for path in ROOT.glob("docs/**/*.md"))]


def blocks(page: str) -> Iterator[Block]:
    """A line that ends with a backslash is joined with the next."""
    text, heading = (ROOT / page).read_text(), ""
    for found in BLOCK.finditer(text):
        heading = found["heading"] or heading
        if found["language"] not in SHELL_LANGUAGES:
            continue
        lines = [line.removeprefix(found["indent"]) for line in found["text"].replace("\\\n", "").splitlines()]
        if found["language"] == "console":
            output = "".join(f"{line}\n" for line in lines if not line.startswith("$ "))
            lines = [line.removeprefix("$ ") for line in lines if line.startswith("$ ")]
        else:
            following = BLOCK.match(text, found.end() + 1)
            output = following["text"] if following and following["language"] == "text" else ""
        yield Block(f"{page}#{heading}", lines, output)


def has_commands(page: str) -> bool:
    return any(line.strip() for block in blocks(page) for line in block.lines_to_run())
