"""The manual's site in a browser, and the mistakes that fail its build. With BRAID_SCREENSHOTS=FOLDER it saves pictures."""

import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

from selenium.webdriver.common.by import By
from selenium.webdriver.support.wait import WebDriverWait

from harness import chromium
from harness.broker import PATIENCE_SECONDS

HERE = pathlib.Path(__file__).resolve().parent


def build(*arguments):
    ended = subprocess.run([sys.executable, "-B", HERE / "build_site.py", "--format", "json", *arguments], stdout=subprocess.PIPE, text=True, check=False)
    printed = json.loads(ended.stdout)
    assert ended.returncode == bool(printed["problems"]), ended
    return printed["problems"]


class Build(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        self.site = self.root / "site"

    def build(self, text):
        for name, content in {"README.md": "# Top\n\n## Limits", "CONTRIBUTING.md": "# Contributing", "LICENSE": "text", "broker/main.cc": "",
                              "docs/README.md": "# Manual\n[page](page.md)", "docs/page.md": f"# Page\n\n{text}"}.items():
            (self.root / name).parent.mkdir(exist_ok=True)
            (self.root / name).write_text(content)
        return build("--root", self.root, "--out", self.site)

    def test_this_manual_builds_and_its_navigation_reaches_every_page(self):
        self.assertEqual(build("--out", self.site), [])
        self.assertEqual([page for page in self.site.rglob("*.html") if 'aria-current="page"' not in page.read_text()], [self.site / "docs/index.html"])

    def test_pages_look_as_on_a_code_host_and_source_files_are_named(self):
        self.assertEqual(self.build("## `a.b` -- C's?\n## Twice\n## Twice\n\n[a](#ab----cs) [b](#twice-1) [c](../README.md#limits) [d](../LICENSE)\n"
                                    "[the start](../broker/main.cc), [`main.cc`](../broker/main.cc), [e](https://other.example/)\n\n"
                                    "1. Step\n\n   ```hex two words\n   00\n   ```\n"), [])
        page = (self.site / "docs/page.html").read_text()
        for expected in ('href="../index.html#limits"', 'href="../LICENSE.txt"', '<pre><code class="language-hex">00\n</code></pre>\n</li>',
                         "the start (<code>broker/main.cc</code> in the source tree), <code>broker/main.cc</code> in the source tree,"):
            self.assertIn(expected, page)

    def test_broken_links_and_other_hosts_fail_the_build(self):
        problems = self.build("[a](gone.md) [b](../README.md#gone) [c](#gone) [d](../broker/gone.cc) ![e](gone.png) ![f](https://other.example/f.png)\n\n"
                              '<script src="//other.example/g.js"></script>\n\n<p style="background: url(https://other.example/h.png)"></p>\n\n'
                              '<style>@import "//other.example/i.css";</style>')
        self.assertCountEqual([each.removeprefix("docs/page.md: ") for each in problems], [
            "README.md has no heading #gone", "docs/page.md has no heading #gone",
            *(f"the link to {path} leads nowhere" for path in ("docs/gone.md", "broker/gone.cc", "docs/gone.png")),
            *(f"{url} would be loaded from another host" for url in ("https://other.example/f.png", "//other.example/g.js", "https://other.example/h.png",
                                                                    "//other.example/i.css"))])
        self.assertFalse(self.site.exists())

    def test_it_replaces_no_other_folder(self):
        self.site = self.root / "broker"
        self.assertIn("is not an earlier build", self.build("")[0])
        self.assertTrue((self.site / "main.cc").exists())


class Browser(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.site = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="braid-"))).resolve()
        problems = build("--out", cls.site)
        assert not problems, "\n".join(problems)
        cls.browser = cls.enterClassContext(chromium.start(logs_requests=True))

    def tearDown(self):
        events = [json.loads(line["message"])["message"] for line in self.browser.get_log("performance")]
        requested = {event["params"]["request"]["url"] for event in events if event["method"] == "Network.requestWillBeSent"}
        self.assertIn(f"{self.site.as_uri()}/style.css", requested)
        self.assertEqual([url for url in requested if not url.startswith((f"{self.site.as_uri()}/", "data:"))], [])
        self.assertEqual(self.browser.get_log("browser"), [])  # it would have a request that the page's policy has blocked

    def open(self, page, width):
        self.browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {"width": width, "height": 800, "deviceScaleFactor": 1, "mobile": False})
        self.browser.get(f"{self.site.as_uri()}/{page}")
        if folder := os.environ.get("BRAID_SCREENSHOTS"):
            self.browser.save_screenshot(f"{folder}/manual_{pathlib.PurePath(page).stem}_{width}.png")

    def await_text(self, selector, text):
        script = f"const node = document.querySelector({json.dumps(selector)}); return node?.checkVisibility() ? node.innerText : ''"
        WebDriverWait(self.browser, PATIENCE_SECONDS, 0.05).until(lambda _: text in self.browser.execute_script(script), f"{text} in {selector}")

    def search(self, text):
        field = self.browser.find_element(By.CSS_SELECTOR, "[type=search]")
        field.clear()
        field.send_keys(text)
        return field

    def test_a_search_from_the_disk_leads_to_a_key_and_to_a_section(self):
        self.open("docs/reference/configuration.html", 1280)
        field = self.search("segment.ms")
        self.await_text(".results li a", "segment.ms")
        field.send_keys("\n")
        self.await_text("tr:target", "segment.ms")
        self.search("<b>(zzz")
        self.await_text(".results", "0 results")
        self.search("rolling restarts").send_keys("\n")
        self.await_text("h2:target", "Rolling restart")

    def test_a_phone_has_a_menu_and_no_page_is_wider_than_it(self):
        for page in ("docs/reference/configuration.html", "docs/operations/performance.html", "index.html"):
            self.open(page, 390)
            self.assertEqual(self.browser.execute_script("return document.documentElement.scrollWidth"), 390, page)
        for title in ("Guides", "Quick start"):
            self.assertFalse(self.browser.find_element(By.CLASS_NAME, "pages").is_displayed())
            self.browser.find_element(By.CLASS_NAME, "menu").click()
            self.browser.find_element(By.CLASS_NAME, "pages").find_element(By.LINK_TEXT, title).click()
            self.await_text("h1", title)


if __name__ == "__main__":
    unittest.main()
