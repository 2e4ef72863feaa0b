# Unity builds, ccache and precompiled headers.
option(BRAID_UNITY "Compile the sources of each folder as one translation unit" ON)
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

# Folders that no record passes through. -O1 compiles them faster.
set(braid_cold_folders "^(broker_(config|http.*|metadata_etcd|cluster_service|security_sasl|api_cluster|api_configs|api_replicas|api_security)|tools_(cli.*|bench_compare|bench_report)|storage_inspect.*)$")

# braid_speed_up(target): one translation unit per folder. Names in anonymous namespaces must therefore be unique within a folder.
function(braid_speed_up target)
  get_target_property(sources ${target} SOURCES)
  foreach(source ${sources})
    braid_folder_id(id ${source})
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${id})
    if(CMAKE_BUILD_TYPE STREQUAL "Release" AND id MATCHES ${braid_cold_folders} AND NOT source MATCHES "_test\\.cc$")
      set_source_files_properties(${CMAKE_CURRENT_BINARY_DIR}/CMakeFiles/${target}.dir/Unity/unity_${id}_cxx.cxx PROPERTIES COMPILE_OPTIONS -O1)
    endif()
  endforeach()
  set_target_properties(${target} PROPERTIES UNITY_BUILD ${BRAID_UNITY} UNITY_BUILD_MODE GROUP)
  if(BRAID_PCH)
    target_precompile_headers(${target} REUSE_FROM ${braid_pch})
  endif()
endfunction()
