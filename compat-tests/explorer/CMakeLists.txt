# The explorer's API, and its pages in headless Chromium. Debian's Selenium package belongs to the system Python.
find_program(SYSTEM_PYTHON python3 HINTS /usr/bin REQUIRED)
foreach(kind api browser)
  braid_script_test(explorer.${kind} TIMEOUT 600
    COMMAND ${CMAKE_COMMAND} -E env PYTHONPATH=${PROJECT_SOURCE_DIR}/compat-tests/frames:${PROJECT_SOURCE_DIR}/compat-tests/cluster/harness
      BRAID_PROGRAM=$<TARGET_FILE:braid>
      ${SYSTEM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/${kind}_test.py)
endforeach()
