# CPack runs this for each package format, after it has staged the files.
execute_process(COMMAND_ERROR_IS_FATAL ANY
  COMMAND ${CPACK_BRAID_PYTHON} -B ${CMAKE_CURRENT_LIST_DIR}/complete_package.py ${CPACK_GENERATOR} ${CPACK_TEMPORARY_DIRECTORY}
    ${CPACK_BRAID_GCC_VERSION})
