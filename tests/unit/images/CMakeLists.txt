if(TARGET cluster_supervisor)
  cluster_test(unit_images SOURCES *.cpp LINK cluster::agentlib cluster::net TIMEOUT 120)
  cluster_test_paths(unit_images
    "CLUSTER_TEST_SUPERVISOR=$<TARGET_FILE:cluster_supervisor>")
  add_dependencies(unit_images cluster_supervisor)
endif()
