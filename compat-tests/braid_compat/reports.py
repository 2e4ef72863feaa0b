"""The result of a run as text, JSON, JUnit XML and a page that needs no other file. A broker's strings are escaped in all of them."""

import collections
import dataclasses
import html
import json
import pathlib
import re
from collections.abc import Iterable, Iterator
from typing import Any
from xml.etree import ElementTree

from braid_compat.limits import FINDINGS_MAX
from braid_compat.protocol.errors import name_of
from braid_compat.results import CORE, DIFFERS, FEATURES, HARMLESS, NOT_RUN, SAME, UNSUPPORTED, FieldDifference, Finding, Result, Run, verdict_of

COLUMNS = (SAME, HARMLESS, DIFFERS, UNSUPPORTED, NOT_RUN)
VALUE_LENGTH_MAX = 200  # in a line of text; the files have the whole responses
STYLESHEET = pathlib.Path(__file__).with_name("report.css")
OWN_STYLE = """
.card { overflow-x: auto; }
.text :is(th, td) { text-align: left; vertical-align: top; overflow-wrap: anywhere; }
.fails { background: #d9a40033; }
.sides { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(300px, 100%), 1fr)); gap: 0 12px; }
.sides pre { max-height: 30em; margin-top: 0; overflow-y: auto; font-size: 12px; }
"""
LEGEND = ("Names are shown without the run's prefix. Ids are numbered in their order of appearance, and text in parentheses stands for a value that varies "
          "between runs. A later difference in a scenario may be a consequence of the first.")


def headline(run: Run) -> str:
    parts = [f"core {verdict_of(core)}"] if (core := run.of_level(CORE)) else []
    parts += [f"{name} {verdict_of(own)}" for name, own in run.features(FEATURES).items()]
    return f"{run.target}: " + "; ".join(parts)


def printable(text: str) -> str:
    return "".join(each if each.isprintable() or each == "\n" else ascii(each)[1:-1] for each in text)


def _short(value: Any, field: str = "") -> str:
    if field.endswith("error_code") and isinstance(value, int):
        return f"{value} ({name_of(value)})"
    text = re.sub(r"(.)\1{30,}", r"\1\1…", json.dumps(value, ensure_ascii=False))
    return text if len(text) <= VALUE_LENGTH_MAX else f"{text[:VALUE_LENGTH_MAX]}…"


def _rank(difference: FieldDifference) -> tuple[bool, bool]:
    return not difference.fails, difference.verdict == HARMLESS


def _ordered(finding: Finding) -> list[FieldDifference]:
    """An error code explains the other fields."""
    return sorted(finding.differences, key=lambda each: (_rank(each), not each.field.endswith("error_code")))


def _findings(result: Result) -> list[Finding]:
    """The most serious first, and among those the earliest."""
    return sorted(result.findings, key=lambda finding: min(map(_rank, finding.differences)))[:FINDINGS_MAX]


def _note(difference: FieldDifference) -> str:
    return f"known: {difference.known}" if difference.known else difference.reason


def verdict_text(result: Result) -> str:
    return result.verdict + (" (known)" if result.verdict in (DIFFERS, UNSUPPORTED) and not result.fails else "")


def finding_lines(finding: Finding, count: int = 3) -> Iterator[str]:
    yield f"step {finding.step}, {finding.api} v{finding.version} {_short(finding.request)}"
    ordered = _ordered(finding)
    for each in [each for each in ordered if _rank(each) == _rank(ordered[0])][:count]:
        yield f"  {each.field or 'response'}: Kafka {_short(each.kafka, each.field)}, broker {_short(each.broker, each.field)}" + (
            f" ({_note(each)})" if _note(each) else "")


def _counts(results: list[Result]) -> list[int]:
    return [sum(each.verdict == verdict for each in results) for verdict in COLUMNS]


def as_text(run: Run) -> str:
    known = collections.Counter((each.verdict, min(each.differences(), key=_rank).known)
                                for each in run.results if each.verdict in (DIFFERS, UNSUPPORTED) and not each.fails)
    lines = [f"{verdict}, known ({count}): {reason}" for (verdict, reason), count in known.items()]
    for result in (each for each in run.results if each.fails):
        lines += [f"{result.verdict}: {result.scenario}", *(f"  {line}" for line in finding_lines(_findings(result)[0]))]
    obstacles = collections.Counter(each.obstacle for each in run.results if each.verdict == NOT_RUN)
    lines += [f"not run ({count}): {reason}" for reason, count in obstacles.most_common()]
    width = max(map(len, run.features()))
    lines += [*[""] * bool(lines), "  ".join(["feature".ljust(width), *COLUMNS])]
    for feature, results in (*run.features().items(), ("all", run.results)):
        cells = (str(count or "-").rjust(len(column)) for count, column in zip(_counts(results), COLUMNS))
        lines.append("  ".join([feature.ljust(width), *cells]))
    return printable("\n".join([*lines, "", *run.notices, headline(run)]))


def as_json(run: Run) -> dict[str, Any]:
    scenarios = [{**dataclasses.asdict(dataclasses.replace(each, findings=_findings(each))), "verdict": each.verdict, "fails": each.fails}
                 for each in run.results]
    return {"target": run.target, "prefix": run.prefix, "seconds": round(run.seconds, 1), "summary": headline(run), "notices": run.notices,
            "features": {feature: dict(zip(COLUMNS, _counts(results))) for feature, results in run.features().items()}, "scenarios": scenarios}


