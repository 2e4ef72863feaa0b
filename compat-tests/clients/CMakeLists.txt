# Real clients against the program. A client that the machine has not, and that no registry gives, is skipped.
find_package(Python3 3.10 REQUIRED COMPONENTS Interpreter)
function(braid_clients_test name loops script)
  braid_script_test(clients.${name}_with_${loops}_loops TIMEOUT 900
    COMMAND ${CMAKE_COMMAND} -E env PYTHONPATH=${PROJECT_SOURCE_DIR}/compat-tests/frames BRAID_PROGRAM=$<TARGET_FILE:braid>
      BRAID_LOOPS=${loops} BRAID_SANITIZED=${BRAID_SANITIZE} BRAID_CLIENTS_WORK=${PROJECT_BINARY_DIR}/clients ${ARGN}
      ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${script})
endfunction()

foreach(client kcat confluent_debian confluent_pypi kafka_python aiokafka java franz_go sarama kafka_go kafkajs node_rdkafka)
  braid_clients_test(${client} 1 client_test.py BRAID_CLIENT=${client})
endforeach()
foreach(client kcat confluent_debian confluent_pypi kafka_python aiokafka java franz_go sarama kafka_go kafkajs node_rdkafka)
  braid_clients_test(groups_${client} 1 group_test.py BRAID_CLIENT=${client})
endforeach()
foreach(client confluent_pypi java)
  braid_clients_test(consumer_protocol_${client} 1 consumer_protocol_test.py BRAID_CLIENT=${client})
endforeach()
foreach(client kcat confluent_debian)
  braid_clients_test(${client} 3 client_test.py BRAID_CLIENT=${client})
endforeach()
braid_clients_test(crosswise 3 crosswise_test.py)
braid_clients_test(kcat_that_ends 1 kcat_test.py)
braid_clients_test(quick_start 1 quick_start_test.py)
# It compiles librdkafka first, so only ./dev full runs it.
set_tests_properties(clients.node_rdkafka_with_1_loops clients.groups_node_rdkafka_with_1_loops PROPERTIES LABELS full)
