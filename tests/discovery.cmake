include(Catch)

# cluster_discover_tests(PROGRAM TIMEOUT) adds each test case of a Catch2 program as a test.
function(cluster_discover_tests name timeout)
  # SKIP_IS_FAILURE keeps Catch2 3 from replacing our SKIP_RETURN_CODE. Catch2 2 succeeds if it finds no test of
  # the given name, as happens to names with a semicolon.
  catch_discover_tests(${name} SKIP_IS_FAILURE TEST_PREFIX "${name}: " DISCOVERY_MODE PRE_TEST PROPERTIES
    TIMEOUT ${timeout} PROCESSORS 2 SKIP_RETURN_CODE 77 FAIL_REGULAR_EXPRESSION "No test cases matched")
  # Catch2 2 finds no tests in a program that fails at its start, for example with a sanitizer's report, and
  # reports no error. The whole program is then one test.
  set(script ${CMAKE_CURRENT_BINARY_DIR}/${name}_unlisted.cmake)
  file(GENERATE OUTPUT ${script} CONTENT "if(EXISTS \"$<TARGET_FILE:${name}>\" AND NOT ${name}_TESTS)
  add_test(\"${name}: all tests, which could not be listed\" \"$<TARGET_FILE:${name}>\")
endif()
")
  set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES ${script})
endfunction()
