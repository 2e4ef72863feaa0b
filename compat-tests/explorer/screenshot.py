#!/usr/bin/env python3
"""Replaces the README's picture of the explorer, which shows the version of the broker that BRAID_PROGRAM names.

usage: BRAID_PROGRAM=build/release/braid compat-tests/explorer/screenshot.py
"""

import base64
import pathlib
import sys
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "compat-tests"))

import browser_test  # noqa: E402

PICTURE = ROOT / "docs/images/explorer.png"
CLIP = {"x": 0, "y": 0, "width": 1280, "height": 780, "scale": 1}  # the navigation bar, the summary and the map


class Screenshot(browser_test.Pages):
    def save(self) -> None:
        browser_test.fill_hybrid_shop(self.start())
        self.open()
        self.expect("Relocated records")
        PICTURE.write_bytes(base64.b64decode(self.browser.execute_cdp_cmd("Page.captureScreenshot", {"clip": CLIP, "captureBeyondViewport": True})["data"]))


if __name__ == "__main__":
    unittest.main(defaultTest="Screenshot.save")
