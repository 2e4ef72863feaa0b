# The project's rules about its own code, as ordinary tests.
braid_script_test(tidy.layers COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/layers.py ${PROJECT_SOURCE_DIR})
braid_script_test(tidy.style COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/style.py ${PROJECT_SOURCE_DIR})
braid_script_test(tidy.schema_users COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/schema_users.py ${PROJECT_SOURCE_DIR})
braid_script_test(tidy.links COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/links.py ${PROJECT_SOURCE_DIR})
braid_script_test(tidy.pages COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/pages.py ${PROJECT_SOURCE_DIR})
braid_script_test(tidy.test_names NEEDS all COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/test_names.py ${PROJECT_BINARY_DIR})
braid_script_test(tidy.warnings NEEDS all COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/compiler_warnings.py ${PROJECT_BINARY_DIR})
braid_script_test(tidy.tests_reuse_the_build COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/build_reuse.py ${PROJECT_SOURCE_DIR})
braid_script_test(tidy.the_checks_find_what_is_planted
  COMMAND ${CMAKE_COMMAND} -E env PYTHONPATH=${PROJECT_SOURCE_DIR}/compat-tests
    ${Python3_EXECUTABLE} -m unittest discover -s ${CMAKE_CURRENT_SOURCE_DIR} -p *_test.py)
