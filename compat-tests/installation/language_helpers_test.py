"""The JUnit extension and the Go function of docs/guides/testing.md start a broker, and leave nothing behind even if the test is killed."""

import os
import pathlib
import re
import subprocess
import tempfile
import unittest

from harness import fetched
from harness.broker import PATIENCE_SECONDS, PROGRAM, eventually
from harness.server_process import clean_environment

GUIDE = (pathlib.Path(__file__).resolve().parents[2] / "docs/guides/testing.md").read_text()
JUNIT = "org.junit.platform:junit-platform-console-standalone:1.11.4"
# Each test describes the topic, and then kills itself if the variable CRASH is set.
JAVA_TEST = """
import org.junit.jupiter.api.*;
import org.junit.jupiter.api.extension.RegisterExtension;

public class OrdersTest {
  USE

  @Test void findsTheTopic() throws Exception {
    Assertions.assertEquals(0, new ProcessBuilder("braid", "topic", "describe", "orders", "-b", braid.bootstrapServers).inheritIO().start().waitFor());
    if (System.getenv("CRASH") != null) Runtime.getRuntime().halt(9);
  }
}
"""
GO_TEST = """
func TestOrders(t *testing.T) {
    USE
    describe := exec.Command("braid", "topic", "describe", "orders", "-b", servers)
    describe.Stdout = os.Stdout
    if err := describe.Run(); err != nil {
        t.Fatal(err)
    }
    if os.Getenv("CRASH") != "" {
        os.Exit(9)
    }
}
"""


def in_guide(pattern):
    found, = re.findall(pattern, GUIDE)
    return found


class Helpers(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="braid-")))
        (self.folder / "braid").symlink_to(pathlib.Path(PROGRAM).resolve())

    def prepare(self, *command):
        try:
            fetched.needs(command[0])
            (fetched.run if command[0] == "mvn" else fetched.build)(command, cwd=self.folder)
        except fetched.NotRun as reason:
            self.skipTest(str(reason))

    def expect_a_broker_for(self, *command):
        for variables, status, printed in (({}, 0, "orders"), ({"CRASH": "1"}, 9, "standard input has closed"),
                                           ({"KAFKA_NUM_PARTITIONS": "many"}, 1, "Braid did not start")):
            environment = clean_environment({"PATH": f"{self.folder}:{os.environ['PATH']}", "TMPDIR": str(self.folder), **variables})
            ended = subprocess.run(command, cwd=self.folder, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                                   timeout=2 * PATIENCE_SECONDS, check=False)
            self.assertEqual((ended.returncode, printed in ended.stdout), (status, True), ended.stdout)
            eventually(lambda: not list(self.folder.glob("braid-dev-*")), "the broker's directory to go")

    def test_junit(self):
        self.prepare("mvn", "-q", "-B", "dependency:copy", f"-Dartifact={JUNIT}", "-DoutputDirectory=.")
        jar, = self.folder.glob("*.jar")
        (self.folder / "Braid.java").write_text(in_guide(r"(?s)```java\n(.*?)```"))
        (self.folder / "OrdersTest.java").write_text(JAVA_TEST.replace("USE", in_guide(r"`(@RegisterExtension .*?)`")))
        self.prepare("javac", "-cp", jar, "Braid.java", "OrdersTest.java")
        self.expect_a_broker_for("java", "-XX:TieredStopAtLevel=1", "-jar", jar, "execute", "--class-path=.", "--select-class=OrdersTest", "--fail-if-no-tests")

    def test_go(self):
        imports = "".join(f'import "{name}"\n' for name in re.findall("`(.*?)`", in_guide(r"It imports (.*)")))
        test = GO_TEST.replace("USE", in_guide(r"`(servers := .*?)`"))
        (self.folder / "orders_test.go").write_text(f"package orders\n{imports}" + in_guide(r"(?s)```go\n(.*?)```") + test)
        self.prepare("go", "test", "-c", "-o", "orders.test", "orders_test.go")
        self.expect_a_broker_for("./orders.test")


if __name__ == "__main__":
    unittest.main()
