if(NOT CLUSTER_BINDINGS)
  return()
endif()
cluster_test(c_api SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/*_test.cpp LINK cluster_c)
if(TARGET cluster_supervisor)
  cluster_test_paths(c_api
    "CLUSTER_TEST_SUPERVISOR=$<TARGET_FILE:cluster_supervisor>")
  add_dependencies(c_api cluster_supervisor)
  set(supervisor $<TARGET_FILE:cluster_supervisor>)
endif()

# C programs that see only the header and the library: a test with the strictest C settings, and the
# example.
enable_language(C)
# A sanitized library cannot be loaded into a program without sanitizers.
if(NOT CLUSTER_SANITIZE)
  add_test(NAME "python: the package's demo and tests"
    COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/run_python.py ${PROJECT_SOURCE_DIR}
            ${CMAKE_CURRENT_BINARY_DIR} $<TARGET_FILE:cluster_c> "${supervisor}")
  set_tests_properties("python: the package's demo and tests" PROPERTIES TIMEOUT 1200)
endif()
if(NOT CLUSTER_SANITIZE)
  add_test(NAME "go: the package's format, vet, tests and examples"
    COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/run_go.py ${PROJECT_SOURCE_DIR}
            ${CMAKE_CURRENT_BINARY_DIR}/go $<TARGET_FILE:cluster_c>)
  set_tests_properties("go: the package's format, vet, tests and examples" PROPERTIES TIMEOUT 1200
    SKIP_RETURN_CODE 77)
  if(TARGET cluster_supervisor)  # Without the supervisor, tests that run tasks are skipped.
    set_tests_properties("go: the package's format, vet, tests and examples" PROPERTIES
      ENVIRONMENT "CLUSTER_SUPERVISOR=$<TARGET_FILE:cluster_supervisor>")
  endif()
endif()
foreach(name strict client)
  add_executable(c_${name} ${name}.c)
  set_target_properties(c_${name} PROPERTIES C_STANDARD 99 C_EXTENSIONS OFF)
  target_compile_options(c_${name} PRIVATE -Wall -Wextra -Wpedantic -Werror)
  target_link_libraries(c_${name} PRIVATE cluster_c)
endforeach()
add_test(NAME "c_api: a C99 program manages a cluster" COMMAND c_client)
add_test(NAME "c_api: a C99 program uses the library" COMMAND c_strict)
add_test(NAME "c_api: the library shows what the header declares and nothing else"
  COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/check_symbols.py
  ${PROJECT_SOURCE_DIR}/include/cluster/c.h ${PROJECT_SOURCE_DIR}/bindings/c/cluster.map
  $<TARGET_FILE:cluster_c>)
