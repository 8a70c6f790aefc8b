cluster_test(unit_client SOURCES *.cpp LINK cluster::node)
if(TARGET cluster_supervisor)
  target_compile_definitions(unit_client PRIVATE
    CLUSTER_TEST_SUPERVISOR="$<TARGET_FILE:cluster_supervisor>")
  add_dependencies(unit_client cluster_supervisor)
endif()
