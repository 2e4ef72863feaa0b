"""Types the commands of one page in order, as its reader would. manual_test.py runs it in network and PID namespaces of its own,
where the ports on the page are free, no other host is reachable, and every process ends with this one.

A page starts with a broker on 127.0.0.1:9092, or a cluster, and with the topic `orders` unless it creates that itself. STEPS do what the prose
between the blocks asks for.
"""

import fcntl
import os
import pathlib
import re
import shlex
import shutil
import socket
import struct
import subprocess
import sys
from collections.abc import Callable, Mapping

import manual
from harness import fetched, kafka
from harness.broker import PROGRAM, READY, TEST_DEFAULTS, BraidProcess
from harness.cluster import Cluster
from harness.cluster_admin import Admin
from harness.etcd import restore_tool
from harness.server_process import ServerProcess, clean_environment, wait_until
from harness.tiered_topics import tiering_settings
from harness.transaction_calls import Producer, Session

BLOCK_SECONDS = 300
CLUSTER_PAGES = {"docs/guides/benchmarking.md": 3, "docs/operations/cluster.md": 3, "docs/operations/cluster_operations.md": 4}
FEW_PARTITIONS = {"offsets.topic.num.partitions": 3, "transaction.state.log.num.partitions": 3, "group.initial.rebalance.delay.ms": 0}
KAFKA_TOOLS = {"acls": "AclCommand", "cluster": "ClusterTool", "configs": "ConfigCommand", "console-consumer": "consumer.ConsoleConsumer",
               "console-producer": "ConsoleProducer", "consumer-groups": "consumer.group.ConsumerGroupCommand", "features": "FeatureCommand",
               "leader-election": "LeaderElectionCommand", "reassign-partitions": "reassign.ReassignPartitionsCommand", "topics": "TopicCommand",
               "transactions": "TransactionsCommand", "console-share-consumer": "consumer.ConsoleShareConsumer",
               "streams-groups": "streams.StreamsGroupCommand"}
# Placeholders, and paths outside the reader's directory, which is "{}".
REPLACEMENTS = {"/var/lib/braid": "{}/data", "/etc/braid": "{}", "/mnt/nvme": "{}/nvme", "/mnt/disk2/braid": "{}/disk2",
                "broker1:9092,broker2:9092": "127.0.0.1:9092,127.0.0.1:9093"}
# Options that keep a benchmark short. Each is added unless the command has it.
SHORTER = {"braid bench": ("--seconds 0.2", "--warm-up 0"), "braid compare": ("--seconds 0.05", "--rounds 1", "--partitions 2", "--cases bulk"),
           "braid compat(?! --compare)": ("--only 'every codec*'",)}
# These replace the values of a published measurement, which takes many minutes and needs an idle machine.
SHORTER_COMPARISON = {"--rounds": "1", "--steady-seconds": "0.3", "--site-rate": "16"}
# Commands that run until Ctrl-C, and what they print once they work. Each gets a terminal of its own.
UNTIL_INTERRUPTED = {r"braid serve(?!.*(--check-config|--print-config|--help|&$))": READY, r"kafka-console-consumer\.sh": "book"}


class Terminal(ServerProcess):
    def __init__(self, reader: Reader, line: str, ready: str) -> None:
        super().__init__(reader.folder / f"terminal-{len(reader.terminals)}", cwd=reader.folder)
        self.line, self.ready, self.environment = line, ready, dict(reader.environment)
        if ".properties" not in line:  # a broker must not use the default data directory, or the HTTP port of another
            self.environment |= {"KAFKA_LOG_DIRS": str(self.directory)} | ({} if reader.page == manual.LESSON else {"KAFKA_HTTP_LISTENER": ""})

    def command(self) -> list[str]:
        return ["bash", "-c", f"exec {self.line}"]

    def is_started(self) -> bool:
        return self.ready in self.log()


