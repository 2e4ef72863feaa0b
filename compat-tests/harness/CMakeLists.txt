# The Python package that the tests share, and the function that registers a test of it.
set(BRAID_TEST_PYTHON ${PROJECT_SOURCE_DIR}/build/python/bin/python3 CACHE FILEPATH "Has compat-tests/requirements.txt; `./dev deps` creates it")
add_library(faulty_machine MODULE faulty_machine.cc)
target_link_libraries(faulty_machine PRIVATE ${CMAKE_DL_LIBS})

# braid_python_test(name script [DISCOVER] [FULL] [TIMEOUT seconds] [ENV NAME=value ...] [ARGS argument ...] [NEEDS target ...])
#   script         relative to the calling folder
#   DISCOVER       script is a pattern of files for `unittest discover`
#   FULL           only ./dev full runs it
#   NEEDS          the targets that it uses besides braid, faulty_machine and those that ENV names
function(braid_python_test name script)
  cmake_parse_arguments(ARG "DISCOVER;FULL" "TIMEOUT" "ENV;ARGS;NEEDS" ${ARGN})
  set(run ${CMAKE_CURRENT_SOURCE_DIR}/${script})
  if(ARG_DISCOVER)
    set(run -m unittest discover -s ${CMAKE_CURRENT_SOURCE_DIR} -p ${script})
  endif()
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 600)
  endif()
  if(CMAKE_BUILD_TYPE STREQUAL "Debug" AND CMAKE_CXX_FLAGS_DEBUG MATCHES "--coverage")
    list(APPEND ARG_ENV BRAID_COVERAGE=1)
  endif()
  braid_script_test(${name} TIMEOUT ${ARG_TIMEOUT} NEEDS ${ARG_NEEDS}
    COMMAND ${CMAKE_COMMAND} -E env PYTHONPATH=${PROJECT_SOURCE_DIR}/compat-tests:${PROJECT_SOURCE_DIR}/tools/dev
      BRAID_PROGRAM=$<TARGET_FILE:braid> BRAID_SANITIZED=${BRAID_SANITIZE}
      BRAID_FAULTY_MACHINE=$<TARGET_FILE:faulty_machine> BRAID_CLIENTS_WORK=${PROJECT_BINARY_DIR}/clients ${ARG_ENV}
      ${BRAID_TEST_PYTHON} -B ${run} ${ARG_ARGS})
  if(ARG_FULL)
    set_tests_properties(${name} PROPERTIES LABELS full)
  endif()
endfunction()
