# ACLs and client quotas. Two loops, so that requests arrive both on and off the lane.
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
foreach(name acls matrix quotas)
  braid_script_test(authorization.${name} TIMEOUT 600
    COMMAND ${CMAKE_COMMAND} -E env PYTHONPATH=${PROJECT_SOURCE_DIR}/compat-tests/frames BRAID_PROGRAM=$<TARGET_FILE:braid> BRAID_LOOPS=2
      ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
endforeach()
