"""Broker settings for the tests that log in, with the users that the suites have built in. They work on Braid and on Kafka."""

PACKAGE = "org.apache.kafka.common.security"
PLAIN_USER, PLAIN_PASSWORD = "adminplain", "admin-secret"


def mechanisms(listener: str) -> dict[str, str]:
    prefix = f"listener.name.{listener.lower()}"
    return {
        "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
        "sasl.scram.bootstrap.users": ",".join(f"SCRAM-SHA-{bits}=[name=adminscram{bits},password=admin-secret-{bits}]" for bits in (256, 512)),
        f"{prefix}.plain.sasl.jaas.config":
            f'{PACKAGE}.plain.PlainLoginModule required username="{PLAIN_USER}" password="{PLAIN_PASSWORD}" user_{PLAIN_USER}="{PLAIN_PASSWORD}";',
        **{f"{prefix}.scram-sha-{bits}.sasl.jaas.config": f"{PACKAGE}.scram.ScramLoginModule required;" for bits in (256, 512)},
    }


def on_only_listener() -> dict[str, str]:
    return mechanisms("PLAINTEXT") | {"listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
                                      "inter.broker.listener.name": "PLAINTEXT", "sasl.mechanism.inter.broker.protocol": "PLAIN"}


def on_second_listener(port: int) -> dict[str, str]:
    """For a single broker."""
    listener = f"SASL://127.0.0.1:{port}"
    return mechanisms("SASL") | {"listeners+": listener, "advertised.listeners+": listener,
                                 "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL:SASL_PLAINTEXT"}
