# The program `cluster`.
find_package(CLI11 REQUIRED)
find_package(fmt REQUIRED)
find_package(nlohmann_json REQUIRED)
# toml++ is used as a header only, because its package's target would add a shared library.
find_path(CLUSTER_TOMLPP_INCLUDE toml++/toml.h REQUIRED)

file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cpp)
list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/main.cpp)
if(CLUSTER_ADAPTERS)
  list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/jobs/no_import.cpp)
  set(import cluster_import)
else()
  list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/jobs/import.cpp)
  set(import "")
endif()
# Contains everything except `main`, so that tests can use it.
add_library(cluster_app STATIC ${sources})
# Headers of common/ are included by their name alone, others of another folder as folder/name.hpp.
target_include_directories(cluster_app PUBLIC ${CMAKE_CURRENT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/common)
target_compile_definitions(cluster_app PUBLIC CLUSTER_VERSION="${PROJECT_VERSION}")
target_link_libraries(cluster_app
  PUBLIC cluster_node cluster_gateway ${import} cluster_dns cluster_proxy cluster_sim cluster_options
  PRIVATE CLI11::CLI11 fmt::fmt nlohmann_json::nlohmann_json)
set_target_properties(cluster_app PROPERTIES POSITION_INDEPENDENT_CODE ON)  # Like the libraries.
cluster_precompiled(cluster_app cluster_precompiled_library)
cluster_cold(cluster_app)
# CLI11 and toml++ take long to parse, so their users are not compiled with the other sources.
cluster_unity(cluster_app 0)
set_target_properties(cluster_app PROPERTIES UNITY_BUILD_MODE GROUP)
set(others 0)
foreach(source IN LISTS sources)
  file(STRINGS ${source} heavy REGEX "<CLI/|toml_reader.hpp")
  if(heavy)
    set(group parsers)
  else()
    math(EXPR group "${others} / 80")
    math(EXPR others "${others} + 1")
  endif()
  set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${group})
endforeach()
if(CLUSTER_SANITIZE OR CLUSTER_FUZZ)
  # toml++ marks some characters as unreachable in its test for white space.
  set_source_files_properties(job_files/job_file.cpp PROPERTIES
    COMPILE_OPTIONS -fno-sanitize=unreachable SKIP_PRECOMPILE_HEADERS ON)
endif()

add_executable(cluster_program main.cpp)
set_target_properties(cluster_program PROPERTIES OUTPUT_NAME cluster)
target_link_libraries(cluster_program PRIVATE cluster_app)
# A cluster cannot run tasks without the supervisor, so building the program also builds it.
add_dependencies(cluster_program cluster_supervisor)
install(TARGETS cluster_program RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT program)
configure_file(cluster.1 cluster.1 COPYONLY)
execute_process(COMMAND gzip -9nkf ${CMAKE_CURRENT_BINARY_DIR}/cluster.1)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/cluster.1.gz DESTINATION ${CMAKE_INSTALL_MANDIR}/man1 COMPONENT program)
