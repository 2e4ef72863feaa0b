# Unity builds, ccache and precompiled headers.
option(BRAID_UNITY "Compile the sources of one or more folders as one translation unit" ON)
option(BRAID_PCH "Precompile third-party headers (needs clang and GoogleTest)" OFF)

find_program(BRAID_CCACHE ccache)
if(BRAID_CCACHE AND NOT DEFINED CMAKE_CXX_COMPILER_LAUNCHER)
  set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_DEPEND=1 CCACHE_SLOPPINESS=pch_defines,time_macros ${BRAID_CCACHE})
endif()

# braid_folder_id(variable file): broker_net for broker/net/session.cc, and "generated" for a file in the build folder.
function(braid_folder_id variable file)
  cmake_path(ABSOLUTE_PATH file NORMALIZE)
  cmake_path(IS_PREFIX PROJECT_BINARY_DIR ${file} is_generated)
  cmake_path(RELATIVE_PATH file BASE_DIRECTORY ${PROJECT_SOURCE_DIR})
  cmake_path(GET file PARENT_PATH folder)
  string(MAKE_C_IDENTIFIER ${folder} id)
  if(is_generated)
    set(id generated)
  endif()
  set(${variable} ${id} PARENT_SCOPE)
endfunction()

# braid_precompile(name [DEPS target ...] [HEADERS header ...]): the precompiled header of the targets that follow in this directory and below it.
function(braid_precompile name)
  if(NOT BRAID_PCH)
    return()
  endif()
  cmake_parse_arguments(ARG "" "" "DEPS;HEADERS" ${ARGN})
  set(headers algorithm array atomic chrono condition_variable deque filesystem functional map memory mutex optional random ranges set span
    string thread unordered_map variant vector boost/system.hpp gtest/gtest.h ${ARG_HEADERS})
  list(TRANSFORM headers REPLACE "(.+)" "<\\1>")
  file(CONFIGURE OUTPUT pch_${name}.cc CONTENT "")
  add_library(braid_pch_${name} OBJECT ${CMAKE_CURRENT_BINARY_DIR}/pch_${name}.cc)
  target_link_libraries(braid_pch_${name} PRIVATE braid_flags Boost::headers ${ARG_DEPS})
  target_precompile_headers(braid_pch_${name} PRIVATE ${headers})
  set(braid_pch braid_pch_${name} PARENT_SCOPE)
endfunction()
if(BRAID_PCH)
  add_compile_definitions(GTEST_HAS_PTHREAD=1)  # as the GTest targets define it: a header and its users must agree
endif()
braid_precompile(standard)

if(CMAKE_BUILD_TYPE STREQUAL "Release")
  set(braid_cold_option -Os)
elseif(BRAID_SANITIZE AND NOT BRAID_FUZZ)
  set(braid_cold_option -O0)
endif()

# braid_unit(name [COLD] folder ...): compiles these folders of one library as one translation unit, because each unit pays for the same
# headers and template instances again. COLD is for code that no record passes through, which a release build optimises for size
# and a sanitizer build does not optimise.
# A folder that is in no unit is a unit of its own, as is every folder with precompiled headers, where a short edit cycle matters more.
function(braid_unit name)
  cmake_parse_arguments(ARG "COLD" "" "" ${ARGN})
  foreach(folder ${ARG_UNPARSED_ARGUMENTS})
    if(NOT IS_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/${folder})
      message(FATAL_ERROR "braid_unit(${name}): ${folder} is not a folder")
    endif()
    braid_folder_id(id ${folder}/any.cc)
    set(braid_unit_of_${id} ${name} PARENT_SCOPE)
  endforeach()
  set(braid_is_cold_${name} ${ARG_COLD} PARENT_SCOPE)
endfunction()

# braid_link_hot_first(program units library ...): the linker keeps the first copy of each inline function and template instance. Without this, that is
# the copy from a COLD unit, because the command line comes first, and the data path would call it. `units` are separated by |.
# Those that every broker runs come first, so that an idle one maps few pages of the others.
function(braid_link_hot_first program units)
  if(NOT CMAKE_BUILD_TYPE STREQUAL "Release" OR NOT BRAID_UNITY OR BRAID_PCH)
    return()
  endif()
  string(REPLACE "|" ";" units ${units})
  foreach(unit ${units})
    foreach(library ${ARGN})
      target_sources(${program} PRIVATE "$<FILTER:$<TARGET_OBJECTS:${library}>,INCLUDE,/unity_${unit}_cxx>")
    endforeach()
  endforeach()
endfunction()

# braid_speed_up(target): groups the sources into units. Names in anonymous namespaces must therefore be unique within a unit.
function(braid_speed_up target)
  get_target_property(sources ${target} SOURCES)
  foreach(source ${sources})
    braid_folder_id(unit ${source})
    if(DEFINED braid_unit_of_${unit} AND NOT BRAID_PCH AND NOT source MATCHES "_(test|fuzz)\\.cc$")
      set(unit ${braid_unit_of_${unit}})
    endif()
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${unit})
    if(braid_is_cold_${unit} AND braid_cold_option)
      set_source_files_properties(${CMAKE_CURRENT_BINARY_DIR}/CMakeFiles/${target}.dir/Unity/unity_${unit}_cxx.cxx PROPERTIES COMPILE_OPTIONS ${braid_cold_option})
    endif()
  endforeach()
  set_target_properties(${target} PROPERTIES UNITY_BUILD ${BRAID_UNITY} UNITY_BUILD_MODE GROUP)
  if(BRAID_PCH)
    target_precompile_headers(${target} REUSE_FROM ${braid_pch})
  endif()
endfunction()
