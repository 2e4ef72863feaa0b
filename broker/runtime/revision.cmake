# Writes OUT with the last commit that changed the program's sources, so that commits of tests, documents and results keep the revision.
# The file is only written when it changes, so that nothing is rebuilt without need.
# Called at build time: cmake -DSOURCE=... -DVERSION=... -DOUT=... -P revision.cmake
# Without these variables, it prints the revision of the working directory.
set(sources CMakeLists.txt CMakePresets.json cmake protocol storage broker tools packaging
  ":!*_test.*" ":!*_fuzz.cc" ":!*/testing/*" ":!storage/mutants" ":!*.md" ":!tools/dev/runs/*.tsv")
execute_process(COMMAND git log -1 --format=%h --abbrev=12 -- ${sources} WORKING_DIRECTORY "${SOURCE}"
  OUTPUT_VARIABLE revision OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET RESULT_VARIABLE failed)
if(failed OR NOT revision)
  set(revision "$ENV{BRAID_REVISION}")  # for a tree without history, such as the image's build stage
endif()
if(NOT revision MATCHES "^[0-9a-f]+$")
  set(revision unknown)
endif()
if(NOT OUT)
  execute_process(COMMAND ${CMAKE_COMMAND} -E echo ${revision})
  return()
endif()
set(text "#pragma once

#include <string_view>

namespace braid::broker {

inline constexpr std::string_view kVersion = \"${VERSION}\";
inline constexpr std::string_view kRevision = \"${revision}\";

}  // namespace braid::broker
")
set(old "")
if(EXISTS ${OUT})
  file(READ ${OUT} old)
endif()
if(NOT old STREQUAL text)
  file(WRITE ${OUT} "${text}")
endif()
