# Data directories written by earlier releases. Every build must open them with identical contents.
find_package(Python3 3.10 REQUIRED COMPONENTS Interpreter)
braid_script_test(upgrade.stored_directories TIMEOUT 300
  COMMAND ${CMAKE_COMMAND} -E env PYTHONPATH=${PROJECT_SOURCE_DIR}/compat-tests/frames BRAID_PROGRAM=$<TARGET_FILE:braid>
    BRAID_SANITIZED=${BRAID_SANITIZE} BRAID_FAULTY_MACHINE=$<TARGET_FILE:faulty_machine>
    ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/stored_directories_test.py)
