# braid_embed(name kConstant file [kConstant file ...]): a static library that holds the contents of the files, which may be binary.
# Its header "embedded/<name>.h" declares each constant as a std::string_view in braid::embedded.
function(braid_embed name)
  set(prefix ${PROJECT_BINARY_DIR}/generated/embedded/${name})
  set(header "#pragma once\n\n#include <string_view>\n\nnamespace braid::embedded {\n")
  set(sources)
  while(ARGN)
    list(POP_FRONT ARGN constant file)
    cmake_path(ABSOLUTE_PATH file NORMALIZE)
    string(APPEND header "extern const std::string_view ${constant};\n")
    list(APPEND sources ${prefix}_${constant}.cc)
    add_custom_command(
      OUTPUT ${prefix}_${constant}.cc
      COMMAND ${CMAKE_COMMAND} -DPREFIX=${prefix} -DCONSTANT=${constant} -DINPUT=${file} -P ${CMAKE_CURRENT_FUNCTION_LIST_FILE}
      DEPENDS ${file} ${CMAKE_CURRENT_FUNCTION_LIST_FILE}
      COMMENT "Embedding ${file}"
      VERBATIM)
  endwhile()
  file(CONFIGURE OUTPUT ${prefix}.h CONTENT "${header}}\n")
  add_library(${name} STATIC ${sources})
  set_target_properties(${name} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
endfunction()

# The build runs this file as a script to generate the definition of one constant.
if(CMAKE_SCRIPT_MODE_FILE)
  file(READ ${INPUT} hex HEX)
  file(SIZE ${INPUT} size)
  string(REGEX REPLACE ".." "\\\\x\\0" escaped "${hex}")
  file(WRITE ${PREFIX}_${CONSTANT}.cc
    "#include \"${PREFIX}.h\"\nconstinit const std::string_view braid::embedded::${CONSTANT}{\"${escaped}\", ${size}};\n")
endif()
