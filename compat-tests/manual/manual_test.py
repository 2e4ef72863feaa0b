"""Runs the shell blocks of the README and of every page in docs/. One page: manual_test.py -k tags"""

import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

import manual
from harness import fetched, kafka

ISOLATED = ["unshare", "--map-root-user", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
PAGE_SECONDS = 600


class Manual(unittest.TestCase):
    def read(self, page):
        with tempfile.TemporaryDirectory(prefix="braid-") as folder:
            done = subprocess.run([*ISOLATED, sys.executable, "-B", pathlib.Path(__file__).with_name("reader.py"), page, folder], text=True,
                                  stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=PAGE_SECONDS, check=False)
        self.assertEqual(done.returncode, 0, done.stdout)
        return done.stdout

    def test_the_lesson_counts_an_fsync_for_each_partition_against_one_for_all(self):
        per_partition, shared, hybrid = map(int, re.findall(r"(?m)^fsyncs: (\d+)$", self.read(manual.LESSON)))
        self.assertGreaterEqual(per_partition, 100)
        self.assertLessEqual({shared, hybrid}, set(range(1, 10)))

    def test_every_exemption_is_needed(self):
        used = {block.exemption(line) for page in manual.pages() for block in manual.blocks(page) for line in block.lines}
        self.assertEqual(set(manual.EXEMPTIONS) - used, set())

    def test_the_lessons_wildcard_stays_within_its_line(self):
        block = manual.Block("", [], "168 bytes at …\norder-4\n")
        printed = ("168 bytes at 5832\norder-4\n", "168 bytes at \norder-4\n", "168 bytes at 5832\norder-1\norder-4\n", "169 bytes at 5832\norder-4\n")
        self.assertEqual([block.shows(each) for each in printed], [True, False, False, False])

    def test_the_first_pages_have_commands_and_output(self):
        self.assertTrue(manual.has_commands("README.md"))
        for page in ("docs/guides/quick_start.md", "docs/guides/lesson.md", "docs/guides/tags.md", "docs/guides/security.md"):
            self.assertTrue(any(block.output and block.lines_to_run() for block in manual.blocks(page)), page)


for name in set(filter(manual.has_commands, manual.pages())) - {manual.LESSON}:
    setattr(Manual, "test_" + re.sub(r"\W", "_", name.lower()), lambda self, page=name: self.read(page))

if __name__ == "__main__":
    try:
        for tool, package in (("kcat", "kcat"), ("curl", "curl"), ("openssl", "openssl"), ("etcd", "etcd-server"), ("etcdctl", "etcd-client")):
            fetched.needs(tool, package)
        kafka.jars()
        if subprocess.run([*ISOLATED, "true"], check=False).returncode != 0:
            raise fetched.NotRun("this user cannot create namespaces")
    except fetched.NotRun as why:
        print(f"not run: {why}")
        sys.exit(77)
    unittest.main()
