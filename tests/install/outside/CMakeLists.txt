# An independent project that knows only the installed package.
cmake_minimum_required(VERSION 4.4)
project(outside LANGUAGES C CXX)

find_package(cluster 1.1 REQUIRED)

add_executable(append append.cpp)
target_link_libraries(append PRIVATE cluster::replog)

add_executable(place place.cpp)
target_link_libraries(place PRIVATE cluster::allocator)

add_executable(simulate simulate.cpp)
target_link_libraries(simulate PRIVATE cluster::testing)

add_executable(task task.cpp)
target_link_libraries(task PRIVATE cluster::agentlib cluster::net)
target_compile_definitions(task PRIVATE SUPERVISOR="${cluster_SUPERVISOR}")

if(EXISTS ${CMAKE_SOURCE_DIR}/deploy.cpp)  # test_install.py copies it from examples/.
  add_executable(deploy deploy.cpp)
  target_link_libraries(deploy PRIVATE cluster::node)
endif()

add_library(names OBJECT field_names.cpp own_names.cpp)
target_link_libraries(names PRIVATE cluster::replog)

# Every layer must be available as a target. An interface library is sufficient, because it fails if
# one is missing.
add_library(everything INTERFACE)
foreach(part base model runtime wire replog registry work allocator agentlib scheduler jobs net master node sim testing)
  if(NOT TARGET cluster::${part})
    message(FATAL_ERROR "the package lacks cluster::${part}")
  endif()
  target_link_libraries(everything INTERFACE cluster::${part})
endforeach()

# Every installed header must compile alone, with only the package's include path.
get_target_property(include_dirs cluster::base INTERFACE_INCLUDE_DIRECTORIES)
file(GLOB headers RELATIVE ${include_dirs} ${include_dirs}/cluster/*.hpp)
foreach(header IN LISTS headers)
  string(MAKE_C_IDENTIFIER ${header} name)
  file(WRITE ${CMAKE_BINARY_DIR}/headers/${name}.cpp "#include <${header}>\n")
  list(APPEND header_sources ${CMAKE_BINARY_DIR}/headers/${name}.cpp)
endforeach()
add_library(headers OBJECT ${header_sources})
target_include_directories(headers PRIVATE ${include_dirs})
target_compile_features(headers PRIVATE cxx_std_23)
# Parsing the standard library for each header would take most of the test's time. `tools/check alone` verifies that
# a header includes the standard headers that it uses.
target_precompile_headers(headers PRIVATE <chrono> <functional> <map> <memory> <optional> <stop_token> <string>
  <variant> <vector>)
