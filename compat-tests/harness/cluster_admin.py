"""Admin requests and single writes and reads, sent to one broker of Braid or Kafka. Changes return Kafka's error code."""

from collections.abc import Iterable, Mapping, Sequence

from harness.partition_sweeps import own_partitions, own_topics
from harness.records_on_the_wire import record_batch
from harness.schema_client import Fields, call
from harness.server_process import HOST
from harness.wire import Client

TOPIC, BROKER = 2, 4
PREFERRED, UNCLEAN = 0, 1
TIMEOUT_MS = 60_000
ONE_RECORD = record_batch()


class Admin:
    def __init__(self, port: int, host: str = HOST) -> None:
        self.port, self.host = port, host

    def call(self, api: str, version: int, /, **values: object) -> Fields:
        with Client(self.port, self.host) as client:
            return call(client, api, version, values)

    def create(self, name: str, partitions: int = -1, replicas: int = -1, *, on: Sequence[Sequence[int]] = (),
               configs: Mapping[str, object] | None = None) -> int:
        topic = {"name": name, "num_partitions": partitions, "replication_factor": replicas,
                 "assignments": [{"partition_index": index, "broker_ids": brokers} for index, brokers in enumerate(on)],
                 "configs": [{"name": key, "value": str(value)} for key, value in (configs or {}).items()]}
        return int(self.call("create_topics", 7, topics=[topic], timeout_ms=TIMEOUT_MS)["topics"][0]["error_code"])

    def grow(self, name: str, count: int, on: Sequence[Sequence[int]] | None = None) -> int:
        topic = {"name": name, "count": count, "assignments": on and [{"broker_ids": brokers} for brokers in on]}
        return int(self.call("create_partitions", 3, topics=[topic], timeout_ms=TIMEOUT_MS)["results"][0]["error_code"])

    def delete(self, name: str) -> int:
        return int(self.call("delete_topics", 5, topic_names=[name], timeout_ms=TIMEOUT_MS)["responses"][0]["error_code"])

    def configure(self, kind: int, name: object, values: Mapping[str, object]) -> int:
        """A value of None deletes the key."""
        configs = [{"name": key, "config_operation": int(value is None), "value": str(value)} for key, value in values.items()]
        resource = {"resource_type": kind, "resource_name": str(name), "configs": configs}
        return int(self.call("incremental_alter_configs", 1, resources=[resource])["responses"][0]["error_code"])

    def metadata(self, names: Iterable[str] | None = ()) -> Fields:
        """None stands for all topics but the quiet ones."""
        names = own_topics(self.port, self.host) if names is None else names
        return self.call("metadata", 12, topics=None if names is None else [{"name": name} for name in names], allow_auto_topic_creation=False)

    def partitions(self, name: str) -> list[Fields]:
        """Empty while this broker does not know the topic."""
        return sorted(self.metadata([name])["topics"][0]["partitions"], key=lambda partition: partition["partition_index"])

    def controller(self) -> int:
        """Kafka's Metadata response names a random broker."""
        response = self.call("describe_quorum", 1, topics=[{"topic_name": "__cluster_metadata", "partitions": [{}]}])
        return int(response["topics"][0]["partitions"][0]["leader_id"])

    def reassign(self, name: str, target: Sequence[int] | None, index: int = 0, resize: bool = True) -> int:
        topics = [{"name": name, "partitions": [{"partition_index": index, "replicas": target}]}]
        response = self.call("alter_partition_reassignments", 1, topics=topics, allow_replication_factor_change=resize)
        return int(response["responses"][0]["partitions"][0]["error_code"])

    def reassignments(self) -> dict[str, list[Fields]]:
        response = self.call("list_partition_reassignments", 0)
        assert response["error_code"] == 0, response
        return {topic["name"]: topic["partitions"] for topic in response["topics"]}

    def elect(self, kind: int, name: str, index: int = 0) -> int:
        response = self.call("elect_leaders", 2, election_type=kind, topic_partitions=[{"topic": name, "partitions": [index]}])
        return int(response["replica_election_results"][0]["partition_result"][0]["error_code"])

    def stored(self, name: str) -> dict[int, Fields]:
        """This broker's replicas of a topic, by partition."""
        directories = self.call("describe_log_dirs", 4, topics=own_partitions(self.port, self.host))["results"]
        topics = [topic for directory in directories for topic in directory["topics"]]
        return {partition["partition_index"]: partition for topic in topics if topic["name"] == name for partition in topic["partitions"]}

    def produce(self, name: str, indexes: Iterable[int] = (0,), batch: bytes = ONE_RECORD) -> set[int]:
        """Returns the partitions that acknowledged the batch with acks=all."""
        data = [{"name": name, "partition_data": [{"index": index, "records": batch} for index in indexes]}]
        topics = self.call("produce", 9, acks=-1, timeout_ms=TIMEOUT_MS, topic_data=data)["responses"]
        return {partition["index"] for topic in topics for partition in topic["partition_responses"] if partition["error_code"] == 0}

    def fetch(self, name: str, index: int = 0, offset: int = 0) -> Fields:
        topics = [{"topic": name, "partitions": [{"partition": index, "fetch_offset": offset, "partition_max_bytes": 1 << 26}]}]
        return dict(self.call("fetch", 10, replica_id=-1, topics=topics)["responses"][0]["partitions"][0])
