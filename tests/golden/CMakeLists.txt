# Compares this version with the last release, which tools/golden has recorded.
if(NOT TARGET cluster_program)
  return()
endif()
find_package(Python3 REQUIRED COMPONENTS Interpreter)
foreach(name write_samples rewrite_samples)
  add_executable(${name} ${name}.cpp)
  target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR})
  target_link_libraries(${name} PRIVATE cluster_node cluster_options $<TARGET_NAME_IF_EXISTS:cluster_marathon>)
  target_compile_definitions(${name} PRIVATE GOLDEN_HAS_MARATHON=$<TARGET_EXISTS:cluster_marathon>)
  cluster_cold(${name})
endforeach()
foreach(part Samples Interfaces Outputs)
  string(TOLOWER golden_${part} name)
  add_test(NAME ${name} COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/test_golden.py -v ${part})
  set_tests_properties(${name} PROPERTIES
    TIMEOUT 600
    ENVIRONMENT "CLUSTER_PROGRAM=$<TARGET_FILE:cluster_program>;GOLDEN_WRITE=$<TARGET_FILE:write_samples>;GOLDEN_REWRITE=$<TARGET_FILE:rewrite_samples>;CLUSTER_TEST_SLOWNESS=3;CLUSTER_HAS_ADAPTERS=$<BOOL:${CLUSTER_ADAPTERS}>;PYTHONDONTWRITEBYTECODE=1")
endforeach()
