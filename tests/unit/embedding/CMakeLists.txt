cluster_test(unit_embedding SOURCES *_test.cpp LINK cluster::node cluster::testing TIMEOUT 300)
cluster_needs(unit_embedding PRIVATE asio)

if(CLUSTER_SANITIZE)  # The remaining tests only read symbols, but need every library.
  return()
endif()

get_property(libraries GLOBAL PROPERTY CLUSTER_LAYERS)
if(TARGET cluster_c)
  list(APPEND libraries cluster_c)
endif()
add_dependencies(unit_embedding ${libraries})
if(CLUSTER_EXAMPLES)
  add_dependencies(unit_embedding coordination elect hello_log node workers)
endif()
list(TRANSFORM libraries REPLACE "(.+)" "$<TARGET_FILE:\\1>")
add_test(NAME "unit_embedding: the libraries define no symbol of a bundled dependency"
  COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/check_symbols.py ${libraries})

if(TARGET hello_log)
  set(name "unit_embedding: a program with only a log contains no master, agent or client")
  add_test(NAME ${name} COMMAND sh -c "nm \"$0\" | grep -oE 'N7cluster[0-9]+[A-Za-z]+' | sort -u" $<TARGET_FILE:hello_log>)
  set_tests_properties(${name} PROPERTIES PASS_REGULAR_EXPRESSION "cluster6replog"
    FAIL_REGULAR_EXPRESSION "cluster(6master|8agentlib|5Agent|8registry|5calls|4node)")
endif()

# parts_test(NAME EXAMPLE PARTS...)
function(parts_test name example)
  add_test(NAME "unit_embedding: ${name}"
    COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/check_parts.py $<TARGET_FILE:${example}> ${ARGN})
endfunction()
if(CLUSTER_EXAMPLES)
  parts_test("a program with only keys contains no state of the masters" elect log keys)
  parts_test("a client contains no master or agent" workers log keys client)
  parts_test("a node contains every part" node log keys state master agent client node)
endif()

if(CLUSTER_EXAMPLES AND CMAKE_BUILD_TYPE STREQUAL "None" AND CMAKE_CXX_FLAGS STREQUAL "-O1")  # The preset dev.
  add_test(NAME "unit_embedding: a program with only keys and locks is under 5.8 MB"
    COMMAND sh -xc "strip -o stripped \"$0\" && test $(wc -c < stripped) -lt 5800000" $<TARGET_FILE:coordination>)
endif()
