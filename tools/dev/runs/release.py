#!/usr/bin/env python3
"""Sets the version, runs the tests and measurements that are due, and builds the packages. The same command resumes after an interruption.

It makes two local commits: one sets the version, and one records the finished release. It never tags, pushes or uploads.
The exit code is 0 when the release is finished or --plan has printed what is left, and 1 otherwise.
"""

import argparse
import contextlib
import json
import re
import subprocess
import sys
from collections.abc import Sequence
from typing import Any

import full
import version_places
from builds import ROOT, build
from harness.revision import SOURCES, program_revision
from outcomes import close, say
from pool import interruptible
from release_plan import RELEASES, STAGES, Plan, git, releases, wall_seconds
from runner import Runner

# These follow the last edit, because the tests check the manual's figures and the packages contain it. The values are their usual seconds.
LAST_COMMANDS = {"test": 900, "package": 120}


def duration(seconds: int) -> str:
    minutes = round(seconds / 60)
    return f"{seconds} s" if seconds < 60 else f"{minutes} min" if minutes < 60 else f"{minutes // 60} h {minutes % 60:02} min"


def summary(plan: Plan) -> dict[str, Any]:
    is_finished = plan.version in releases()
    steps = [] if is_finished else plan.steps
    stages = {stage: wall_seconds([step for step in steps if step.stage == stage]) for stage in STAGES}
    last = {} if is_finished else {f"./dev {command}": seconds for command, seconds in LAST_COMMANDS.items()}
    return {"version": plan.version, "previous": plan.previous, "previous_commit": plan.previous_commit, "finished": is_finished,
            "files_to_set": list(version_places.edits(ROOT, plan.previous, plan.version)),
            "steps": [{"stage": step.stage, "command": step.command, "reason": step.reason, "seconds": step.seconds, "guessed": step.is_guess}
                      for step in steps],
            "by_hand": [] if is_finished else plan.by_hand, "to_review": [] if is_finished else plan.to_review,
            "deferred": [step.command for step in plan.deferred], "last_commands": last,
            "stage_seconds": stages, "seconds": sum(stages.values()) + sum(last.values()), "builds": sorted({step.part.preset for step in steps})}


def as_text(left: dict[str, Any]) -> str:
    version = left["version"]
    lines = [f"Braid {version}, after {left['previous']} ({left['previous_commit']})"]
    if left["files_to_set"]:
        lines += ["", "version: set and commit it in", *(f"  {path}" for path in left["files_to_set"])]
    for stage, seconds in left["stage_seconds"].items():
        if steps := [step for step in left["steps"] if step["stage"] == stage]:
            lines += ["", f"{stage}: {len(steps)} due, about {duration(seconds)}"]
            lines += [f"{'?' * step['guessed'] + duration(step['seconds']):>13}  {step['command']:46}  {step['reason']}" for step in steps]
    for title, items in (("by hand", left["by_hand"]), ("to review", left["to_review"]), ("deferred", left["deferred"]), ("last", left["last_commands"])):
        lines += ["", f"{title}:", *(f"  {item}" for item in items)] if items else []
    if left["finished"]:
        return "\n".join([*lines, "", "The release is finished. Nothing was tagged or pushed; this publishes it:",
                          f"  git tag v{version} {git('log', '-1', '--format=%h', '--', RELEASES)} && git push origin HEAD v{version}"])
    builds = f", plus the builds ({', '.join(left['builds'])})" if left["builds"] else ""
    return "\n".join([*lines, "", f"About {duration(left['seconds'])} are left{builds}. A step's time adds up its overlapping tests; ? marks a guess."])


def commit(subject: str, body: str, texts: dict[str, str]) -> None:
    """If git fails, the files get their old text back, so that the next run begins at the same place."""
    old = {path: (ROOT / path).read_text() for path in texts}
    try:
        for path, text in texts.items():
            (ROOT / path).write_text(text)
        git("commit", "--message", subject, "--message", body, "--", *texts)
    except BaseException:
        for path, text in old.items():
            (ROOT / path).write_text(text)
        raise
    say(f'committed "{subject}": {", ".join(texts)}')


