# Takes the place of the release's CMakeLists.txt: builds its examples on an installation of this tree, and defines their
# tests. PROGRAMS is the folder of `cluster` and its supervisor.
cmake_minimum_required(VERSION 4.4)
project(last_release LANGUAGES C CXX)
find_package(cluster REQUIRED)

# These only shorten the release's own build.
foreach(name cluster_precompiled cluster_cold cluster_unity)
  function(${name})
  endfunction()
endforeach()
set(is_gcc $<COMPILE_LANG_AND_ID:CXX,GNU>)

add_executable(cluster_program IMPORTED)
set_target_properties(cluster_program PROPERTIES IMPORTED_LOCATION ${PROGRAMS}/cluster)
add_executable(cluster_supervisor IMPORTED)
file(MAKE_DIRECTORY ${PROJECT_BINARY_DIR}/apps/cluster)  # Examples with an agent look for the supervisor beside them.
file(CREATE_LINK ${PROGRAMS}/cluster-supervisor ${PROJECT_BINARY_DIR}/apps/cluster/cluster-supervisor SYMBOLIC)

enable_testing()
add_subdirectory(examples)
add_subdirectory(examples/wordcount)
add_subdirectory(tests/examples)
