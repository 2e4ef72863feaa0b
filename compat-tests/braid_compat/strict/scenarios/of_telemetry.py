"""Client telemetry. Kafka serves it without a plug-in, but then does not decode the payloads."""

from braid_compat.client.guard import METRICS
from braid_compat.strict.scenarios.of_configs import replaced
from braid_compat.strict.steps import Step, call, setup

NO_ID, RESERVED_ID = "AAAAAAAAAAAAAAAAAAAAAA", "AAAAAAAAAAAAAAAAAAAAAQ"


def subscription(name: str, **values: str) -> Step:
    return setup("creating a subscription", call("alter_configs", 2, replaced(METRICS, name, **values)))


def get(instance: int = 0, client_id: str = "side") -> Step:
    return call("get_telemetry_subscriptions", 0, client_instance_id=f"client_instance_id#{instance}" if instance else NO_ID, client_id=client_id)


def push(instance: int, **fields: object) -> Step:
    own = {"client_instance_id": f"client_instance_id#{instance}", "subscription_id": f"subscription_id#{instance}", "metrics": b""}
    return call("push_telemetry", 0, own | fields)


SCENARIOS = {
    "client telemetry is subscribed to": [
        get(),
        subscription("apps", metrics="org.apache.kafka.producer.", interval_ms="200000", match="client_id=app-.*"),
        subscription("one", metrics="*,org.", interval_ms="100000", match="client_id=app-1, client_source_address=127.0.0.1"),
        call("api_versions", 0),
        get(client_id="app-1"), get(client_id="app-2"), get(client_id="my-app-1"),
    ],
    "client telemetry is pushed": [
        subscription("all", metrics="*", interval_ms="200000"),
        *(get() for _ in range(5)),
        get(1), push(1), push(1), get(1), push(1, terminating=True), push(1, terminating=True),
        push(2, subscription_id=1), get(2),
        push(3, compression_type=5), get(3),
        push(4, metrics=bytes(1024 * 1024 + 1)), get(4),
        push(5, client_instance_id=NO_ID), push(5, client_instance_id=RESERVED_ID), push(5, compression_type=4),
        subscription("all", metrics="org.", interval_ms="200000"),
        push(5), get(5),
    ],
    "client telemetry with a long interval": [subscription("all", metrics="*", interval_ms="600000"), get()],
    "client telemetry by port": [subscription("all", metrics="*", match="client_source_port=[0-9]+"), get()],
}