def is_committed(what_next: str) -> bool:
    if changes := git("status", "--porcelain"):
        say(f"review and commit these changes, and run the command again to {what_next}:\n{changes}")
    return not changes


def run_steps(plan: Plan) -> None:
    """A failure does not stop the other steps, because their results stay valid after its fix."""
    runner, failures = Runner(reuse=True), []
    if failure := build("release"):
        failures.append(failure)
    else:
        for stage in STAGES:
            due = sorted((step.part for step in plan.steps if step.stage == stage), key=lambda part: (part.preset != "release", part.preset))
            failures += full.run_parts(due, runner, program_revision())
    with contextlib.redirect_stdout(sys.stderr):
        close(runner.outcomes() + failures)


def finish(plan: Plan) -> None:
    tested = git("rev-parse", "--short=12", "HEAD")
    for command in LAST_COMMANDS:
        if subprocess.run([ROOT / "dev", command], stdout=sys.stderr, check=False).returncode != 0:
            say(f"./dev {command} failed")
            return
    if git("rev-parse", "--short=12", "HEAD") != tested or not is_committed("finish the release"):
        say("the tree changed during the last commands; run the release again")
        return
    row = [plan.version, tested, "; ".join(step.command.split('"')[1] for step in plan.deferred)]
    commit(f"Release {plan.version}", "Its tests have passed, and the next release needs newer results than this commit's.",
           {RELEASES: (ROOT / RELEASES).read_text() + "\t".join(row).rstrip() + "\n"})


def advance(plan: Plan, defers_rotation: bool) -> None:
    """Goes as far as it can."""
    if edits := version_places.edits(ROOT, plan.previous, plan.version):
        if not is_committed("set the version"):
            return
        commit(f"Set the version to {plan.version}", "The tests and measurements of the release run on this commit or a later one.", edits)
        plan = Plan(plan.version, plan.previous, defers_rotation)
    if not plan.version_commit:
        say("commit the version in CMakeLists.txt first")
        return
    if plan.steps:
        if changes := git("status", "--porcelain", "--", *SOURCES):
            say(f"commit the changes to the sources first, because a result counts only for a commit:\n{changes}")
            return
        say(as_text(summary(plan)))
        run_steps(plan)
        plan = Plan(plan.version, plan.previous, defers_rotation)
    if plan.steps or plan.by_hand:
        say(f"{plan.version} cannot be released yet")
    elif is_committed("finish the release"):
        finish(plan)


def main(arguments: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(prog="./dev release", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter, allow_abbrev=False)
    parser.add_argument("version", metavar="VERSION", help="such as 1.2.0")
    parser.add_argument("--plan", action="store_true", help="change nothing; only show what is left, and about how long it takes")
    parser.add_argument("--defer-rotation", action="store_true",
                        help="leave out the rotation, except the suites, the long soak and parts that have failed since the previous release; "
                             "releases.tsv records what was left out")
    parser.add_argument("--format", choices=("text", "json"), default="text")
    options = parser.parse_args(arguments)
    version = options.version
    try:
        previous = next((each for each in reversed(releases()) if each != version), version)
        if not re.fullmatch(version_places.NUMBER, version) or [*map(int, version.split("."))] <= [*map(int, previous.split("."))]:
            parser.error(f"VERSION must be three numbers, and later than {previous}")
        if (current := version_places.current(ROOT)) not in (version, *releases()):
            parser.error(f"the release of {current} is not finished. To give it another version, which repeats all tests, revert the commit that set it")
        if version in releases() and not options.plan:
            say(f"{version} is already released")
        if not options.plan and version not in releases():
            advance(Plan(version, previous, options.defer_rotation), options.defer_rotation)
        left = summary(Plan(version, previous, options.defer_rotation))
    except subprocess.CalledProcessError as error:
        sys.exit(f"dev: `{' '.join(map(str, error.cmd))}` failed; a release needs the whole history and a git identity:\n{error.stderr}")
    except (OSError, ValueError) as error:
        sys.exit(f"dev: {error}")
    print(json.dumps(left) if options.format == "json" else as_text(left))
    return 0 if options.plan or left["finished"] else 1


if __name__ == "__main__":
    sys.exit(interruptible(lambda: main(sys.argv[1:])))
