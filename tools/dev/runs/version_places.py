"""The places that state Braid's version. release_test.py looks for any that is missing here."""

import pathlib
import re

NUMBER = r"(?:0|[1-9]\d*)\.(?:0|[1-9]\d*)\.(?:0|[1-9]\d*)"
# By file, a regular expression for the text before the version.
PLACES = {"CMakeLists.txt": r"^project\(braid VERSION ",
          "compat-tests/braid_compat/__init__.py": r'^__version__ = "',
          "packaging/kubernetes/chart/Chart.yaml": r"^(?:version|appVersion): ",
          "packaging/kubernetes/braid.yaml": r"\bbraid:",  # as the chart renders it, which installation/chart_test.py checks
          "docs/operations/kubernetes.md": r"\bbraid:"}
NOTES = "docs/operations/upgrading.md"


def current(root: pathlib.Path) -> str:
    return str(re.findall(f"(?m){PLACES['CMakeLists.txt']}({NUMBER})", (root / "CMakeLists.txt").read_text())[0])


def edits(root: pathlib.Path, previous: str, version: str) -> dict[str, str]:
    """The new text of each file that must change. The notes "After PREVIOUS" become those of this version, and links follow them."""
    texts = {page.relative_to(root).as_posix(): page.read_text() for page in (root / "README.md", *root.glob("docs/**/*.md"))}
    texts |= {path: (root / path).read_text() for path in PLACES}
    new = {path: text.replace(f"#after-{previous.replace('.', '')})", f"#{version.replace('.', '')})") for path, text in texts.items()}
    new[NOTES] = new[NOTES].replace(f"## After {previous}\n", f"## {version}\n").replace(f"| after {previous} |", f"| {version} |")
    for path, before in PLACES.items():
        new[path], count = re.subn(f"(?m)({before}){NUMBER}", rf"\g<1>{version}", new[path])
        if not count:
            raise ValueError(f"{path} no longer states the version where version_places.py expects it")
    return {path: text for path, text in new.items() if text != texts[path]}
