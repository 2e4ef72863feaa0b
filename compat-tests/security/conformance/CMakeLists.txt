# Braid's configuration parsers against Kafka's Java classes. Skipped without Java and Maven.
braid_program(config_probe SOURCES probe_main.cc ${PROJECT_SOURCE_DIR}/broker/coordinator/consumer/topic_pattern.cc
  DEPS braid_broker_foundation)
braid_python_test(security.conformance conformance_test.py FULL TIMEOUT 900 ENV BRAID_CONFIG_PROBE=$<TARGET_FILE:config_probe>)
