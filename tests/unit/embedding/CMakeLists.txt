cluster_test(unit_embedding SOURCES *_test.cpp LINK cluster::node cluster::testing TIMEOUT 300)
cluster_needs(unit_embedding PRIVATE asio)

get_property(libraries GLOBAL PROPERTY CLUSTER_LAYERS)
if(TARGET cluster_c)
  list(APPEND libraries cluster_c)
endif()
list(TRANSFORM libraries REPLACE "(.+)" "$<TARGET_FILE:\\1>")
add_test(NAME "unit_embedding: the libraries define no symbol of a bundled dependency"
  COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/check_symbols.py ${libraries})
