cluster_test(unit_pki SOURCES *.cpp LINK cluster::node)
if(TARGET cluster_supervisor)
  cluster_test_paths(unit_pki
    "CLUSTER_TEST_SUPERVISOR=$<TARGET_FILE:cluster_supervisor>")
  add_dependencies(unit_pki cluster_supervisor)
endif()
