# Several brokers and a real etcd on the loopback interface. Each file is one test.
find_package(Python3 3.10 REQUIRED COMPONENTS Interpreter)
set(python_path ${CMAKE_CURRENT_SOURCE_DIR}/harness:${PROJECT_SOURCE_DIR}/compat-tests/frames:${PROJECT_SOURCE_DIR}/compat-tests/security:${PROJECT_SOURCE_DIR}/compat-tests/tags)
string(APPEND python_path :${PROJECT_SOURCE_DIR}/compat-tests/history)
file(GLOB cluster_tests CONFIGURE_DEPENDS *_test.py)
foreach(test_file ${cluster_tests})
  get_filename_component(module ${test_file} NAME_WE)
  string(REGEX REPLACE "_test$" "" name ${module})
  braid_script_test(cluster.${name} TIMEOUT 600
    COMMAND ${CMAKE_COMMAND} -E env PYTHONPATH=${python_path} BRAID_PROGRAM=$<TARGET_FILE:braid>
      ${Python3_EXECUTABLE} -B -m unittest discover -s ${CMAKE_CURRENT_SOURCE_DIR} -p ${module}.py)
endforeach()
