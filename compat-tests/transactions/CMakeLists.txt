# Transactions on one broker: the protocol, every feature of the storage, and the tools.
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
foreach(setup "commitlog;1" "partition;3")
  list(GET setup 0 layout)
  list(GET setup 1 loops)
  foreach(kind protocol storage)
    braid_script_test(transactions.${kind}_on_${layout} TIMEOUT 600
      COMMAND ${CMAKE_COMMAND} -E env PYTHONPATH=${PROJECT_SOURCE_DIR}/compat-tests/frames:${PROJECT_SOURCE_DIR}/compat-tests/cluster/harness
        BRAID_PROGRAM=$<TARGET_FILE:braid> BRAID_LAYOUT=${layout} BRAID_LOOPS=${loops} BRAID_SANITIZED=${BRAID_SANITIZE}
        ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${kind}_test.py)
  endforeach()
endforeach()
