# Every compiler uses the standard library of GCC 16. Where that is not the system's own, programs must be told where to find it.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  set(BRAID_GXX ${CMAKE_CXX_COMPILER})
else()
  find_program(BRAID_GXX g++ REQUIRED)
endif()

# braid_ask_gcc(variable option): what g++ prints for an option such as -dumpfullversion.
function(braid_ask_gcc variable option)
  execute_process(COMMAND ${BRAID_GXX} ${option} OUTPUT_VARIABLE printed OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  set(${variable} ${printed} PARENT_SCOPE)
endfunction()

braid_ask_gcc(braid_gcc_version -dumpfullversion)
if(braid_gcc_version VERSION_LESS 16)
  message(FATAL_ERROR "Braid needs GCC 16 or later, and ${BRAID_GXX} is ${braid_gcc_version}. A build folder keeps its first compiler, so delete it after "
    "installing another. See docs/guides/installation.md#from-source-with-cmake")
endif()

# A libstdc++ that was configured for an old glibc, such as conda-forge's, turns every timed wait into a deadline on the wall clock.
# Setting that clock back would then stall the threads that wait.
add_compile_definitions(_GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT=1 _GLIBCXX_USE_PTHREAD_MUTEX_CLOCKLOCK=1 _GLIBCXX_USE_PTHREAD_RWLOCK_CLOCKLOCK=1)

if(CMAKE_CROSSCOMPILING)
  return()  # the sysroot has the library
endif()

braid_ask_gcc(libgcc -print-libgcc-file-name)
file(REAL_PATH ${libgcc} libgcc)
cmake_path(GET libgcc PARENT_PATH gcc_folder)
set(BRAID_GCC_FOLDER ${gcc_folder} CACHE INTERNAL "For the option --gcc-install-dir of clang and clang-tidy")
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  add_compile_options(--gcc-install-dir=${BRAID_GCC_FOLDER})
  add_link_options(--gcc-install-dir=${BRAID_GCC_FOLDER})
endif()

# Programs load copies of these libraries, and the packages carry them. Static linking would not do, because the system's C++ libraries
# would load the older runtime beside it.
if(NOT BRAID_GCC_FOLDER MATCHES "^/usr/lib")
  set(braid_gcc_runtime_folder ${PROJECT_BINARY_DIR}/gcc_runtime_libraries)  # at least as long as the path that replaces it on installation
  file(MAKE_DIRECTORY ${braid_gcc_runtime_folder})
  foreach(name libstdc++.so.6 libgcc_s.so.1)
    braid_ask_gcc(library -print-file-name=${name})
    execute_process(COMMAND ${CMAKE_STRIP} --strip-unneeded -o ${PROJECT_BINARY_DIR}/${name} ${library} COMMAND_ERROR_IS_FATAL ANY)
    file(RENAME ${PROJECT_BINARY_DIR}/${name} ${braid_gcc_runtime_folder}/${name})  # running programs keep their copy
  endforeach()
  # CMAKE_BUILD_RPATH would end the path with an empty entry, which makes the loader search the working directory.
  add_link_options(LINKER:-rpath,${braid_gcc_runtime_folder})
endif()
