# Clients of Mesos against real clusters.
if(NOT TARGET cluster_program OR NOT CLUSTER_ADAPTERS)
  return()
endif()
find_package(Python3 REQUIRED COMPONENTS Interpreter)
file(GLOB files CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/test_*.py)
foreach(file IN LISTS files)
  get_filename_component(name ${file} NAME_WE)
  string(REPLACE "test_" "conformance_" name ${name})
  add_test(NAME ${name} COMMAND ${Python3_EXECUTABLE} ${file} -v
           WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES
    LABELS system TIMEOUT 600
    # Two clusters that start at the same moment may choose the same free port for HTTP.
    RESOURCE_LOCK ports_of_mesos
    ENVIRONMENT "CLUSTER_PROGRAM=$<TARGET_FILE:cluster_program>;CLUSTER_TEST_SLOWNESS=3;PYTHONDONTWRITEBYTECODE=1")
endforeach()
