cluster_test(unit_node SOURCES *.cpp LINK cluster::node cluster::testing)
if(TARGET cluster_supervisor)
  cluster_test_paths(unit_node
    "CLUSTER_TEST_SUPERVISOR=$<TARGET_FILE:cluster_supervisor>")
  add_dependencies(unit_node cluster_supervisor)
endif()
