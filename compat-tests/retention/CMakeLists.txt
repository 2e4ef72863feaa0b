# Retention, relocation and compaction as clients and operators see them.
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
foreach(layout commitlog partition)
  foreach(kind cleaning streams_restore)
    braid_script_test(retention.${kind}_on_${layout} TIMEOUT 900
      COMMAND ${CMAKE_COMMAND} -E env PYTHONPATH=${PROJECT_SOURCE_DIR}/compat-tests/frames:${PROJECT_SOURCE_DIR}/compat-tests/clients
        BRAID_PROGRAM=$<TARGET_FILE:braid> BRAID_LAYOUT=${layout} BRAID_SANITIZED=${BRAID_SANITIZE} BRAID_CLIENTS_WORK=${PROJECT_BINARY_DIR}/clients
        ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${kind}_test.py)
  endforeach()
  set_tests_properties(retention.streams_restore_on_${layout} PROPERTIES LABELS full)
endforeach()
