cluster_test(unit_embedding SOURCES *_test.cpp LINK cluster::node cluster::testing TIMEOUT 300)
cluster_needs(unit_embedding PRIVATE asio)

get_property(libraries GLOBAL PROPERTY CLUSTER_LAYERS)
if(TARGET cluster_c)
  list(APPEND libraries cluster_c)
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
