"""A run for other programs: as JSON, and as JUnit XML."""

from __future__ import annotations

import dataclasses
from typing import Any
from xml.etree import ElementTree

from braid_compat import __version__
from braid_compat.reports.text import detail_lines
from braid_compat.reports.wording import counts, ordered_findings, printable, summary, verdict_text
from braid_compat.results import CORE, FEATURES, HARMLESS, NOT_RUN, SAME, STRICT, Result, Run


def as_json(run: Run) -> dict[str, Any]:
    scenarios = [{**dataclasses.asdict(dataclasses.replace(each, findings=ordered_findings(each))), "verdict": each.verdict, "fails": each.fails}
                 for each in run.results]
    verdicts = {"core": run.core_verdict, "core_parts": run.verdicts(CORE), "features": run.verdicts(FEATURES),
                "detailed_features": run.detailed_verdicts(FEATURES), "strict": counts(run.of_level(STRICT))}
    return {"summary": summary(run), "label": run.label, "suite_version": __version__, "date": run.date, "target": run.target, "prefix": run.prefix,
            "seconds": round(run.seconds, 1), "is_selection": run.is_selection, "mode": run.mode, "problem": run.problem, "verdicts": verdicts,
            "notices": run.notices, "features": {feature: counts(results) for feature, results in run.features().items()}, "scenarios": scenarios}


def _add_case(suite: ElementTree.Element, result: Result) -> None:
    case = ElementTree.SubElement(suite, "testcase", classname=result.feature, name=result.scenario, time=str(result.seconds))
    details = "\n".join(detail_lines(result, ordered_findings(result)))
    if result.verdict not in (SAME, HARMLESS):
        tag = "failure" if result.fails else "error" if (result.level, result.verdict) == (CORE, NOT_RUN) else "skipped"
        verdict = verdict_text(result) + " (for information)" * (result.differs and result.is_informational)
        ElementTree.SubElement(case, tag, message=printable(": ".join(filter(None, (verdict, result.absence or result.obstacle))))).text = details
    elif result.is_effect_unseen:
        ElementTree.SubElement(case, "skipped", message=printable(f"{verdict_text(result)}: {'; '.join(result.left_out)}"))
    elif details:
        ElementTree.SubElement(case, "system-out").text = details


def as_junit(run: Run) -> bytes:
    """It has a failure or an error exactly if the exit code is not 0. The other scenarios that differ, are not supported, did not run
    or did not see their feature's effect are skipped."""
    root = ElementTree.Element("testsuites", name="braid compat", time=f"{run.seconds:.1f}")
    for feature, results in run.features().items():
        suite = ElementTree.SubElement(root, "testsuite", name=feature)
        for result in results:
            _add_case(suite, result)
    if run.problem:
        case = ElementTree.SubElement(ElementTree.SubElement(root, "testsuite", name="run"), "testcase", classname="run", name="the run is complete")
        ElementTree.SubElement(case, "error", message=run.problem).text = "\n".join(map(printable, run.notices))
    for suite in root:
        paths = {"tests": "testcase", "failures": "*/failure", "errors": "*/error", "skipped": "*/skipped"}
        suite.attrib |= {name: str(len(suite.findall(path))) for name, path in paths.items()}
    return bytes(ElementTree.tostring(root, encoding="utf-8", xml_declaration=True))
