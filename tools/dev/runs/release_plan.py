"""What a release still needs. It follows from the tracked results and the history alone, so there is no other state to lose in an interruption."""

import dataclasses
import json
import re
import subprocess
from collections.abc import Iterable, Iterator, Mapping

import parts
import results_file
import version_places
from builds import ROOT
from parts import Part
from pool import JOBS_MIN

RELEASES = "tools/dev/runs/releases.tsv"
PICTURE = "docs/images/explorer.png"
# New figures come last, because tests fail until the pages that quote them are updated.
TESTS, SUITES, ROTATION, FIGURES = STAGES = ("tests", "suites", "rotation", "figures")
TESTED = {parts.LONG_SOAK: parts.ROTATION[parts.LONG_SOAK], **parts.FULL}  # on the version's commit, or later
BROKER_SOURCES = ("broker", "protocol", "storage", ":!*_test.*", ":!*.md")
PUBLISHED = "published: "  # begins the title of a part that measures figures
FIGURE_BLOCK = re.compile(r"<!-- [\w ]+ \./dev ([^:]+): begin -->(.*?)<!-- [^:]+: end -->", re.DOTALL)
NAMED_COMMIT = re.compile(r"\b(?:commit|revision) ([0-9a-f]{7,40})\b|\| ([0-9a-f]{12})\+? \|$", re.MULTILINE)
# For a command that has not been timed yet.
GUESSED_SECONDS = {"bench": 300, "compare": 1800, "conformance": 900, "failures": 2700}
OTHER_GUESSED_SECONDS = 300


def git(*arguments: str) -> str:
    return subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True, text=True, check=True).stdout.rstrip()


def releases() -> dict[str, str]:
    """The commit of each finished release, oldest first. A row that is not committed may be left from an interruption."""
    return {line.split("\t")[0]: line.split("\t")[1] for line in git("show", f"HEAD:{RELEASES}").splitlines()[1:]}


@dataclasses.dataclass(frozen=True)
class Period:
    """The commits whose results are recent enough."""

    begin: str  # for messages
    commits: list[str]

    def objection(self, commits: Iterable[str]) -> str:
        """Empty if they are all recent."""
        old = sorted({each for each in commits if not any(commit.startswith(each.rstrip("+")) for commit in self.commits)})
        return f"{', '.join(old)} {'predates' if len(old) == 1 else 'predate'} {self.begin}" if old else ""


@dataclasses.dataclass(frozen=True)
class Step:
    stage: str
    command: str  # does the same by hand
    reason: str  # why it is due
    seconds: int  # of its last pass, summed over its tests
    is_guess: bool
    part: Part


