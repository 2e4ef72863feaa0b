"""report.html of a real run, in headless Chromium."""

import re
import shutil
import sys
import unittest

from compare_test import SCALING, CompareTest
from harness.broker import Broker
from harness.records_on_the_wire import record_batch
from like_test import fill

MARKUP = "</script><b id=injected>{style}<!--"


class Report(CompareTest):
    def open_report(self, width=390):
        from selenium import webdriver
        from selenium.webdriver.chrome.service import Service

        options = webdriver.ChromeOptions()
        for argument in ("--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-proxy-server",
                         "--host-resolver-rules=MAP * ~NOTFOUND"):
            options.add_argument(argument)
        options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
        browser = self.enterContext(webdriver.Chrome(service=Service(shutil.which("chromedriver")), options=options))
        browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {"width": width, "height": 844, "deviceScaleFactor": 1, "mobile": False})
        browser.get((self.out / "report.html").as_uri())
        return browser

    def test_it_shows_the_results_and_the_failures_offline(self):
        _, results = self.compare("--partitions", "1,3", "--rounds", "2", "--cases", "durable,tail", "--topic-config", "max.message.bytes=5000",
                                  "--override", f"broker.rack={MARKUP}", status=1)
        browser = self.open_report()

        def texts(selector):
            return browser.execute_script("return [...document.querySelectorAll(arguments[0])].map((node) => node.textContent)", selector)

        self.assertEqual(browser.get_log("browser"), [])
        self.assertEqual(browser.execute_script("return performance.getEntriesByType('resource')"), [])
        self.assertEqual(texts("main > section:first-of-type thead th"), ["", "shared log", "log per partition", "hybrid", "winner"])
        self.assertEqual(texts("#answer td strong"), [row["verdict"]["text"] for row in results["answer"]["rows"]])
        self.assertEqual(texts("#answer .choice"), [results["recommendation"]["statements"][0]["text"]])
        self.assertEqual(texts("details[open]"), [])
        browser.execute_script("document.querySelectorAll('details').forEach((each) => { each.open = true; })")
        shown = [metric for metric in results["metrics"] if metric["kind"] == "result"]
        for metric in shown:
            self.assertEqual(len(texts(f"#{metric['id']} tr.cause")), len(metric["causes"]) * len(metric["rows"]))
            drawn = browser.execute_script("return Chart.getChart(document.querySelector(arguments[0])).data.datasets.map((set) => [...set.data])",
                                           f"#{metric['id']} canvas")
            self.assertEqual(drawn, [[row["cells"][broker].get("median") for row in metric["rows"]] for broker in ("shared-log", "partition", "commitlog")])
            self.assertIn(metric["explanation"], texts(f"#{metric['id']} p"))
        self.assertEqual(texts("#failures li"), results["failures"])
        self.assertEqual(texts("#marks li"), results["marks"])
        self.assertIn("fsyncs per acknowledgement (fsyncs)", texts("#durable_rate tr.cause th"))
        self.assertIn("ConsumeQueue A", texts("#shared-log-drawing text"))
        self.assertLessEqual({"CommitLog", "Segment of A"}, set(texts("#commitlog-drawing text")))
        self.assertIn("Segment of A", texts("#partition-drawing text"))
        self.assertIn(results["machine"]["cpu"], texts("#setup td"))
        self.assertIn(results["conditions"]["loopback"], texts("#setup td"))
        self.assertIn(MARKUP, texts("#setup td"))
        self.assertEqual(texts("#injected"), [])
        overflowing = "return [...document.querySelectorAll('html, .scroll')].filter((node) => node.scrollWidth > node.clientWidth).length"
        self.assertEqual(browser.execute_script(overflowing), 0, "at 390 px, neither the page nor a table scrolls sideways")

    def test_it_draws_the_write_latency_over_time(self) -> None:
        _, results = self.compare("--cases", "site", "--partitions", "2", "--disk-model", MARKUP)
        browser = self.open_report()
        self.assertEqual(browser.get_log("browser"), [])
        drawn = "return Chart.getChart(document.querySelector('#site canvas')).data.datasets.map((set) => set.data.map(({y}) => y))"
        self.assertEqual(browser.execute_script(drawn), [[point["p99"] for point in site["timeline"]] for site in results["sites"]])
        self.assertEqual(browser.execute_script("return document.querySelectorAll('#site-phases tbody tr').length"), 12)
        self.assertIn(MARKUP, browser.execute_script("return document.getElementById('simulation').textContent"))

        page = self.out / "report.html"
        page.write_text(re.sub(r"(?s)(</script>\n<script>).*?(</script>)", r"\1\2", page.read_text(), count=1))  # as in a build without Chart.js
        browser.refresh()
        self.assertEqual(browser.get_log("browser"), [])
        self.assertEqual(browser.execute_script("return ['canvas', '#site-phases tbody tr'].map((each) => document.querySelectorAll(each).length)"), [0, 12])
        self.assertIn("built without Chart.js", browser.execute_script("return document.getElementById('notices').textContent"))

    def test_it_draws_the_results_by_partition_count_and_names_the_limits(self) -> None:
        _, results = self.compare(*SCALING, "--partitions", "2,4,40", "--brokers", "shared-log", "--override", "max.broker.partitions=20")
        browser = self.open_report()
        self.assertEqual(browser.get_log("browser"), [])
        drawn = "return [...document.querySelectorAll('#scaling canvas')].map((each) => Chart.getChart(each).data.datasets.map((set) => [...set.data]))"
        lines = {metric["id"]: [{"x": row["partitions"], "y": row["cells"]["shared-log"].get("median")} for row in metric["rows"]]
                 for metric in results["metrics"]}
        limit = [{"x": row["partitions"], "y": row["limit"]} for row in results["scaling"]["one_topic"]]
        self.assertEqual(browser.execute_script(drawn), [[lines["site_p99"]], [lines["replay_rate"]], [lines["cold_topic_rate"], limit]])
        self.assertIn("cannot run 40 partitions", browser.execute_script("return document.getElementById('scaling').textContent"))

    def test_a_long_topic_name_breaks_no_column_heading(self):
        with Broker() as source:
            fill(source.port, "x" * 200, [1], record_batch())
            self.compare("--like", f"127.0.0.1:{source.port}", "--cases", "like-durable", "--rounds", "1")
        lines = """document.getElementById('traffic').open = true;
                   const range = document.createRange();
                   range.selectNodeContents(document.querySelector('#traffic thead th:nth-child(2)'));
                   return range.getClientRects().length"""
        self.assertEqual(self.open_report(1280).execute_script(lines), 1)


if __name__ == "__main__":
    if shutil.which("chromedriver") is None:
        print("not run: apt-get install chromium-driver")
        sys.exit(77)
    unittest.main()
