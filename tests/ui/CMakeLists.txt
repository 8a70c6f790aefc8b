# The pages of web/ in a real browser. Each file is one test.
if(NOT TARGET cluster_program)
  return()
endif()
find_package(Python3 REQUIRED COMPONENTS Interpreter)
file(GLOB files CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/test_*.py)
foreach(file IN LISTS files)
  get_filename_component(name ${file} NAME_WE)
  string(REPLACE "test_" "ui_" name ${name})
  add_test(NAME ${name} COMMAND ${Python3_EXECUTABLE} ${file} -v
           WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES
    LABELS system TIMEOUT 600
    ENVIRONMENT "CLUSTER_PROGRAM=$<TARGET_FILE:cluster_program>;CLUSTER_TEST_SLOWNESS=5;PYTHONDONTWRITEBYTECODE=1")
endforeach()
