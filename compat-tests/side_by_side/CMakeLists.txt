# The same requests to Apache Kafka and to the program. Not run where Maven gives no Kafka.
braid_python_test(side_by_side.the_comparison_finds_what_is_planted *_test.py DISCOVER)
braid_python_test(side_by_side.answers_as_kafka run.py FULL TIMEOUT 900 ARGS --seeds 0)
set_tests_properties(side_by_side.answers_as_kafka PROPERTIES COST 200)  # the longest tests start first
