# The packages, unpacked outside the checkout. fresh_root_test.py takes minutes and runs in `./dev full`.
find_package(Python3 3.10 REQUIRED COMPONENTS Interpreter)
braid_script_test(installation.packages TIMEOUT 600
  COMMAND ${CMAKE_COMMAND} -E env PYTHONPATH=${PROJECT_SOURCE_DIR}/compat-tests/frames BRAID_PROGRAM=$<TARGET_FILE:braid>
    ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/packages_test.py)
