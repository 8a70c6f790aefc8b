cluster_test(unit_client SOURCES *.cpp LINK cluster::node)
if(TARGET cluster_supervisor)
  cluster_test_paths(unit_client
    "CLUSTER_TEST_SUPERVISOR=$<TARGET_FILE:cluster_supervisor>")
  add_dependencies(unit_client cluster_supervisor)
endif()
