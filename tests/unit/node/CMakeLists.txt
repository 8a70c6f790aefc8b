cluster_test(unit_node SOURCES *.cpp LINK cluster::node cluster::testing)
if(TARGET cluster_supervisor)
  target_compile_definitions(unit_node PRIVATE
    CLUSTER_TEST_SUPERVISOR="$<TARGET_FILE:cluster_supervisor>")
  add_dependencies(unit_node cluster_supervisor)
endif()
