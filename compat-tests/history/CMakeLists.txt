# What producers and readers were told while the broker was killed, against rules that hold always. Debian's Python and its confluent_kafka.
find_program(SYSTEM_PYTHON python3 HINTS /usr/bin REQUIRED)
function(braid_history_test name script)
  braid_script_test(history.${name} TIMEOUT 600
    COMMAND ${CMAKE_COMMAND} -E env PYTHONPATH=${PROJECT_SOURCE_DIR}/compat-tests/frames BRAID_PROGRAM=$<TARGET_FILE:braid> ${ARGN}
      ${SYSTEM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/${script})
endfunction()

braid_history_test(rules rules_test.py)
braid_history_test(guards guards_test.py)
braid_history_test(transaction_rules transaction_rules_test.py)
braid_history_test(transactions transactions_test.py BRAID_SANITIZED=${BRAID_SANITIZE})
foreach(loops 1 3)
  braid_history_test(kills_with_${loops}_loops history_test.py BRAID_LOOPS=${loops} BRAID_SANITIZED=${BRAID_SANITIZE})
endforeach()
