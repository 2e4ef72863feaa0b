"""The table in docs/guides/compose.md has the variables that the image's entry script and the broker read, besides those of keys."""

import pathlib
import re
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
ENTRY = (ROOT / "packaging/docker-run").read_text()
# The broker recognises these by rules of their own, not by its list.
UNLISTED = {"CLUSTER_ID", "KAFKA_OPTS", "KAFKA_TLS_NAME_CLIENT_AUTH"}


def documented() -> set[str]:
    section = (ROOT / "docs/guides/compose.md").read_text().partition("## Variables\n")[2].partition("\n## ")[0]
    return {name for cell in re.findall(r"(?m)^\| (`.*?) \|", section) for name in re.findall(r"`([A-Z_]+)`", cell)}


def read_by_the_broker() -> set[str]:
    """The table has one sentence for all that are another variable's name followed by _FILE."""
    listed, = re.findall(r"(?s)kImageVariableNames = (.*?);", (ROOT / "broker/config/image_variables.cc").read_text())
    names = {"KAFKA_" + name.upper().replace(".", "_") for name in re.findall(r'"([a-z.]+)"', listed)}
    return names - {f"{name}_FILE" for name in names}


def read_by_the_entry_script() -> set[str]:
    return {*re.findall(r"(?m)^run_command (\w+)", ENTRY), *re.findall(r"\$\{((?:BRAID|CUSTOM|KAFKA_CREATE)_\w+)", ENTRY)}


class ImageVariables(unittest.TestCase):
    def test_the_guide_lists_exactly_those_that_the_image_reads(self) -> None:
        self.assertEqual(documented(), read_by_the_broker() | read_by_the_entry_script() | UNLISTED)


if __name__ == "__main__":
    unittest.main()
