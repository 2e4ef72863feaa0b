# The partition layout and `braid convert`. The other folders' tests run here a second time, with BRAID_LAYOUT=partition.
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
if(NOT BRAID_TESTS)
  return()
endif()
set(tests ${PROJECT_SOURCE_DIR}/compat-tests)
set(everyday convert partition_layout kills sync_order client_kcat)  # ./dev full runs the rest

function(braid_layout_test name script)
  braid_script_test(layouts.${name} TIMEOUT 1500
    COMMAND ${CMAKE_COMMAND} -E env PYTHONPATH=${tests}/frames:${tests}/codec_conformance:${tests}/control:${tests}/upgrade
      BRAID_LAYOUT=partition BRAID_PROGRAM=$<TARGET_FILE:braid> BRAID_SANITIZED=${BRAID_SANITIZE} BRAID_CLIENTS_WORK=${PROJECT_BINARY_DIR}/clients
      BRAID_FAULTY_MACHINE=$<TARGET_FILE:faulty_machine> BRAID_STORE_LOAD=$<TARGET_FILE:store_load> ${ARGN}
      ${Python3_EXECUTABLE} -B ${tests}/${script}_test.py)
  if(NOT name IN_LIST everyday)
    set_tests_properties(layouts.${name} PROPERTIES LABELS full)
  endif()
endfunction()

foreach(script layouts/convert layouts/partition_layout layouts/kafka_format history/history clients/crosswise
    crashes/cut crashes/data_directory crashes/kill crashes/sync_order
    frames/altered frames/disk frames/group_kills frames/group_soak frames/groups frames/kills frames/retries)
  get_filename_component(name ${script} NAME)
  braid_layout_test(${name} ${script})
endforeach()
foreach(client kcat confluent_debian confluent_pypi kafka_python aiokafka java franz_go sarama kafka_go kafkajs node_rdkafka)
  braid_layout_test(client_${client} clients/client BRAID_CLIENT=${client})
  braid_layout_test(groups_${client} clients/group BRAID_CLIENT=${client})
endforeach()
