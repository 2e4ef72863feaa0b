# `braid compat`: the same requests to any broker as were recorded with Apache Kafka. The tests with Kafka are not run where Maven gives none.
braid_python_test(side_by_side.the_comparison_finds_what_is_planted comparison_test.py)
braid_python_test(side_by_side.guard guard_test.py)
braid_python_test(side_by_side.principals principals_test.py SYSTEM_PYTHON)
braid_python_test(side_by_side.principals_on_three_brokers principals_test.py SYSTEM_PYTHON FULL TIMEOUT 900 ENV BRAID_FULL=1)
braid_python_test(side_by_side.routing_client routing_test.py)
braid_python_test(side_by_side.command command_test.py SYSTEM_PYTHON)
braid_python_test(side_by_side.connection connection_test.py SYSTEM_PYTHON)
braid_python_test(side_by_side.options options_test.py)
braid_python_test(side_by_side.reports reports_test.py)
braid_python_test(side_by_side.safety safety_test.py SYSTEM_PYTHON)
braid_python_test(side_by_side.command_with_slow_cases command_test.py SYSTEM_PYTHON FULL TIMEOUT 900 ENV BRAID_FULL=1)
braid_python_test(side_by_side.every_scenario_beside_foreign_resources safety_test.py SYSTEM_PYTHON FULL TIMEOUT 1200 ENV BRAID_FULL=1)
braid_python_test(side_by_side.installs_with_pip pip_test.py FULL)
# RHEL 9 and Amazon Linux 2023 have this version.
braid_python_test(side_by_side.command_on_python_3_9 command_test.py SYSTEM_PYTHON FULL TIMEOUT 900 ENV BRAID_COMPAT_PYTHON=3.9 BRAID_FULL=1)
braid_python_test(side_by_side.connection_on_python_3_9 connection_test.py SYSTEM_PYTHON FULL TIMEOUT 900 ENV BRAID_COMPAT_PYTHON=3.9)
braid_python_test(side_by_side.safety_on_python_3_9 safety_test.py SYSTEM_PYTHON FULL TIMEOUT 900 ENV BRAID_COMPAT_PYTHON=3.9)
braid_python_test(side_by_side.answers_as_kafka with_kafka.py FULL TIMEOUT 900 ARGS --braid 1)
braid_python_test(side_by_side.answers_as_kafka_on_three_brokers with_kafka.py FULL TIMEOUT 900 ARGS --braid 3)
braid_python_test(side_by_side.the_recordings_match_kafka with_kafka.py FULL TIMEOUT 900 ARGS --kafka 1)
braid_python_test(side_by_side.the_recordings_match_kafka_on_three_brokers with_kafka.py FULL TIMEOUT 1800 ARGS --kafka 3)
set_tests_properties(side_by_side.the_recordings_match_kafka side_by_side.the_recordings_match_kafka_on_three_brokers
  PROPERTIES COST 200)  # the longest tests start first