def wall_seconds(steps: list[Step]) -> int:
    """Without the builds. Jobs that need not run alone overlap."""
    shared = [step for step in steps if not (step.part.job and step.part.job.alone)]
    longest = max((step.seconds for step in shared if step.part.job), default=0)
    return sum(step.seconds for step in steps if step not in shared) + max(longest, sum(step.seconds for step in shared) // JOBS_MIN)


def named_commits(text: str) -> list[str]:
    return [in_text or in_table for in_text, in_table in NAMED_COMMIT.findall(text)]


class Plan:
    """`steps` can be run, and `by_hand` needs an editor. A release is ready when both are empty."""

    def __init__(self, version: str, previous: str, defers_rotation: bool) -> None:
        self.version, self.previous, self.previous_commit = version, previous, releases()[previous]
        self.rows = results_file.rows_of(results_file.PATH.read_text())
        self.pages = {page.relative_to(ROOT).as_posix(): page.read_text() for page in (ROOT / "README.md", *sorted(ROOT.glob("docs/**/*.md")))}
        self.since_release = Period(f"the release of {previous}", git("rev-list", f"{self.previous_commit}..HEAD").split())
        self.version_commit = git("log", "-1", "--format=%H", f"-Sproject(braid VERSION {version} ", f"{self.previous_commit}..HEAD", "--", "CMakeLists.txt")
        self.since_version = Period(f"the version {version}", git("rev-list", f"{self.version_commit}^..HEAD").split() if self.version_commit else [])
        due = [step for step in (*self.tests(), *self.suites(), *self.rotation(), *self.figures()) if step.reason]
        self.deferred = [step for step in due if defers_rotation and step.stage == ROTATION and not self.has_failed(step.part)]
        self.steps = [step for step in due if step not in self.deferred]
        self.by_hand = list(self.edits_by_hand())
        self.to_review = list(self.limits_of_passes())

    def has_failed(self, part: Part) -> bool:
        row = self.rows.get(part.title)
        return row is not None and "failed" in row.result and not self.since_release.objection([row.commit])

    def objection_to_result(self, part: Part, period: Period) -> str:
        if not (row := self.rows.get(part.title)):
            return "it has no result"
        if objection := period.objection([row.commit]):
            return objection
        if "failed" in row.result or "passed" not in row.result:
            return f"its result is: {row.result}"
        return "it ran with uncommitted changes to the sources" if row.commit.endswith("+") else ""

    def step(self, stage: str, command: str, part: Part, reason: str) -> Step:
        row = self.rows.get(part.title)
        if row and "passed" in row.result:
            return Step(stage, command, reason, int(row.seconds), False, part)
        return Step(stage, command, reason, int(part.job and part.job.expected_seconds or OTHER_GUESSED_SECONDS), True, part)

    def steps_of(self, stage: str, chosen: Mapping[str, Part], period: Period) -> Iterator[Step]:
        return (self.step(stage, f'./dev full "{name}"', part, self.objection_to_result(part, period)) for name, part in chosen.items())

    def tests(self) -> Iterator[Step]:
        return self.steps_of(TESTS, TESTED, self.since_version)

    def suites(self) -> Iterator[Step]:
        """One run serves both a suite's row in results.tsv and the table in compatibility.md."""
        table = [line.split("\t") for line in (ROOT / "compat-tests/suites/braid.tsv").read_text().splitlines()]
        for name in parts.SUITES:
            part = parts.with_new_seeds(parts.suites(parts.ROTATION[f"suite {name}"].title, "--publish", name))
            published = self.since_release.objection(row[3] for row in table if row[0] == name and row[3])
            reason = f"docs/reference/compatibility.md: {published}" if published else self.objection_to_result(part, self.since_release)
            yield self.step(SUITES, f"./dev compat --publish {name}", part, reason)
        yield from self.steps_of(SUITES, {name: parts.ROTATION[name] for name in parts.OTHER_SUITES}, self.since_release)

    def rotation(self) -> Iterator[Step]:
        earlier = {parts.LONG_SOAK, *parts.OTHER_SUITES, *(f"suite {name}" for name in parts.SUITES)}
        return self.steps_of(ROTATION, {name: part for name, part in parts.ROTATION.items() if name not in earlier}, self.since_release)

    def objection_to_block(self, text: str) -> str:
        if "**Incomplete:**" in text:
            return "its measurement did not finish"
        if commits := named_commits(text):
            return self.since_release.objection(commits)
        return "" if f"Braid {self.version}" in text else f"it names neither a commit nor Braid {self.version}"

    def figures(self) -> Iterator[Step]:
        """Each generated block of the manual names the command that measures it. A block that names no commit summarises those that do."""
        blocks: dict[str, list[tuple[str, str]]] = {}
        for path, page in self.pages.items():
            for command, text in FIGURE_BLOCK.findall(page):
                blocks.setdefault(command if "publish" in command else f"{command} --publish", []).append((path, text))
        blocks.pop("compat --publish", None)  # see suites()
        for command, places in blocks.items():
            dated = [(path, text) for path, text in places if named_commits(text)] or places
            found = [f"{path}: {objection}" for path, text in dated if (objection := self.objection_to_block(text))]
            words = command.split()
            if words[0] == "failures":  # it records each failure by itself, so only the old ones run
                recorded = json.loads((ROOT / "compat-tests/partial_failures/braid.json").read_text())
                words += [name for name, result in recorded.items() if self.objection_to_block(result["conditions"])]
            part = parts.with_new_seeds(parts.lasting(GUESSED_SECONDS.get(words[0], 0), parts.dev(f"{PUBLISHED}./dev {command}", *words)))
            yield self.step(FIGURES, " ".join(["./dev", *words]), part, "; ".join(dict.fromkeys(found)) or ("its last run failed" * self.has_failed(part)))
        part = parts.with_new_seeds(parts.lasting(20, parts.script(f"{PUBLISHED}the explorer's picture", "explorer/screenshot.py")))
        is_renewed = self.version_commit and git("diff", "--name-only", self.version_commit, "--", PICTURE)
        yield self.step(FIGURES, "compat-tests/explorer/screenshot.py", part, "" if is_renewed else f"{PICTURE} shows an earlier version")

    def limits_of_passes(self) -> Iterator[str]:
        """These do not hold up a release, because only a reader can judge them."""
        passes = {name: self.rows[part.title] for name, part in TESTED.items() if not self.objection_to_result(part, self.since_version)}
        yield from (f"{name}: {row.result}" for name, row in passes.items() if "not run" in row.result)
        if passes and (fix := git("log", "-1", "--format=%h", "--abbrev=12", f"{self.version_commit}..HEAD", "--", *BROKER_SOURCES)):
            since_fix = Period(fix, git("rev-list", f"{fix}^..HEAD").split())
            if earlier := [name for name, row in passes.items() if since_fix.objection([row.commit])]:
                yield f"{fix} changed the program after these passed; repeat those that it can affect: {'; '.join(earlier)}"

    def edits_by_hand(self) -> Iterator[str]:
        for path, page in self.pages.items():
            for number, line in enumerate(FIGURE_BLOCK.sub(lambda block: "\n" * block[0].count("\n"), page).splitlines(), 1):
                if objection := self.since_release.objection(named_commits(line)):
                    yield f"{path}:{number}: {objection}; update the figure, or remove it"
        if not re.search(f"(?m)^## ({re.escape(self.version)}|After {re.escape(self.previous)})$", self.pages[version_places.NOTES]):
            yield f'{version_places.NOTES}: add the section "{self.version}"'
        if (upgrade := f"rolling upgrade from {self.previous_commit[:8]}") not in parts.FULL:
            yield f'tools/dev/runs/parts.py: add the part "{upgrade}"'
