# `braid bench`, `braid compare` and its report, at sizes that measure nothing.
find_package(Python3 3.10 REQUIRED COMPONENTS Interpreter)
foreach(name bench compare report kafka_column)
  set(python ${Python3_EXECUTABLE})
  if(name STREQUAL report)
    set(python /usr/bin/python3)  # the interpreter that finds Debian's Selenium
  endif()
  braid_script_test(compare.${name} TIMEOUT 900
    COMMAND ${CMAKE_COMMAND} -E env PYTHONPATH=${PROJECT_SOURCE_DIR}/compat-tests/frames BRAID_PROGRAM=$<TARGET_FILE:braid>
      BRAID_CLIENTS_WORK=${PROJECT_BINARY_DIR}/clients ${python} -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
endforeach()
set_tests_properties(compare.kafka_column PROPERTIES LABELS full)
