# tools/test runs two tests for each processor, because many tests mostly wait. A test that computes all the time
# counts as two (PROCESSORS 2). The longest tests begin; see the folder `durations`.
#
# cluster_test(unit_base unit/base/*.cpp LINK cluster::base) adds a test program. All share one
# Catch main.
find_package(Catch2 QUIET)
if(NOT Catch2_FOUND)
  message(STATUS "Tests are not built: Catch2 is not installed (tools/setup installs it)")
  return()
endif()
include(discovery.cmake)
add_library(catch_main OBJECT main.cpp)
target_compile_features(catch_main PUBLIC cxx_std_23)
target_compile_definitions(catch_main PUBLIC CLUSTER_CATCH_VERSION=${Catch2_VERSION_MAJOR})
target_compile_options(catch_main PRIVATE -O0 -g0)
target_link_libraries(catch_main PUBLIC Catch2::Catch2)
target_include_directories(catch_main PUBLIC ${PROJECT_SOURCE_DIR})
set(catch_header catch_all.hpp)
if(Catch2_VERSION_MAJOR EQUAL 2)
  set(catch_header catch.hpp)
endif()
cluster_precompile(cluster_precompiled_test LINK catch_main cluster_base
  HEADERS <sstream> <catch2/${catch_header}>)

function(cluster_test name)
  cmake_parse_arguments(ARG "" "TIMEOUT" "SOURCES;LINK" ${ARGN})
  file(GLOB sources CONFIGURE_DEPENDS ${ARG_SOURCES})
  add_executable(${name} ${sources} $<TARGET_OBJECTS:catch_main>)
  target_link_libraries(${name} PRIVATE catch_main cluster_options ${ARG_LINK})
  cluster_unity(${name})
  cluster_cold(${name})
  cluster_precompiled(${name} cluster_precompiled_test)
  # Catch2's macros use __FILE__. With absolute paths, a clone in another directory would miss the compiler's cache.
  target_compile_options(${name} PRIVATE -fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=)
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 120)
  endif()
  if(CLUSTER_SANITIZE)
    math(EXPR ARG_TIMEOUT "${ARG_TIMEOUT} * 10")
  endif()
  cluster_discover_tests(${name} ${ARG_TIMEOUT})
endfunction()

# cluster_test_paths(TARGET "MACRO=PATH"...) defines macros for absolute paths. The paths are in a small source of their
# own, so a clone in another directory finds the other sources in the compiler's cache.
function(cluster_test_paths target)
  set(source ${CMAKE_CURRENT_BINARY_DIR}/${target}_paths.c)
  set(index 0)
  set(paths "")
  foreach(pair IN LISTS ARGN)
    string(REGEX MATCH "^([^=]+)=(.*)$" pair "${pair}")
    target_compile_definitions(${target} PRIVATE "${CMAKE_MATCH_1}=test_paths[${index}]")
    string(APPEND paths "\"${CMAKE_MATCH_2}\", ")
    math(EXPR index "${index} + 1")
  endforeach()
  file(GENERATE OUTPUT ${source} CONTENT "const char* const test_paths[] = {${paths}};\n")
  add_library(${target}_paths OBJECT ${source})
  target_link_libraries(${target} PRIVATE ${target}_paths)
endfunction()

# Stands in for a test that cannot be built or run on this machine, so that it counts as skipped.
function(cluster_skipped_test name reason)
  add_test(NAME "${name}" COMMAND ${CMAKE_COMMAND} -E echo "skipped: ${reason}")
  set_tests_properties("${name}" PROPERTIES SKIP_REGULAR_EXPRESSION "skipped: ")
endfunction()

# Each folder defines its own tests. New folders are found automatically.
file(GLOB folders CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*/CMakeLists.txt
     ${CMAKE_CURRENT_SOURCE_DIR}/unit/*/CMakeLists.txt)
list(FILTER folders EXCLUDE REGEX "/durations/CMakeLists.txt$")
foreach(file IN LISTS folders)
  get_filename_component(folder ${file} DIRECTORY)
  add_subdirectory(${folder})
endforeach()
add_subdirectory(durations)  # It comes last, because it changes the tests of all other folders.
