"""The Helm chart, the programs that test it, and the commands of its guide."""

import pathlib
import re
import subprocess
from typing import Any

import yaml

from harness import fetched

ROOT = pathlib.Path(__file__).resolve().parents[2]
CHART = ROOT / "packaging/kubernetes/chart"
GUIDE = ROOT / "docs/operations/kubernetes.md"
SCRIPTS = ROOT / "compat-tests/installation/kubernetes"
RELEASE_0_4_0, RELEASE_0_5_0 = "fab5cb60", "b689b7fa"
PACKAGES = {"kubernetes-helm=4.2.0": ("helm",), "kubernetes-client=1.34.3": ("kubectl",), "coredns=1.8.4": ("coredns",),
            "kubernetes-server=1.34.3": ("kube-apiserver", "kube-controller-manager", "kube-scheduler", "kube-proxy", "kubelet")}
Objects = dict[tuple[str, str], Any]


def program(name: str) -> pathlib.Path:
    package = next(package for package, names in PACKAGES.items() if name in names)
    return pathlib.Path(fetched.conda_prefix(package), "bin", name)


def by_kind_and_name(manifest: str) -> Objects:
    return {(each["kind"], each["metadata"]["name"]): each for each in yaml.load_all(manifest, yaml.CSafeLoader) if each}


def render(values: dict[str, Any], release: str = "braid", namespace: str = "shop") -> Objects:
    """Raises ValueError with Helm's message if the values are refused."""
    ended = subprocess.run([program("helm"), "template", release, CHART, "--namespace", namespace, "--values", "-"], input=yaml.dump(values),
                           capture_output=True, text=True, check=False)
    if ended.returncode != 0:
        raise ValueError(ended.stderr)
    return by_kind_and_name(ended.stdout)


def manifest_of_0_4_0() -> str:
    return subprocess.run(["git", "show", f"{RELEASE_0_4_0}:packaging/kubernetes/braid.yaml"], cwd=ROOT, stdout=subprocess.PIPE, text=True, check=True).stdout


def chart_of_0_5_0(folder: pathlib.Path) -> pathlib.Path:
    archive = subprocess.run(["git", "archive", RELEASE_0_5_0, "packaging/kubernetes", "packaging/monitoring"], cwd=ROOT, stdout=subprocess.PIPE, check=True)
    subprocess.run(["tar", "--extract", "--directory", folder], input=archive.stdout, check=True)
    return folder / "packaging/kubernetes/chart"


def guide_blocks(language: str, page: pathlib.Path = GUIDE, with_docker: bool = False) -> dict[str, str]:
    """The code blocks by the anchor of their section. A section's second block has the suffix -2. By default, those that need Docker are left out."""
    blocks = {}
    for section in page.read_text().split("\n## ")[1:]:
        anchor = section.partition("\n")[0].lower().replace(" ", "-")
        found = [block for block in re.findall(f"```{language}\n(.*?)```", section, re.DOTALL) if with_docker or not block.startswith("docker ")]
        blocks |= {f"{anchor}-{number}" if number > 1 else anchor: block for number, block in enumerate(found, 1)}
    return blocks
