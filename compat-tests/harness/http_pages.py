"""Requests to a broker's HTTP port, and its metrics page."""

import contextlib
import http.client
import re

from harness.broker import PATIENCE_SECONDS

ON = {"http.listener": "127.0.0.1:0"}
SAMPLE = re.compile(r'^([a-z_]\w*)(?:\{(.*)\})? (\S+)$')
LABEL = re.compile(r'(\w+)="((?:[^"\\]|\\.)*)"')


def http_port(broker):
    return int(re.search(r"monitoring at http://127\.0\.0\.1:(\d+)", broker.log()).group(1))


def get(broker, target, method="GET"):
    """Status and body."""
    connection = http.client.HTTPConnection("127.0.0.1", http_port(broker), timeout=PATIENCE_SECONDS)
    with contextlib.closing(connection):
        connection.request(method, target)
        answer = connection.getresponse()
        return answer.status, answer.read().decode()


class Page:
    """Samples of one page, by name and labels."""

    def __init__(self, text):
        self.types = dict(re.findall(r"^# TYPE (\S+) (\S+)$", text, re.MULTILINE))
        self.helps = dict(re.findall(r"^# HELP (\S+) (.*)$", text, re.MULTILINE))
        self.samples = {}
        self.labels = {}
        for line in text.splitlines():
            if line.startswith("#"):
                continue
            name, labels, value = SAMPLE.match(line).groups()
            pairs = tuple(LABEL.findall(labels or ""))
            assert (name, pairs) not in self.samples, f"twice: {line}"
            self.samples[name, pairs] = float(value)
            family = name if name in self.types else re.sub(r"_(bucket|sum|count)$", "", name)
            assert family in self.types, f"a sample without a type: {line}"
            self.labels.setdefault(family, set()).update(label for label, _ in pairs if label != "le")

    def value(self, metric_name, **labels):
        """Of the sample that has exactly these labels."""
        found = [value for (name, pairs), value in self.samples.items() if name == metric_name and dict(pairs) == labels]
        assert len(found) == 1, f"{metric_name} {labels}: {len(found)} samples"
        return found[0]

    def sum(self, metric_name, **labels):
        """Over all samples that have these labels among theirs."""
        return sum(value for (name, pairs), value in self.samples.items()
                   if name == metric_name and labels.items() <= dict(pairs).items())


def scrape(broker, target="/metrics"):
    status, text = get(broker, target)
    assert status == 200, (status, text)
    return Page(text)
