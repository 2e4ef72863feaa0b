# ACLs and client quotas. Two loops, so that requests arrive both on and off the lane.
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
set(python_path ${PROJECT_SOURCE_DIR}/compat-tests/frames:${PROJECT_SOURCE_DIR}/compat-tests/cluster/harness)
foreach(name acls matrix propagation quotas)
  braid_script_test(authorization.${name} TIMEOUT 600
    COMMAND ${CMAKE_COMMAND} -E env PYTHONPATH=${python_path} BRAID_PROGRAM=$<TARGET_FILE:braid> BRAID_LOOPS=2
      ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
endforeach()
