# Clients of Mesos against real clusters: from `cluster up`, and from `cluster create` and `join`.
if(NOT TARGET cluster_program OR NOT CLUSTER_ADAPTERS)
  return()
endif()
find_package(Python3 REQUIRED COMPONENTS Interpreter)
file(GLOB files CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/test_*.py)
foreach(file IN LISTS files)
  get_filename_component(name ${file} NAME_WE)
  string(REPLACE "test_" "conformance_" name ${name})
  foreach(test ${name} ${name}_secure)
    add_test(NAME ${test} COMMAND ${Python3_EXECUTABLE} ${file} -v
             WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
    set_tests_properties(${test} PROPERTIES
      LABELS system TIMEOUT 600
      ENVIRONMENT "CLUSTER_PROGRAM=$<TARGET_FILE:cluster_program>;CLUSTER_TEST_SLOWNESS=3;PYTHONDONTWRITEBYTECODE=1")
  endforeach()
  # Two clusters that start at the same moment may choose the same free port for HTTP.
  set_tests_properties(${name} PROPERTIES RESOURCE_LOCK ports_of_mesos)
  set_property(TEST ${name}_secure APPEND PROPERTY ENVIRONMENT CLUSTER_TEST_KIND=secure)
endforeach()
