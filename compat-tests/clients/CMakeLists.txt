# Real clients against the program. A client that the machine has not, and that no registry gives, is skipped.
foreach(client kcat confluent_debian confluent_pypi kafka_python aiokafka java franz_go sarama kafka_go kafkajs node_rdkafka)
  braid_python_test(clients.${client} client_test.py TIMEOUT 900 ENV BRAID_CLIENT=${client})
  braid_python_test(clients.groups_${client} group_test.py TIMEOUT 900 ENV BRAID_CLIENT=${client})
endforeach()
foreach(client confluent_pypi java)
  braid_python_test(clients.consumer_protocol_${client} consumer_protocol_test.py TIMEOUT 900 ENV BRAID_CLIENT=${client})
endforeach()
braid_python_test(clients.confluent_debian_with_one_loop client_test.py TIMEOUT 900 ENV BRAID_CLIENT=confluent_debian BRAID_LOOPS=1)
braid_python_test(clients.crosswise crosswise_test.py TIMEOUT 900)
braid_python_test(clients.kcat_that_ends kcat_test.py TIMEOUT 900)
braid_python_test(clients.quick_start quick_start_test.py TIMEOUT 900)
# It compiles librdkafka first, so only ./dev full runs it.
set_tests_properties(clients.node_rdkafka clients.groups_node_rdkafka PROPERTIES LABELS full)
