# TLS and SASL. Certificates and tokens are generated with Debian's python3-cryptography and python3-jwt.
find_program(BRAID_SYSTEM_PYTHON python3 HINTS /usr/bin REQUIRED)
set(tests ${PROJECT_SOURCE_DIR}/compat-tests)
set(python_path ${tests}/frames:${tests}/clients:${tests}/control:${tests}/cluster/harness:${PROJECT_SOURCE_DIR}/protocol/codegen)
function(braid_security_test name script)
  braid_script_test(security.${name} TIMEOUT 900
    COMMAND ${CMAKE_COMMAND} -E env PYTHONPATH=${python_path} BRAID_PROGRAM=$<TARGET_FILE:braid>
      BRAID_LOOPS=2 BRAID_SANITIZED=${BRAID_SANITIZE} BRAID_CLIENTS_WORK=${PROJECT_BINARY_DIR}/clients ${ARGN}
      ${BRAID_SYSTEM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/${script}_test.py)
endfunction()

foreach(name cluster guide login_limits oauth own_clients sasl settings tls)
  braid_security_test(${name} ${name})
endforeach()
foreach(client librdkafka librdkafka_pypi java franz_go kafkajs)
  braid_security_test(${client} mechanisms BRAID_CLIENT=${client})
endforeach()
braid_security_test(cluster_with_faults cluster BRAID_FULL=1)
braid_security_test(sasl_on_kafka sasl BRAID_ON_KAFKA=1)
set_tests_properties(security.librdkafka_pypi security.java security.franz_go security.kafkajs security.sasl_on_kafka security.cluster_with_faults
  PROPERTIES LABELS full)