def as_junit(run: Run) -> bytes:
    """A scenario fails if it affects the exit code. One that did not run, or has only known differences, is skipped."""
    root = ElementTree.Element("testsuites", name="braid compat", time=f"{run.seconds:.1f}")
    for feature, results in run.features().items():
        suite = ElementTree.SubElement(root, "testsuite", name=feature, tests=str(len(results)), errors="0")
        for result in results:
            case = ElementTree.SubElement(suite, "testcase", classname=feature, name=result.scenario, time=str(result.seconds))
            details = printable("\n".join(line for finding in _findings(result) for line in finding_lines(finding)))
            if result.verdict not in (SAME, HARMLESS):
                message = printable(": ".join(filter(None, (verdict_text(result), result.obstacle))))
                ElementTree.SubElement(case, "failure" if result.fails else "skipped", message=message).text = details
            elif details:
                ElementTree.SubElement(case, "system-out").text = details
        suite.attrib |= {name: str(len(suite.findall(f"*/{tag}"))) for name, tag in (("failures", "failure"), ("skipped", "skipped"))}
    return bytes(ElementTree.tostring(root, encoding="utf-8", xml_declaration=True))


def _element(tag: str, text: object, attributes: str = "") -> str:
    return f"<{tag}{attributes}>{html.escape(printable(str(text)))}</{tag}>"


def _table(head: Iterable[str], rows: Iterable[tuple[bool, list[Any]]], style: str = "") -> str:
    body = "\n".join(f'<tr class="{"fails" * fails}">{_element("th", first)}{"".join(_element("td", cell) for cell in others)}</tr>'
                     for fails, (first, *others) in rows)
    return f'<table class="{style}"><thead><tr>{"".join(_element("th", cell) for cell in head)}</tr></thead><tbody>\n{body}</tbody></table>'


def _finding_html(finding: Finding) -> str:
    rows = ((each.fails, [each.field or "response", _short(each.kafka, each.field), _short(each.broker, each.field), each.verdict, _note(each)])
            for each in _ordered(finding))
    sides = "".join(f"<div>{_element('p', title)}{_element('pre', json.dumps(value, indent=1, ensure_ascii=False, sort_keys=True))}</div>"
                    for title, value in (("Request", finding.request), ("Kafka 4.4", finding.kafka), ("This broker", finding.broker)))
    return "\n".join([_element("h3", f"Step {finding.step}: {finding.api} v{finding.version}"),
                      _table(("field", "Kafka 4.4", "this broker", "verdict", "reason"), rows, "text"),
                      *(_element("p", f"The broker's message: {message}", ' class="muted"') for message in dict.fromkeys(finding.messages[:3])),
                      f'<details><summary>The request and both responses</summary><div class="sides">{sides}</div></details>'])


def _scenario_row(result: Result) -> tuple[bool, list[Any]]:
    notes = [result.obstacle, *(f"{count} left out: {reason}" for reason, count in result.left_out.items())]
    return result.fails, [result.feature, result.scenario, verdict_text(result), result.compared, "; ".join(filter(None, notes))]


def as_html(run: Run) -> str:
    muted = ' class="muted"'
    features = ((any(each.fails for each in results), [feature, *_counts(results)]) for feature, results in (*run.features().items(), ("all", run.results)))
    differing = sorted((each for each in run.results if each.findings), key=lambda each: min(map(_rank, each.differences())))
    return "\n".join([
        '<!doctype html>\n<html lang="en">\n<head>\n<meta charset="utf-8">\n<meta name="viewport" content="width=device-width, initial-scale=1">',
        """<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">""",
        f"<title>Compatibility with Apache Kafka</title>\n<style>{STYLESHEET.read_text(encoding='utf-8')}{OWN_STYLE}</style>\n</head>\n<body>",
        '<header><p class="eyebrow">braid compat</p><h1>Does this broker respond as Apache Kafka does?</h1>',
        _element("p", f"{run.target} · {sum(each.compared for each in run.results):,} responses compared · {run.seconds:.0f} s", muted),
        '<nav aria-label="Sections"><a href="#features">Features</a> <a href="#differences">Differences</a> <a href="#scenarios">Scenarios</a></nav>',
        '</header>\n<main><section id="recommendation" class="card commitlog"><h2>Result</h2>', _element("p", headline(run), ' class="choice"'), "</section>",
        *(_element("p", notice, ' class="notice"') for notice in run.notices),
        '<section id="features"><h2>Scenarios by feature</h2><div class="card">', _table(("feature", *COLUMNS), features), "</div></section>",
        '<section id="differences"><h2>Differences</h2>', _element("p", LEGEND if differing else "There are none.", muted),
        *(f'<details class="card">{_element("summary", f"{verdict_text(each)}: {each.scenario}")}{"".join(map(_finding_html, _findings(each)))}</details>'
          for each in differing),
        '</section><section id="scenarios"><h2>All scenarios</h2><div class="card">',
        _table(("feature", "scenario", "verdict", "responses compared", "notes"), map(_scenario_row, run.results), "text"),
        "</div></section>\n</main>\n</body>\n</html>\n"])


def write(run: Run, folder: pathlib.Path) -> None:
    (folder / "results.json").write_text(json.dumps(as_json(run), indent=1) + "\n")
    (folder / "junit.xml").write_bytes(as_junit(run))
    (folder / "report.html").write_text(as_html(run), encoding="utf-8")
