cmake_minimum_required(VERSION 4.4)
project(braid VERSION 0.7.0 LANGUAGES CXX)

# One target per layer box: base <- wire <- records <- {messages, storage} <- broker <- tools. The include lines are checked by tools/dev/tidy.
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)

if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release CACHE STRING "Build type" FORCE)
endif()

option(BRAID_TESTS "Build the tests and benchmarks (needs GoogleTest and Google Benchmark)" OFF)
option(BRAID_WERROR "Treat compiler warnings as errors" OFF)
option(BRAID_FUZZ "Build the libFuzzer targets, with coverage feedback from all code (needs clang)" OFF)
set(BRAID_SANITIZE "" CACHE STRING "Sanitizers for everything, as for -fsanitize=")

enable_testing()
include(cmake/standard_library.cmake)

find_package(PkgConfig REQUIRED)
set(Python3_FIND_UNVERSIONED_NAMES FIRST)  # the one that .python-version selects
find_package(Python3 3.14 REQUIRED COMPONENTS Interpreter)
find_package(Boost 1.81 CONFIG REQUIRED)

# The flags that all targets share.
add_library(braid_flags INTERFACE)
target_include_directories(braid_flags INTERFACE ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR}/generated)
target_compile_options(braid_flags INTERFACE
  -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wsign-conversion -Woverloaded-virtual -Wcast-qual
  -Wformat=2 -Wundef $<$<BOOL:${BRAID_WERROR}>:-Werror>
  -fno-strict-aliasing -ffunction-sections -fdata-sections -fstack-protector-strong)
target_link_options(braid_flags INTERFACE -Wl,--gc-sections)
if(BRAID_SANITIZE)
  target_compile_options(braid_flags INTERFACE -fsanitize=${BRAID_SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all)
  target_link_options(braid_flags INTERFACE -fsanitize=${BRAID_SANITIZE})
endif()
set(braid_has_fuzzers ${BRAID_FUZZ})
if(BRAID_SANITIZE MATCHES "address" AND CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  set(braid_has_fuzzers ON)  # to replay their corpus without a further build
  target_compile_options(braid_flags INTERFACE -fsanitize-address-outline-instrumentation)  # the same checks as calls, which compile faster
endif()
if(BRAID_SANITIZE STREQUAL "thread" AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  target_compile_options(braid_flags INTERFACE -Wno-tsan)  # Asio has fences, which it does not follow; mutexes are beside them
endif()
if(BRAID_FUZZ)
  target_compile_options(braid_flags INTERFACE -fsanitize=fuzzer-no-link)
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # Code is most of an idle broker's memory.
  target_compile_options(braid_flags INTERFACE -fno-devirtualize-speculatively -fno-align-functions -fno-align-jumps)
  # g++ reports these where nothing is wrong once coroutines, optionals and sanitizers are inlined.
  target_compile_options(braid_flags INTERFACE -Wno-maybe-uninitialized -Wno-dangling-pointer -Wno-mismatched-new-delete)
  # In a unity build g++ takes every source file for a header, and warns about its anonymous namespaces.
  target_compile_options(braid_flags INTERFACE -Wno-subobject-linkage)
else()
  # clang reports std::aligned_storage in Boost 1.81, __COUNTER__ in Google Benchmark, and harmless virtual destructors of final classes.
  target_compile_options(braid_flags INTERFACE -Wno-deprecated-declarations -Wno-c2y-extensions -Wno-unnecessary-virtual-specifier)
endif()

include(cmake/build_speed.cmake)
list(PREPEND CMAKE_CXX_COMPILER_LAUNCHER ${PROJECT_SOURCE_DIR}/cmake/record_warnings.sh)
include(cmake/embed.cmake)
include(cmake/targets.cmake)

add_subdirectory(protocol)
add_subdirectory(storage)
add_subdirectory(broker)
add_subdirectory(tools)
set(braid_pch braid_pch_standard)
add_subdirectory(packaging)
if(BRAID_TESTS)
  add_subdirectory(compat-tests)
  add_subdirectory(tools/dev)
  # Every test is registered by now. See braid_list_test.
  get_property(test_list GLOBAL PROPERTY braid_test_list)
  file(GENERATE OUTPUT ${PROJECT_BINARY_DIR}/test_targets.tsv CONTENT "${test_list}")
endif()
