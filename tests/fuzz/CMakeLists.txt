# Each NAME_fuzz.cpp defines LLVMFuzzerTestOneInput and becomes a program.
#
# With CLUSTER_FUZZ, which requires clang, it is a libFuzzer program that runs as long as you like:
#   build/fuzz/tests/fuzz/frame_fuzz -max_total_time=60 corpus/
# tools/fuzz runs all of them. Without CLUSTER_FUZZ, the program is linked with replay_main.cpp,
# which runs the files that it is given, or seeded random inputs. A short run of random inputs and
# the files in corpus/NAME are tests.
option(CLUSTER_FUZZ "Build tests/fuzz as libFuzzer programs (needs clang)" OFF)
if(CLUSTER_FUZZ AND NOT CMAKE_CXX_COMPILER_ID MATCHES Clang)
  message(FATAL_ERROR "CLUSTER_FUZZ needs clang: configure with -DCMAKE_CXX_COMPILER=clang++")
endif()

if(NOT CLUSTER_FUZZ)
  add_library(fuzz_replay OBJECT replay_main.cpp)
  target_link_libraries(fuzz_replay PRIVATE cluster::base)
  cluster_precompiled(fuzz_replay cluster_precompiled_program)
endif()

set(timeout 120)
if(CLUSTER_SANITIZE)
  set(timeout 1200)
endif()
file(GLOB fuzz_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*_fuzz.cpp)
foreach(source IN LISTS fuzz_sources)
  get_filename_component(name ${source} NAME_WE)
  # A line "// link: cluster::wire cluster::runtime" at the beginning of a source names libraries
  # that it needs besides the default one.
  file(STRINGS ${source} wanted REGEX "^// link: " LIMIT_COUNT 1)
  string(REPLACE "// link: " "" wanted "${wanted}")
  separate_arguments(wanted UNIX_COMMAND "${wanted}")
  if(NOT wanted)
    set(wanted cluster::wire)
  endif()
  # A line "// runs: 10000" reduces the number of runs if they are slow.
  file(STRINGS ${source} runs REGEX "^// runs: " LIMIT_COUNT 1)
  string(REPLACE "// runs: " "" runs "${runs}")
  if(NOT runs)
    set(runs 100000)
  endif()
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${source})
  set(missing ${wanted})
  foreach(library IN LISTS wanted)
    if(TARGET ${library})
      list(REMOVE_ITEM missing ${library})
    endif()
  endforeach()
  if(missing)  # This build has left out what the source examines.
    continue()
  endif()

  if(CLUSTER_FUZZ)
    add_executable(${name} ${source})
    target_compile_options(${name} PRIVATE -fsanitize=fuzzer)
    target_link_options(${name} PRIVATE -fsanitize=fuzzer)
  else()
    add_executable(${name} ${source} $<TARGET_OBJECTS:fuzz_replay>)
    cluster_precompiled(${name} cluster_precompiled_program)
    cluster_cold(${name})
    add_test(NAME "fuzz: ${name} takes ${runs} seeded inputs without harm"
             COMMAND ${name} --seed 1 --runs ${runs})
    set_tests_properties("fuzz: ${name} takes ${runs} seeded inputs without harm" PROPERTIES TIMEOUT ${timeout} PROCESSORS 2)
    set(corpus ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
    if(EXISTS ${corpus})
      add_test(NAME "fuzz: ${name} takes its corpus without harm" COMMAND ${name} ${corpus})
      set_tests_properties("fuzz: ${name} takes its corpus without harm" PROPERTIES TIMEOUT ${timeout} PROCESSORS 2)
    endif()
  endif()
  target_link_libraries(${name} PRIVATE cluster_options ${wanted})
  target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR})
endforeach()