class Reader:
    def __init__(self, page: str, folder: pathlib.Path) -> None:
        self.page, self.folder = page, folder
        self.blocks = list(manual.blocks(page))
        self.environment = {"PATH": f"{folder}/bin:{os.environ['PATH']}", "B": "--bootstrap-server 127.0.0.1:9093", "BRAID_CLIENTS_WORK": str(fetched.WORK),
                            "PYTHONDONTWRITEBYTECODE": "1", "CURL_HOME": str(folder)}
        self.terminals: list[Terminal] = []
        self.cluster: Cluster | None = None
        self.brokers: list[ServerProcess] = []

    def mentions(self, pattern: str) -> bool:
        return any(re.search(pattern, line) for block in self.blocks for line in block.lines_to_run())

    def install_programs(self) -> None:
        programs = {"braid": [os.path.abspath(PROGRAM)]}
        if restore_tool() != "etcdutl":
            programs["etcdutl"] = [restore_tool()]
        for name, tool in KAFKA_TOOLS.items():
            if self.mentions(rf"kafka-{name}\.sh"):
                programs[f"kafka-{name}.sh"] = kafka.java(f"org.apache.kafka.tools.{tool}")
        (self.folder / "bin").mkdir()
        for name, words in programs.items():
            (self.folder / "bin" / name).write_text(f'#!/bin/sh\nexec {shlex.join(words)} "$@"\n')
            (self.folder / "bin" / name).chmod(0o755)
        (self.folder / ".curlrc").write_text("fail\n")  # on an HTTP error
        (self.folder / "compat-tests").symlink_to(manual.ROOT / "compat-tests")

    def write_properties(self, name: str, settings: Mapping[str, object]) -> None:
        (self.folder / name).write_text("".join(f"{key}={value}\n" for key, value in settings.items() if value is not None))

    def start_brokers(self) -> None:
        if self.page in CLUSTER_PAGES:
            self.cluster = Cluster(CLUSTER_PAGES[self.page], FEW_PARTITIONS, first_port=9092, parent_directory=str(self.folder))
            self.brokers = list(self.cluster.brokers.values())
            self.environment["ETCDCTL_ENDPOINTS"] = self.cluster.etcd.members[0].url
            self.environment["KAFKA_HTTP_LISTENER"] = self.cluster.brokers[1].settings["http.listener"]
            self.write_properties("server.properties", self.cluster.brokers[1].settings)
            return
        settings: dict[str, object] = {"listeners": "PLAINTEXT://127.0.0.1:9092", "log.dirs": self.folder / "data", **TEST_DEFAULTS, **FEW_PARTITIONS}
        if self.mentions("/mnt/disk2"):
            settings["log.dirs"] = f"{self.folder}/data,{self.folder}/disk2"
        if self.mentions("/var/lib/braid/audit.log"):
            (self.folder / "data").mkdir()
            settings["audit.log.file"] = self.folder / "data/audit.log"
        if self.mentions("remote.storage.enable"):
            settings |= tiering_settings(self.folder / "bucket")
        if self.mentions(r"braid acl"):
            settings |= {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS"}
        self.write_properties("server.properties", settings)
        self.write_properties("admin.properties", {})
        self.brokers = [BraidProcess(self.folder / "data", settings)]
        self.brokers[0].start()

    def stop_brokers(self) -> None:
        for broker in (*self.brokers, *(each for each in self.terminals if each.ready == READY)):
            if broker.running:
                assert broker.stop() == 0, broker.log()

    def run(self, script: str, fails: bool = False) -> str:
        """Returns the output of the script, which ends at its first error."""
        done = subprocess.run(["bash", "-e", "-o", "pipefail", "-c", script], cwd=self.folder, env=clean_environment(self.environment), text=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=BLOCK_SECONDS, check=False)
        # Some of Kafka's tools exit with 0 after an error.
        failed = done.returncode != 0 or re.search(r"^Error|Exception", done.stdout, re.MULTILINE) is not None
        assert failed == fails, f"exit code {done.returncode}:\n{script}\n---\n{done.stdout}"
        return done.stdout

    def adapt(self, line: str) -> str:
        for text, replacement in REPLACEMENTS.items():
            line = line.replace(text, replacement.format(self.folder))
        if line.startswith("braid compare"):
            for option, value in SHORTER_COMPARISON.items():
                line = re.sub(rf"{option} \S+", f"{option} {value}", line)
        for command, options in SHORTER.items():
            line = re.sub(command, " ".join([r"\g<0>", *(option for option in options if option.split()[0] not in line)]), line)
        return line

    def type_block(self, block: manual.Block) -> None:
        script, output = "", ""
        for line in map(self.adapt, block.lines_to_run()):
            step = next((step for pattern, step in STEPS.items() if re.match(pattern, line)), None)
            ready = next((text for pattern, text in UNTIL_INTERRUPTED.items() if re.match(pattern, line)), None)
            if step or ready:
                script, output = "", output + self.run(script)
            if step:
                step(self)
            if ready:
                self.terminals.append(Terminal(self, line, ready))
                self.terminals[-1].start()
            else:
                script += f"{line}\n"
        output += self.run(script, fails="failed" in block.output)
        print(output, end="")
        assert block.shows(output), f"{block.place} shows\n{block.output}but the output is\n{output}"

    def read(self) -> None:
        self.install_programs()
        self.start_brokers()
        if not self.mentions(r"create (--topic )?orders\b"):
            self.run("braid topic create orders; echo book | braid topic produce orders --key alice")
        for block in self.blocks:
            self.type_block(block)


def before_restore(reader: Reader) -> None:
    assert reader.cluster
    reader.stop_brokers()
    for member in reader.cluster.etcd.members:
        member.wipe()
    reader.cluster.etcd.start()


def before_unregister(reader: Reader) -> None:
    assert reader.brokers[0].stop() == 0


def before_preferred_election(reader: Reader) -> None:
    """Completes the rolling restart."""
    assert reader.cluster
    reader.cluster.start_brokers()
    admins = [Admin(broker.port) for broker in reader.cluster.brokers.values()]
    wait_until(lambda: all(set(partition["isr_nodes"]) == set(partition["replica_nodes"])
                           for admin in admins for topic in admin.metadata(None)["topics"] for partition in topic["partitions"]), "all replicas to be in sync")


def before_console_consumer(reader: Reader) -> None:
    """With an offset, the group prints the record that is already there."""
    reader.run("braid group reset-offsets billing --topic orders --to-earliest --execute")


def before_abort(reader: Reader) -> None:
    """Leaves a transaction hanging at offset 1234 of `payments`."""
    end = int(reader.run("braid topic describe payments").split()[-1])
    reader.run(f"seq {1234 - end} | braid topic produce payments; braid config set --cluster transaction.partition.verification.enable=false")
    Producer(Session(9092), "hanging", version=1).send_unannounced("payments", "open")


def before_mirror_status(reader: Reader) -> None:
    wait_until(lambda: '"lag":0' in reader.run("braid mirror status --bootstrap-server 127.0.0.1:9192 --format json"), "the mirror to catch up")


def before_backup(reader: Reader) -> None:
    """Also runs before the restored directory is verified, when the broker has stopped already."""
    if reader.brokers[0].running:
        reader.run("braid topic consume orders --group billing")
        reader.stop_brokers()


def before_resuming(reader: Reader) -> None:
    """The broker was stopped for the rebuild."""
    if not reader.brokers[0].running:
        reader.brokers[0].start()


def before_extract(reader: Reader) -> None:
    """The disk is lost."""
    shutil.rmtree(reader.folder / "data")
    (reader.folder / "data").mkdir()


def before_remote_list(reader: Reader) -> None:
    """Another cluster has left its topics in the bucket."""
    reader.run("tar -xf compat-tests/tiering/fixtures/bucket_1.tar.xz --no-same-owner -C bucket")


def before_audit_search(reader: Reader) -> None:
    """No request waits for its line in the audit log."""
    wait_until(lambda: "retention.ms" in (reader.folder / "data/audit.log").read_text(), "the audit line")


STEPS: dict[str, Callable[[Reader], None]] = {
    r"braid serve(?!.*(mirror\.bootstrap|--check-config|--print-config|--help))": Reader.stop_brokers,
    r"braid convert": Reader.stop_brokers,
    r"grep -r .*\b(per-partition|shared)/": Reader.stop_brokers,
    r"braid inspect verify": before_backup,
    r"braid group reset-offsets billing --topic orders:0 --to-offset": before_resuming,
    r"tar --extract": before_extract,
    r"braid mirror status": before_mirror_status,
    r"braid remote list": before_remote_list,
    r"braid restore-metadata": before_restore,
    r"braid cluster unregister": before_unregister,
    r"braid cluster elect(?!.*--unclean)": before_preferred_election,
    r"kafka-console-consumer\.sh": before_console_consumer,
    r"braid transaction abort": before_abort,
    r"grep .*audit\.log": before_audit_search,
}


def enable_loopback() -> None:
    set_interface_flags, up = 0x8914, 1
    with socket.socket() as any_socket:
        fcntl.ioctl(any_socket, set_interface_flags, struct.pack("16sH22x", b"lo", up))


if __name__ == "__main__":
    if os.getpid() != 1:
        sys.exit("run it through manual_test.py, which isolates it")
    enable_loopback()
    Reader(sys.argv[1], pathlib.Path(sys.argv[2])).read()
